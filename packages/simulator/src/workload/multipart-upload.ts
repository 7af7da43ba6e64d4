import { textOf } from '@azimuth/s3-protocol';

import { bytesOf, sizeOf } from '../model/content';
import type { KeyModel } from '../model/key-model';
import type { Put } from '../model/key-specification';
import { headerOf } from './client';
import type { Client, Request, Response } from './client';
import {
  conditionHeaders,
  copySourceHeaders,
  creationHeaders,
  customerKeyHeaders,
} from './object-headers';
import { errorsOf, outcomeOf, SOURCE_ERRORS } from './writes';
import type { CopySource } from './writes';

/** The smallest size of a part that is not the last (M-1). */
export const PART_BYTES = 5 * 1_024 * 1_024;
const LOST_CODES = ['NoSuchUpload', 'InvalidPart'];

/** One multipart upload. It is completed, aborted, both at once, or abandoned. */
export class MultipartUpload {
  readonly #client: Client;
  readonly #key: KeyModel;
  readonly #put: Put;
  readonly #fromMs: number;
  #uploadId: string | undefined;
  /** True when a request of this client may have ended the upload or replaced a part. */
  #mayHaveChanged = false;

  constructor(client: Client, key: KeyModel, put: Put) {
    this.#client = client;
    this.#key = key;
    this.#put = put;
    this.#fromMs = client.model.now();
  }

  /** Runs the upload. With `source`, copies the parts from that version instead of sending them. */
  async run(source?: CopySource): Promise<void> {
    const client = this.#client;
    const headers = creationHeaders(this.#key, this.#put);
    const created = await this.#send({ method: 'POST', query: { uploads: '' }, headers });
    if (created?.code !== '') return;
    this.#uploadId = textOf(created.body.toString(), 'UploadId');
    if (client.chance(0.4)) {
      // Send an extra part, later replaced or omitted, to test that it is discarded (M-3, M-7).
      const body = bytesOf(`0-${client.pick([100, 20_000, 140_000])}`);
      await this.#sendPart(client.pick([1, 9]), { body });
    }
    const length = Math.max(1, Math.ceil(sizeOf(this.#put.content) / PART_BYTES));
    const parts = await Promise.all(
      Array.from({ length }, (_, index) => this.#sendPart(index + 1, this.#partOf(index, source))),
    );
    if (client.chance(0.3)) await client.run.clock.sleep(client.random.below(20_000));
    const completes = !parts.includes(null) && !this.#key.isRetired && client.chance(0.85);
    const ends = await Promise.all([
      completes && this.#complete(parts.join('')),
      client.chance(completes ? 0.15 : 0.7) && this.#abort(),
    ]);
    if (ends.every(Boolean) && !this.#wasReverted())
      client.run.violate('safety', 'an upload ends only once', this.#key.label);
  }

  #partOf(index: number, source: CopySource | undefined): Partial<Request> {
    const { content } = this.#put;
    const [start, end] = [index * PART_BYTES, Math.min(sizeOf(content), (index + 1) * PART_BYTES)];
    if (source === undefined) return { body: bytesOf(content).subarray(start, end) };
    const headers = {
      ...copySourceHeaders(source.key, source.version),
      ...(end - start < sizeOf(content) && {
        'x-amz-copy-source-range': `bytes=${start}-${end - 1}`,
      }),
    };
    return { headers, expected: Object.keys(SOURCE_ERRORS), reads: source.key };
  }

  /** Uploads a part. Returns its XML element for the completion, or null on failure. */
  async #sendPart(number: number, request: Partial<Request>): Promise<string | null> {
    const response = await this.#send({
      ...request,
      method: 'PUT',
      query: { partNumber: String(number) },
      onAttempt: () => (result) => (this.#mayHaveChanged ||= result === 'unknown'),
    });
    if (response?.code !== '') return null;
    const etag = headerOf(response, 'etag') || textOf(response.body.toString(), 'ETag');
    return `<Part><PartNumber>${number}</PartNumber><ETag>${etag}</ETag></Part>`;
  }

  /** Completes the upload. That is idempotent (M-6), so all attempts are one model operation. */
  async #complete(parts: string): Promise<boolean> {
    const settle = this.#key.begin(this.#put);
    const attempts: unknown[] = [];
    const response = await this.#send({
      method: 'POST',
      headers: conditionHeaders(this.#put),
      body: Buffer.from(`<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`),
      onAttempt: () => (result) => attempts.push(result),
    });
    const isDone = response?.code === '';
    if (!isDone && attempts.includes('unknown')) settle('unknown');
    else if (response === null || LOST_CODES.includes(response.code)) settle('rejected');
    else settle(outcomeOf(this.#put, response, errorsOf(this.#key, this.#put)));
    if (isDone) this.#client.run.cover('client: multipart upload completed');
    return isDone;
  }

  async #abort(): Promise<boolean> {
    this.#mayHaveChanged = true;
    return (await this.#send({ method: 'DELETE' }))?.code === '';
  }

  async #send(request: Omit<Request, 'bucket'>): Promise<Response | null> {
    const key = this.#key;
    const { query, headers, expected = [] } = request;
    const response = await this.#client.send({
      ...request,
      bucket: key.bucket,
      key: key.name,
      query: { ...query, uploadId: this.#uploadId },
      headers: { ...headers, ...(request.method !== 'DELETE' && customerKeyHeaders(key)) },
      expected: [...expected, ...LOST_CODES, ...Object.keys(errorsOf(key, this.#put))],
    });
    const mayBeLost = this.#mayHaveChanged || key.isRetired || this.#wasReverted();
    if (LOST_CODES.includes(response?.code ?? '') && !mayBeLost)
      this.#client.run.violate('safety', 'acknowledged uploads and parts are kept', key.label);
    return response;
  }

  #wasReverted(): boolean {
    const { suspendedUntilMs, home } = this.#key.bucket;
    return Math.max(suspendedUntilMs, home.rolledBackAtMs) > this.#fromMs;
  }
}
