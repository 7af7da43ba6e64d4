import { hash } from 'node:crypto';

import { StoreError } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { elementsOf, encodeValue, textOf } from '@azimuth/s3-protocol';
import type { S3ClientResponse, S3Call, S3Session } from '@azimuth/s3-protocol';

/** Bodies start at this many different offsets of a random buffer, to defeat deduplication. */
const BODY_OFFSETS = 1024 * 1024;
const PAGE_KEYS = 1_000;

/** Sends a benchmark's S3 requests. All keys share a prefix that is unique to the run. */
export class BenchBucket {
  readonly #session: S3Session;
  readonly #random: Random;
  readonly #bytes: Buffer;
  readonly #sizeBytes: number;
  readonly #name: string;
  readonly #prefix: string;
  #isVersioned = false;

  constructor(session: S3Session, name: string | undefined, sizeBytes: number, random: Random) {
    this.#session = session;
    this.#random = random;
    this.#sizeBytes = sizeBytes;
    this.#bytes = random.bytes(sizeBytes + BODY_OFFSETS);
    this.#prefix = `azimuth-bench-${random.bytes(6).toString('hex')}`;
    this.#name = name ?? this.#prefix;
  }

  get url(): string {
    return `s3://${this.#name}/${this.#prefix}/`;
  }

  /** Creates the bucket, unless the user has named one. */
  async open(region: string): Promise<void> {
    if (this.#name !== this.#prefix) return;
    const configuration = `<CreateBucketConfiguration><LocationConstraint>${region}</LocationConstraint></CreateBucketConfiguration>`;
    await this.#send({
      method: 'PUT',
      path: this.#path(),
      body: Buffer.from(region === 'us-east-1' ? '' : configuration),
    });
  }

  async put(key: string): Promise<number> {
    const offset = this.#random.below(BODY_OFFSETS);
    const body = this.#bytes.subarray(offset, offset + this.#sizeBytes);
    const { headers } = await this.#send({ method: 'PUT', path: this.#path(key), body });
    this.#isVersioned ||= headers['x-amz-version-id'] !== undefined;
    return body.length;
  }

  async get(key: string): Promise<number> {
    let bytes = 0;
    const responseSink = (chunk: Uint8Array): undefined => void (bytes += chunk.length);
    await this.#send({ method: 'GET', path: this.#path(key), responseSink });
    if (bytes !== this.#sizeBytes) throw new Error(`got ${bytes} of ${this.#sizeBytes} bytes`);
    return bytes;
  }

  async request(method: 'HEAD' | 'DELETE', key: string): Promise<number> {
    await this.#send({ method, path: this.#path(key) });
    return 0;
  }

  async list(folder: string): Promise<number> {
    await this.#page(`list-type=2&max-keys=${PAGE_KEYS}&prefix=${this.#encoded(folder)}`);
    return 0;
  }

  /** Deletes every version that this run wrote, and the bucket if this run created it. */
  async remove(): Promise<void> {
    const prefix = `prefix=${this.#encoded('')}`;
    for (let last = ''; ;) {
      const page = await this.#page(
        this.#isVersioned ? `${prefix}&versions=` : `list-type=2&${prefix}`,
      );
      const objects = elementsOf(page, 'Contents', 'Version', 'DeleteMarker')
        .map(({ content }) => content)
        .filter((entry) => textOf(entry, 'Key').startsWith(this.#prefix))
        .map(objectOf)
        .join('');
      if (objects === '') break;
      if (objects === last)
        throw new StoreError('PERMISSION_DENIED', { reason: 'the store keeps the objects' });
      last = objects;
      const body = Buffer.from(`<Delete><Quiet>true</Quiet>${objects}</Delete>`);
      const headers = { 'content-md5': hash('md5', body, 'base64') };
      await this.#send({ method: 'POST', path: this.#path(), query: 'delete=', headers, body });
    }
    if (this.#name === this.#prefix) await this.#send({ method: 'DELETE', path: this.#path() });
  }

  async #page(query: string): Promise<string> {
    return (await this.#send({ method: 'GET', path: this.#path(), query })).body.toString();
  }

  #encoded(folder: string): string {
    return encodeValue(`${this.#prefix}/${folder}`);
  }

  #path(key?: string): string {
    return `/${encodeValue(this.#name)}${key === undefined ? '' : `/${this.#prefix}/${key}`}`;
  }

  /** Sends one S3 request. @throws StoreError for a status of 300 or above */
  async #send(call: S3Call): Promise<S3ClientResponse> {
    const response = await this.#session.send(call);
    if (response.status < 300) return response;
    const [code, message] = ['Code', 'Message'].map((name) =>
      textOf(response.body.toString(), name).slice(0, 300),
    );
    const reason = `${call.method} got ${response.status} ${code ?? ''} ${message ?? ''}`.trim();
    throw new StoreError(response.status >= 500 ? 'UNAVAILABLE' : 'INVALID_ARGUMENT', { reason });
  }
}

function objectOf(entry: string): string {
  const id = textOf(entry, 'VersionId');
  return `<Object><Key>${textOf(entry, 'Key')}</Key>${id && `<VersionId>${id}</VersionId>`}</Object>`;
}
