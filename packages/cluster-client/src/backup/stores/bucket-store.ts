import { hash } from 'node:crypto';

import { invalidArgument, StoreError } from '@azimuth/common';
import type { Clock, FileSystem, NetworkContext } from '@azimuth/common';
import { encodeKey, listBucket, S3Session, textOf } from '@azimuth/s3-protocol';
import type { S3ClientResponse, S3Call } from '@azimuth/s3-protocol';

import { awsCredentialChain } from '../../adapters/aws-credentials';
import { isObjectName } from '../backup-format';
import { retried } from './backup-store';
import type { BackupStore } from './backup-store';

const IDLE_TIMEOUT_MS = 60_000;

/** A backup store under a prefix of an S3 bucket. Uses the AWS credential chain. */
export class BucketStore implements BackupStore {
  readonly name: string;
  readonly #bucket: string;
  readonly #prefix: string;
  readonly #session: S3Session;
  readonly #clock: Clock;

  /**
   * @param location `s3://BUCKET/PREFIX`
   * @param env has the endpoint and the credentials, in the variables of the AWS tools
   * @throws StoreError INVALID_ARGUMENT
   */
  constructor(
    location: string,
    env: Readonly<Record<string, string | undefined>>,
    context: NetworkContext & { readonly files: FileSystem },
  ) {
    const [, bucket, prefix = ''] = /^s3:\/\/([a-z0-9.-]+)(?:\/(.*?)\/?)?$/.exec(location) ?? [];
    if (bucket === undefined) throw invalidArgument(`${location} is not s3://BUCKET/PREFIX`);
    const caFile = env['AWS_CA_BUNDLE'];
    const region = env['AWS_REGION'] ?? env['AWS_DEFAULT_REGION'] ?? 'us-east-1';
    const url = env['AWS_ENDPOINT_URL'] ?? `https://s3.${region}.amazonaws.com`;
    if (!/^https?:/.test(url) || !URL.canParse(url))
      throw invalidArgument('AWS_ENDPOINT_URL is not an HTTP or HTTPS URL');
    this.name = location;
    this.#bucket = bucket;
    this.#prefix = prefix === '' ? '' : `${prefix}/`;
    this.#clock = context.clock;
    const credentials = awsCredentialChain(env);
    this.#session = new S3Session({ url, region, credentials }, context, {
      idleTimeoutMs: IDLE_TIMEOUT_MS,
      ...(caFile !== undefined && { ca: context.files.readFileSync(caFile).toString() }),
    });
  }

  async list(): Promise<readonly string[]> {
    const names: string[] = [];
    const pages = listBucket(
      { operation: 'ListObjectsV2', prefix: this.#prefix, delimiter: '/' },
      async (query) => (await this.#send({ method: 'GET', path: `/${this.#bucket}`, query })).body,
    );
    for await (const { entries } of pages)
      names.push(...entries.map(({ key }) => key.slice(key.lastIndexOf('/') + 1)));
    return names.filter(isObjectName);
  }

  async read(name: string): Promise<Buffer | null> {
    const { status, body } = await this.#send({ method: 'GET', path: this.#path(name) });
    return status === 404 ? null : body;
  }

  async write(name: string, body: Buffer): Promise<void> {
    // A bucket with Object Lock requires this header.
    const headers = { 'content-md5': hash('md5', body, 'base64') };
    await this.#send({ method: 'PUT', path: this.#path(name), headers, body });
  }

  async remove(name: string): Promise<void> {
    await this.#send({ method: 'DELETE', path: this.#path(name) });
  }

  #path(name: string): string {
    if (!isObjectName(name)) throw invalidArgument('this is not the name of a part of a backup');
    return `/${this.#bucket}/${encodeKey(this.#prefix + name)}`;
  }

  #send(call: S3Call): Promise<S3ClientResponse> {
    return retried(this.#clock, async () => {
      const response = await this.#session.send(call);
      if (response.status < 300) return response;
      const code = textOf(String(response.body), 'Code');
      if (code === 'NoSuchKey') return response;
      const reason = `${this.name} returned ${response.status} ${code}`;
      throw new StoreError(response.status < 500 ? 'INVALID_ARGUMENT' : 'UNAVAILABLE', { reason });
    });
  }
}
