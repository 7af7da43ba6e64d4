/**
 * The format of an encrypted stream, which is an object body or one part of it (E-10): chunks of
 * 256 KiB in AES-256-GCM, each including its tag. The nonce is 8 random bytes per stream, then the
 * chunk index (u32, big-endian). The associated data is a last-chunk flag (u8), the stream's part
 * number or index in the body (u32), and the object's name.
 *
 * @see Hoang et al., "Online Authenticated-Encryption and its Nonce-Reuse Misuse-Resistance", 7
 */
import { createCipheriv, createDecipheriv } from 'node:crypto';
import type { Cipher, CipherGCM, DecipherGCM } from 'node:crypto';

import { firstBytes, StoreError } from '@azimuth/common';
import type { ByteSink } from '@azimuth/common';
import { CHUNK_PLAIN_BYTES, CHUNK_TAG_BYTES, encryptedSize } from '@azimuth/records';
import type { EncryptedStream } from '@azimuth/records';
import type { ByteRange } from '@azimuth/s3-protocol';

import { freeBuffer } from '../adapters/free-buffer';
import { wrongLength } from './body-length';
import type { RangeReader } from './compressed-blob';
import type { StoredRange } from './data-path';

const STORED_CHUNK_BYTES = CHUNK_PLAIN_BYTES + CHUNK_TAG_BYTES;
/** Decrypted bytes per push to the sink. Batching amortizes the cost of a socket write. */
const BATCH_BYTES = 2 * CHUNK_PLAIN_BYTES;
/** A final chunk below this size is pushed with the preceding batch, to save a socket write. */
const TAIL_BYTES_MAX = 16 * 1024;
const NO_BYTES = new Uint8Array(0);

export interface BodyKey {
  readonly key: Buffer;
  /** For DSSE-KMS: the independent key of an inner layer in AES-256-CTR. */
  readonly innerKey: Buffer | null;
  /** Bucket id and object key, authenticated as associated data. */
  readonly name: string;
  /** True if another cluster encrypted the data, so it may have been corrupt before it arrived. */
  readonly isForeign?: boolean;
}

/** Computes the nonce and associated data for each chunk of an encrypted stream. */
class Framing {
  readonly #keys: BodyKey;
  readonly #sizeBytes: number;
  /** The GCM nonce and 4 zero bytes: together, the IV of DSSE-KMS's inner AES-CTR layer. */
  readonly #counter = Buffer.alloc(16);
  readonly #associated: Buffer;

  constructor(keys: BodyKey, { number, nonce, sizeBytes }: EncryptedStream) {
    this.#keys = keys;
    this.#sizeBytes = sizeBytes;
    this.#counter.write(nonce, 0, 8, 'hex');
    this.#associated = Buffer.from(`\0\0\0\0\0${keys.name}`);
    this.#associated.writeUInt32BE(number, 1);
  }

