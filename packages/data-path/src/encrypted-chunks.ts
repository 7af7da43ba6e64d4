/**
 * The format of an encrypted stream (E-10): chunks of 64 KiB in AES-256-GCM, each followed by its
 * tag. The nonce is the stream's 8 bytes and the index of the chunk (u32, big-endian). The
 * associated data is a final flag (u8), the stream's number (u32) and the name of the object.
 *
 * @see Hoang et al., "Online Authenticated-Encryption and its Nonce-Reuse Misuse-Resistance", 7
 */
import { createCipheriv, createDecipheriv } from 'node:crypto';
import type { Cipher, CipherGCM, DecipherGCM } from 'node:crypto';

import { StoreError } from '@azimuth/common';
import type { ByteSink } from '@azimuth/common';
import { encryptedSize, CHUNK_PLAIN_BYTES, CHUNK_TAG_BYTES } from '@azimuth/records';
import type { EncryptedStream } from '@azimuth/records';

import { wrongLength } from './body-length';
import type { RangeReader } from './compressed-blob';
import { freeBuffer } from './free-buffer';

const STORED_CHUNK_BYTES = CHUNK_PLAIN_BYTES + CHUNK_TAG_BYTES;
/** Verified chunks are passed on together, because each write to a socket has a fixed cost. */
const BATCH_BYTES = 8 * CHUNK_PLAIN_BYTES;

/** The keys of one version. */
export interface BodyKey {
  readonly key: Buffer;
  /** For DSSE-KMS: the independent key of an inner layer in AES-256-CTR. */
  readonly innerKey: Buffer | null;
  /** Bucket id and object key. */
  readonly name: string;
  /** True when the ciphertext came from outside, so a wrong tag is no fault of this cluster. */
  readonly isForeign?: boolean;
}

/** Computes the inputs of the ciphers for each chunk of a stream. */
class Framing {
  readonly #keys: BodyKey;
  readonly #sizeBytes: number;
  /** The nonce, and 4 zero bytes for the block counter of the inner layer. */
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

/** Returns a sink for the plain bytes of a stream, which pushes the chunks into `sink`. */
export function encryptingSink(keys: BodyKey, stream: EncryptedStream, sink: ByteSink): ByteSink {
  const framing = new Framing(keys, stream);
  let index = 0;
  let current: OpenChunk<CipherGCM> | null = null;
  return async (bytes) => {
    for (let from = 0; from < bytes.length;) {
      const open = (current ??= framing.open(index, (key, nonce) =>
        createCipheriv('aes-256-gcm', key, nonce),
      ));
      const piece = bytes.subarray(from, from + open.missingBytes);
      from += piece.length;
      open.missingBytes -= piece.length;
      const sealed = open.outer.update(open.inner?.update(piece) ?? piece);
      await sink(sealed);
      freeBuffer(sealed);
      if (open.missingBytes > 0) return;
      open.outer.final();
      await sink(open.outer.getAuthTag());
      current = null;
      index += 1;
    }
  };
}

/**
 * Returns a reader of the plain bytes, given a reader of the chunks. It reads only the chunks
 * in the range, and pushes no byte before its tag is verified. It rejects with DECRYPTION_FAILED.
 */
export function decryptingReader(
  keys: BodyKey,
  stream: EncryptedStream,
  read: RangeReader,
): RangeReader {
  return async ({ from, to }, sink) => {
    const [first, end] = [Math.floor(from / CHUNK_PLAIN_BYTES), Math.ceil(to / CHUNK_PLAIN_BYTES)];
    const framing = new Framing(keys, stream);
    let batchFrom = first * CHUNK_PLAIN_BYTES;
    const batch = Buffer.allocUnsafe(
      Math.min(BATCH_BYTES, stream.sizeBytes - batchFrom, (end - first) * CHUNK_PLAIN_BYTES),
    );
    const tag = Buffer.alloc(CHUNK_TAG_BYTES);
    let [index, batchBytes, tagBytes] = [first, 0, 0];
    let current: OpenChunk<DecipherGCM> | null = null;
    const stored = {
      from: first * STORED_CHUNK_BYTES,
      to: Math.min(end * STORED_CHUNK_BYTES, encryptedSize([stream])),
    };
    await read(stored, async (bytes) => {
      for (let at = 0; at < bytes.length;) {
        const open = (current ??= framing.open(index, (key, nonce) =>
          createDecipheriv('aes-256-gcm', key, nonce),
        ));
        const piece = bytes.subarray(at, at + (open.missingBytes || CHUNK_TAG_BYTES - tagBytes));
        at += piece.length;
        if (open.missingBytes > 0) {
          const plain = open.outer.update(piece);
          batchBytes += (open.inner?.update(plain) ?? plain).copy(batch, batchBytes);
          freeBuffer(plain);
          open.missingBytes -= piece.length;
          continue;
        }
        tag.set(piece, tagBytes);
        tagBytes += piece.length;
        if (tagBytes < CHUNK_TAG_BYTES) return;
        verify(open.outer, tag, { chunk: index, isForeign: keys.isForeign === true });
        [current, tagBytes, index] = [null, 0, index + 1];
        if (batchBytes < batch.length && index < end) continue;
        await sink(
          batch.subarray(Math.max(0, from - batchFrom), Math.min(batchBytes, to - batchFrom)),
        );
        batchFrom += batchBytes;
        batchBytes = 0;
      }
    });
    freeBuffer(batch);
    if (index < end) throw new StoreError('DECRYPTION_FAILED', { missingChunk: index });
  };
}

function verify(decipher: DecipherGCM, tag: Buffer, detail: StoreError['detail']): void {
  try {
    decipher.setAuthTag(tag).final();
  } catch (error) {
    throw new StoreError('DECRYPTION_FAILED', detail, error);
  }
}
