import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';

import { S3 } from '@aws-sdk/client-s3';
import { callOperation } from '@azimuth/admin';
import type { InputOf, OperationName } from '@azimuth/admin';
import { portOf, systemClock } from '@azimuth/common';

import { accessTo } from '../../../../admin/test/memory-cluster';
import {
  CLUSTER_REGION,
  ClusterGateway,
  ROOT,
} from '../../../../gateway/test/support/cluster-gateway';

export const Bucket = 'moving';

export interface ProxiedResponse {
  status: number;
  headers: IncomingHttpHeaders;
  body: Buffer;
}

/** Two clusters. One imports from the other, through a proxy that can change each response. */
export class ImportStory {
  readonly there: S3;
  readonly here: S3;
  /** Each request to the source, as `GET /path?query`. */
  readonly requests: string[] = [];
  /** Fault injector that may change a source response. Returning false drops the connection. */
  fault: (line: string, proxied: ProxiedResponse) => unknown = () => undefined;
  readonly source: ClusterGateway;
  readonly target: ClusterGateway;
  readonly #proxy = createServer((incoming, response) => void this.#forward(incoming, response));

  private constructor(source: ClusterGateway, target: ClusterGateway) {
    [this.source, this.target] = [source, target];
    this.there = new S3({ ...source.settings(ROOT), forcePathStyle: true });
    this.here = new S3({ ...target.settings(ROOT), forcePathStyle: true });
  }

  static async open(): Promise<ImportStory> {
    const story = new ImportStory(await ClusterGateway.start(), await ClusterGateway.start());
    await once(story.#proxy.listen(0, '127.0.0.1'), 'listening');
    return story;
  }

  get stated() {
    const keys = { accessKey: ROOT.accessKeyId, secretKey: ROOT.secretAccessKey };
    return { endpoint: `http://127.0.0.1:${portOf(this.#proxy)}`, region: CLUSTER_REGION, ...keys };
  }

  /** Calls an admin operation. Returns its result, with the progress steps as `lines`. */
  async call<Name extends OperationName>(name: Name, input: InputOf<Name>) {
    const lines: string[] = [];
    const onProgress = (steps: readonly unknown[]): void =>
      void lines.push(...steps.map((step) => Object.values(step as object).join(': ')));
    const cluster = accessTo(this.target.metadata, systemClock);
    return { result: await callOperation(cluster, name, input, { onProgress }), lines };
  }

  /** Starts the import. With `isPaused`, nothing is copied before `verify`. */
  async start({ isPaused = false } = {}): Promise<void> {
    if (isPaused) await this.call('PauseJob', { name: 'import' });
    await this.call('StartImport', this.stated);
  }

  /** Verifies the import, and returns the differences. */
  async verify(input: InputOf<'VerifyImport'> = {}): Promise<string[]> {
    await this.call('ResumeJob', { name: 'import' });
    return (await this.call('VerifyImport', input)).lines;
  }

  async close(): Promise<void> {
    for (const client of [this.here, this.there]) client.destroy();
    await this.target.close();
    this.#proxy.close().closeAllConnections();
    await this.source.close();
  }

  async #forward(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method, url: path, headers } = incoming;
    const line = `${method} ${path}`;
    this.requests.push(line);
    try {
      const sent = request(this.source.url, { method, path, headers }).end();
      const [got] = (await once(sent, 'response')) as [IncomingMessage];
      const proxied = { status: got.statusCode!, headers: got.headers, body: await buffer(got) };
      if (this.fault(line, proxied) === false) throw new Error('cut');
      if (method === 'GET') proxied.headers['content-length'] = String(proxied.body.length);
      delete proxied.headers['transfer-encoding'];
      response.writeHead(proxied.status, proxied.headers).end(proxied.body);
    } catch {
      response.destroy();
    }
  }
}

/** The text of an object, or the code of the error. */
export function textIn(s3: S3, Key: string, more = {}): Promise<string> {
  return s3.getObject({ Bucket, Key, ...more }).then(
    ({ Body }) => Body!.transformToString(),
    (error: unknown) => (error as Error).name,
  );
}

export async function keysIn(s3: S3, more = {}): Promise<string[]> {
  const keys: string[] = [];
  let ContinuationToken: string | undefined;
  do {
    const page = await s3.listObjectsV2({ Bucket, ContinuationToken, ...more });
    keys.push(...(page.Contents ?? []).map(({ Key }) => Key!));
    keys.push(...(page.CommonPrefixes ?? []).map(({ Prefix }) => Prefix!));
    ContinuationToken = page.NextContinuationToken;
  } while (ContinuationToken !== undefined);
  return keys;
}
