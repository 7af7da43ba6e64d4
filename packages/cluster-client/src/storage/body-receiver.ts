import { StoreError } from '@azimuth/common';

import { checksumTableBytes, PageChecksums } from './page-checksums';
import { responseError, unavailable } from './shard-connection';
import type { ResponseHead, ResponseReceiver } from './shard-connection';

/** Size limit of bodies that are not shards: lists and error documents. */
const DOCUMENT_BYTES_MAX = 16 * 1024 * 1024;

const NO_BYTES = Buffer.alloc(0);

/** Callbacks through which an HTTP exchange reports its progress, and its result or error. */
export interface ExchangeEnd {
  resolve(document: Buffer): void;
  reject(error: StoreError): void;
  onProgress(): void;
}

/**
 * Receives a storage node's response body. Shard data goes straight into `shard`, and is
 * checksummed as it arrives. Other bodies, such as listings and errors, are buffered.
 */
export class BodyReceiver implements ResponseReceiver {
  readonly #end: ExchangeEnd;
  readonly #isUnchecked: boolean;
  #shard: Uint8Array;
  #checksums: PageChecksums | null = null;
  /** Buffers all but shard data: a shard's checksum table, a listing or an error document. */
  #rest = NO_BYTES;
  #received = 0;
  #error: StoreError | null = null;

  constructor(end: ExchangeEnd, shard: Uint8Array = NO_BYTES, isUnchecked = false) {
    this.#isUnchecked = isUnchecked;
    this.#end = end;
    this.#shard = shard;
  }

  onHead(head: ResponseHead): void {
    if (head.status >= 400) [this.#error, this.#shard] = [responseError(head), NO_BYTES];
    const { contentLength } = head;
    const shardBytes = this.#shard.length;
    if (shardBytes > 0) {
      const tableBytes = this.#isUnchecked ? 0 : checksumTableBytes(shardBytes);
      if (contentLength !== shardBytes + tableBytes)
        throw new StoreError('SHARD_SIZE_MISMATCH', { contentLength });
      if (!this.#isUnchecked) this.#checksums = new PageChecksums(shardBytes);
    } else if (contentLength > DOCUMENT_BYTES_MAX) {
      throw unavailable('the response is too long');
    }
    this.#rest = Buffer.allocUnsafe(contentLength - shardBytes);
    this.#end.onProgress();
  }

  bodyTarget(): Uint8Array {
    const beyond = this.#received - this.#shard.length;
    return beyond >= 0 ? this.#rest.subarray(beyond) : this.#shard.subarray(this.#received);
  }

  onBody(count: number): void {
    if (this.#received < this.#shard.length) {
      this.#checksums?.update(this.#shard.subarray(this.#received, this.#received + count));
    }
    this.#received += count;
    this.#end.onProgress();
  }

  onComplete(): void {
    if (this.#checksums?.table().equals(this.#rest) === false) {
      const reason = 'a page does not match its checksum';
      this.#end.reject(new StoreError('SHARD_CORRUPT', { reason }));
    } else if (this.#error !== null) this.#end.reject(this.#error);
    else this.#end.resolve(this.#rest);
  }

  onFailure(error: StoreError): void {
    this.#end.reject(error);
  }
}
