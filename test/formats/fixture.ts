/**
 * The folder of format fixtures. Each is a zip of one release's data directory, with recorded reads
 * and their responses, so checking it needs no code from that release.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';

import { IAM } from '@aws-sdk/client-iam';
import { KMS } from '@aws-sdk/client-kms';
import { S3 } from '@aws-sdk/client-s3';
import { AdminClient } from '@azimuth/admin';
import type { InputOf, OperationName, ResultOf } from '@azimuth/admin';
import { systemHost } from '@azimuth/runtime';
import { freePort, PROGRAM, ServerProcess } from '@azimuth/testkit';
import { unzipSync, zipSync } from 'fflate';

import { VERSION } from '../../scripts/copy-version';

export const FIXTURES = join(__dirname, 'fixtures');
/** The fixture of this version. Patch releases change no format, so they share one. */
export const OWN_FIXTURE = `${VERSION.split('.', 2).join('.')}.zip`;
const READS = 'reads.json';
const DISKS = ['disk-1', 'disk-2', 'disk-3'];

/** The root credentials of every fixture. They must never change, and protect nothing else. */
const ROOT = { accessKeyId: 'formatfixture', secretAccessKey: 'only for the format fixtures' };
const SECRETS = {
  AZIMUTH_ACCESS_KEY: ROOT.accessKeyId,
  AZIMUTH_SECRET_KEY: ROOT.secretAccessKey,
  AZIMUTH_CLUSTER_SECRET: createHash('sha256').update('fixture secret').digest('hex'),
  AZIMUTH_ROOT_KEY: createHash('sha256').update('fixture root key').digest('base64'),
};

/** A call of the AWS SDK or of the admin API. Without `credentials`, the root makes it. */
export interface Read {
  readonly service: keyof ReturnType<FixtureServer['clients']> | 'admin';
  readonly method: string;
  readonly input: object;
  readonly credentials?: typeof ROOT;
}

export type RecordedRead = Read & { readonly answer: object };

/** One server with three disks, in a temporary directory. */
export class FixtureServer {
  readonly directory = mkdtempSync(join(tmpdir(), 'azimuth-fixture-'));
  readonly process: ServerProcess;

  private constructor(port: number) {
    this.process = new ServerProcess(join(this.directory, 'data'), port);
  }

  static async create(): Promise<FixtureServer> {
    return new FixtureServer(await freePort(6));
  }

  start(env: Readonly<Record<string, string>> = {}, program = PROGRAM): Promise<void> {
    const disks = DISKS.map((name) => join(this.directory, name)).join();
    this.process.program = program;
    return this.process.start(['--disks', disks], { ...SECRETS, ...env });
  }

  clients(credentials = ROOT) {
    const endpoint = `http://${this.process.address}`;
    const settings = { endpoint, region: 'us-east-1', credentials: { ...credentials } };
    return { s3: new S3(settings), iam: new IAM(settings), kms: new KMS(settings) };
  }

  async admin<Name extends OperationName>(
    name: Name,
    input: InputOf<Name>,
  ): Promise<ResultOf<Name>> {
    const keys = { accessKey: ROOT.accessKeyId, secretKey: ROOT.secretAccessKey };
    const url = `http://${this.process.address}`;
    const client = new AdminClient({ url, region: 'us-east-1', ...keys }, systemHost);
    return client.call(name, input).finally(() => client.close());
  }

  /** Runs a read. Returns its output as JSON, with a body as its SHA-256, or the error's name. */
  async read({ service, method, input, credentials }: Read): Promise<object> {
    if (service === 'admin') {
      const result: unknown = await this.admin(method as OperationName, input);
      return result as object;
    }
    const client = this.clients(credentials)[service];
    const call = Reflect.get(client, method) as (input: object) => Promise<{
      Body?: { transformToByteArray(): Promise<Uint8Array> };
    }>;
    try {
      const output = await call.call(client, input);
      const bytes = await output.Body?.transformToByteArray();
      const Body = bytes && createHash('sha256').update(bytes).digest('hex');
      return JSON.parse(JSON.stringify({ ...output, Body, $metadata: undefined })) as object;
    } catch (error) {
      return { error: (error as Error).name };
    } finally {
      client.destroy();
    }
  }

  /** Zips the data directory together with `reads`. The server must be stopped. */
  pack(reads: readonly RecordedRead[]): Uint8Array {
    writeFileSync(join(this.directory, READS), JSON.stringify(reads, null, 1));
    const entries = readdirSync(this.directory, { recursive: true, withFileTypes: true }).map(
      (entry) => {
        const path = join(entry.parentPath, entry.name);
        const name = relative(this.directory, path);
        return entry.isFile() ? [name, readFileSync(path)] : [`${name}/`, new Uint8Array()];
      },
    );
    return zipSync(Object.fromEntries(entries) as Record<string, Uint8Array>, { level: 9 });
  }

  unpack(fixture: string): readonly RecordedRead[] {
    for (const [name, bytes] of Object.entries(unzipSync(readFileSync(join(FIXTURES, fixture))))) {
      const path = join(this.directory, name);
      mkdirSync(name.endsWith('/') ? path : dirname(path), { recursive: true });
      if (!name.endsWith('/')) writeFileSync(path, bytes);
    }
    return JSON.parse(readFileSync(join(this.directory, READS), 'utf8')) as RecordedRead[];
  }

  async remove(): Promise<void> {
    await this.process.stop('SIGKILL');
    rmSync(this.directory, { recursive: true, force: true });
  }
}
