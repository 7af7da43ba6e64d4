import { createCipheriv, createDecipheriv } from 'node:crypto';

import { secureBytes } from '@azimuth/common';
import type { EncryptionMode } from '@azimuth/records';

import type { DataPath } from '../data-path/data-path';
import { encryptedDataPath } from '../data-path/encrypted-data-path';

const KEY_BYTES = 32;
export const ETAG_KEY_BYTES = 16;

export function newEtagKey(): Buffer {
  return secureBytes(ETAG_KEY_BYTES);
}

/** One version's data key (two for DSSE-KMS), and optionally a key that encrypts its ETag (E-5). */
export class DataKey {
  /** The key material. A private field, so that it cannot end up in a log line. */
  readonly #secret: Buffer;
  /** Bucket id and object key. Unwrapping and decryption fail under any other name. */
  readonly name: string;
  /** True if another cluster encrypted the data, so a bad GCM tag may not be local corruption. */
  readonly #isForeign: boolean;

  constructor(secret: Buffer, name: string, isForeign = false) {
    this.#isForeign = isForeign;
    this.#secret = secret;
    this.name = name;
  }

  static create(name: string, mode: EncryptionMode, etagKey: Buffer | null): DataKey {
    const keys = secureBytes(mode === 'DSSE-KMS' ? 2 * KEY_BYTES : KEY_BYTES);
    return new DataKey(etagKey === null ? keys : Buffer.concat([keys, etagKey]), name);
  }

  get secret(): Buffer {
    return this.#secret;
  }

  /** The key that encrypts the ETag; null when the ETag is the plain MD5. */
  get etagKey(): Buffer | null {
    return this.#secret.length % KEY_BYTES === 0 ? null : this.#secret.subarray(-ETAG_KEY_BYTES);
  }

  /** Wraps `stored`, so that it encrypts written data and decrypts read data with this key. */
  over(stored: DataPath, partNumber = 0): DataPath {
    const secret = this.#secret;
    const innerKey =
      secret.length < 2 * KEY_BYTES ? null : secret.subarray(KEY_BYTES, 2 * KEY_BYTES);
    return encryptedDataPath(
      stored,
      { key: secret.subarray(0, KEY_BYTES), innerKey, name: this.name, isForeign: this.#isForeign },
      partNumber,
    );
  }

  /** Returns the ETag: the MD5, encrypted if there is an `etagKey`. Replication can decrypt it. */
  etagOf(md5: string): string {
    const { etagKey } = this;
    return etagKey === null
      ? md5
      : createCipheriv('aes-128-ecb', etagKey, null).update(md5, 'hex', 'hex');
  }

  md5Of(etag: string): string {
    const { etagKey } = this;
    return etagKey === null
      ? etag
      : createDecipheriv('aes-128-ecb', etagKey, null)
          .setAutoPadding(false)
          .update(etag, 'hex', 'hex');
  }
}