  open<Outer extends CipherGCM | DecipherGCM>(
    index: number,
    create: (key: Buffer, nonce: Buffer) => Outer,
  ): OpenChunk<Outer> {
    const { key, innerKey } = this.#keys;
    const restBytes = this.#sizeBytes - index * CHUNK_PLAIN_BYTES;
    if (restBytes <= 0) throw wrongLength(this.#sizeBytes);
    this.#counter.writeUInt32BE(index, 8);
    this.#associated[0] = Number(restBytes <= CHUNK_PLAIN_BYTES);
    const outer = create(key, this.#counter.subarray(0, 12));
    outer.setAAD(this.#associated);
    const inner = innerKey && createCipheriv('aes-256-ctr', innerKey, this.#counter);
    return { outer, inner, missingBytes: Math.min(restBytes, CHUNK_PLAIN_BYTES) };
  }
}

interface OpenChunk<Outer> {
  readonly outer: Outer;
  readonly inner: Cipher | null;
  missingBytes: number;
}

/** Returns a sink that encrypts a stream's plaintext and pushes the chunks into `sink`. */
export function encryptingSink(keys: BodyKey, stream: EncryptedStream, sink: ByteSink): ByteSink {
  const framing = new Framing(keys, stream);
  let index = 0;
  let current: OpenChunk<CipherGCM> | null = null;
  const encrypt = (bytes: Uint8Array): Buffer => {
    const open = (current ??= framing.open(index, (key, nonce) =>
      createCipheriv('aes-256-gcm', key, nonce),
    ));
    const piece = firstBytes(bytes, open.missingBytes);
    open.missingBytes -= piece.length;
    return open.outer.update(open.inner?.update(piece) ?? piece);
  };
  // Not `async`, for speed: a promise signals backpressure, which pauses the upload's socket.
  const push = (bytes: Uint8Array, sent?: Buffer): Promise<void> | undefined => {
    if (sent !== undefined) freeBuffer(sent);
    if (current?.missingBytes === 0) {
      current.outer.final();
      const tag = current.outer.getAuthTag();
      [current, index] = [null, index + 1];
      return sink(tag)?.then(() => push(bytes)) ?? push(bytes);
    }
    if (bytes.length === 0) return undefined;
    const ciphertext = encrypt(bytes);
    const rest = ciphertext.length === bytes.length ? NO_BYTES : bytes.subarray(ciphertext.length);
    return sink(ciphertext)?.then(() => push(rest, ciphertext)) ?? push(rest, ciphertext);
  };
  return (bytes) => push(bytes);
}

/**
 * Returns a plaintext reader, given a ciphertext reader. It reads only the chunks in the range,
 * pushes no byte before its GCM tag is verified, and rejects with DECRYPTION_FAILED.
 *
 * The tags are stronger than the page checksums, so the first pass skips the checksums. After a
 * wrong tag it reads the rest with checksums, which identifies and avoids the corrupt shard.
 */
export function decryptingReader(
  keys: BodyKey,
  stream: EncryptedStream,
  read: (range: StoredRange, sink: ByteSink) => Promise<void>,
): RangeReader {
  return async (range, sink) => {
    const first = new Decryption(keys, stream, range, sink);
    try {
      await first.run(read, true);
    } catch (error) {
      if (!first.hasWrongTag) throw error;
      await new Decryption(keys, stream, first.unpushed, sink).run(read, false);
    }
  };
}

/** One decryption pass over a range. Forwards the cipher's output buffers without copying. */
class Decryption {
  hasWrongTag = false;
  readonly #keys: BodyKey;
  readonly #stream: EncryptedStream;
  readonly #range: ByteRange;
  readonly #sink: ByteSink;
  readonly #framing: Framing;
  readonly #end: number;
  readonly #tag = Buffer.allocUnsafe(CHUNK_TAG_BYTES);
  #tagBytes = 0;
  #index: number;
  #current: OpenChunk<DecipherGCM> | null = null;
  /** Plaintext not yet passed to the sink. It starts at stream offset `#batchFrom`. */
  #batch: Buffer[] = [];
  #batchFrom: number;
  /** False when memory is tight: each decrypted chunk is then passed on at once. */
  #isBatching = true;

  constructor(keys: BodyKey, stream: EncryptedStream, range: ByteRange, sink: ByteSink) {
    this.#keys = keys;
    this.#stream = stream;
    this.#range = range;
    this.#sink = sink;
    this.#framing = new Framing(keys, stream);
    this.#index = Math.floor(range.from / CHUNK_PLAIN_BYTES);
    this.#end = Math.ceil(range.to / CHUNK_PLAIN_BYTES);
    this.#batchFrom = this.#index * CHUNK_PLAIN_BYTES;
  }

  get unpushed(): ByteRange {
    return { from: Math.max(this.#range.from, this.#batchFrom), to: this.#range.to };
  }

  async run(read: Parameters<typeof decryptingReader>[2], isUnchecked: boolean): Promise<void> {
    const from = this.#index * STORED_CHUNK_BYTES;
    const to = Math.min(this.#end * STORED_CHUNK_BYTES, encryptedSize([this.#stream]));
    await read({ from, to, isUnchecked, chunkBytes: STORED_CHUNK_BYTES }, (bytes, hasMore) => {
      this.#isBatching = hasMore !== false;
      return this.#take(bytes, 0);
    });
    if (this.#index < this.#end)
      throw new StoreError('DECRYPTION_FAILED', { missingChunk: this.#index });
  }

  #take(bytes: Uint8Array, start: number): Promise<void> | undefined {
    for (let at = start; at < bytes.length;) {
      const open = (this.#current ??= this.#framing.open(this.#index, (key, nonce) =>
        createDecipheriv('aes-256-gcm', key, nonce),
      ));
      const piece = bytes.subarray(
        at,
        at + (open.missingBytes || CHUNK_TAG_BYTES - this.#tagBytes),
      );
      at += piece.length;
      if (open.missingBytes > 0) {
        const plain = open.outer.update(piece);
        this.#batch.push(open.inner?.update(plain) ?? plain);
        open.missingBytes -= piece.length;
        continue;
      }
      this.#tag.set(piece, this.#tagBytes);
      this.#tagBytes += piece.length;
      if (this.#tagBytes < CHUNK_TAG_BYTES) break;
      this.#verify(open.outer);
      if (this.#isBatchFull()) return this.#push().then(() => this.#take(bytes, at));
    }
    return undefined;
  }

  #verify(decipher: DecipherGCM): void {
    try {
      decipher.setAuthTag(this.#tag).final();
    } catch (error) {
      this.hasWrongTag = true;
      const detail = { chunk: this.#index, isForeign: this.#keys.isForeign === true };
      throw new StoreError('DECRYPTION_FAILED', detail, error);
    }
    this.#current = null;
    this.#tagBytes = 0;
    this.#index += 1;
  }

  #isBatchFull(): boolean {
    if (this.#index === this.#end || !this.#isBatching) return true;
    const verifiedTo = this.#index * CHUNK_PLAIN_BYTES;
    const isTailNext = this.#range.to - verifiedTo < TAIL_BYTES_MAX;
    return verifiedTo - this.#batchFrom >= BATCH_BYTES && !isTailNext;
  }

  async #push(): Promise<void> {
    const { from, to } = this.#range;
    const batch = this.#batch;
    this.#batch = [];
    const batchTo = Math.min(to, this.#index * CHUNK_PLAIN_BYTES);
    for (const plain of batch) {
      const start = this.#batchFrom;
      this.#batchFrom += plain.length;
      if (this.#batchFrom <= from || start >= to) continue;
      const piece = plain.subarray(Math.max(0, from - start), to - start);
      const wait = this.#sink(piece, this.#isBatching && this.#batchFrom < batchTo);
      if (wait !== undefined) await wait;
      if (!this.#isBatching) freeBuffer(plain);
    }
    // Free the buffers only on success: after an error, a socket may still be reading them.
    for (const plain of batch) freeBuffer(plain);
  }
}
