import { decryptBytes, encryptBytes, StoreError } from '@azimuth/common';

import type { KeyDriver } from './drivers/key-driver';
import { keyNotFound, requireEnabled } from './keyring';
import type { KeyRecord, Keyring } from './keyring';

/**
 * Version of the KMS ciphertext format: format (1 byte), key id (16), locator length (u16),
 * locator, encrypted bytes. The locator tells which AES key to use: it holds either the KMS key's
 * version in decimal, or a data key wrapped by the external key server.
 */
const FORMAT = 1;
const LOCATOR_AT = 19;

export type EncryptionContext = Readonly<Record<string, string>>;

/**
 * Encrypts short secrets with KMS keys. It checks the state of a key, but no permission. Errors:
 * KMS_KEY_NOT_FOUND, KMS_KEY_DISABLED, KMS_KEY_PENDING_DELETION, KMS_UNAVAILABLE,
 * DECRYPTION_FAILED.
 */
export class Kms {
  readonly keyring: Keyring;
  readonly driver: KeyDriver;

  constructor(keyring: Keyring, driver: KeyDriver) {
    this.keyring = keyring;
    this.driver = driver;
  }

  async encrypt(key: KeyRecord, secret: Buffer, context: EncryptionContext): Promise<Buffer> {
    requireEnabled(key);
    const version = key.materials.length - 1;
    const { plaintext, wrapped: locator } =
      key.externalKey === undefined
        ? { plaintext: this.keyring.material(key, version), wrapped: Buffer.from(String(version)) }
        : await this.driver.generate(key.externalKey);
    const head = Buffer.alloc(LOCATOR_AT, FORMAT);
    head.write(key.keyId.replaceAll('-', ''), 1, 'hex');
    head.writeUInt16BE(locator.length, LOCATOR_AT - 2);
    return Buffer.concat([
      head,
      locator,
      encryptBytes(plaintext, purposeOf(key, locator, context), secret),
    ]);
  }

  /** The key that made a ciphertext. */
  async keyOf(ciphertext: Buffer): Promise<KeyRecord> {
    const keyId = keyIdOfCiphertext(ciphertext);
    const key = await this.keyring.keys.find(keyId);
    if (key === null) throw keyNotFound(keyId);
    return key;
  }

  async decrypt(ciphertext: Buffer, context: EncryptionContext): Promise<Buffer> {
    const key = await this.keyOf(ciphertext);
    requireEnabled(key);
    const end = LOCATOR_AT + ciphertext.readUInt16BE(LOCATOR_AT - 2);
    const locator = ciphertext.subarray(LOCATOR_AT, end);
    const secret = decryptBytes(
      await this.#locate(key, locator),
      purposeOf(key, locator, context),
      ciphertext.subarray(end),
    );
    if (secret === null) throw new StoreError('DECRYPTION_FAILED', { keyId: key.keyId });
    return secret;
  }

  async #locate(key: KeyRecord, locator: Buffer): Promise<Buffer> {
    if (key.externalKey !== undefined) return this.driver.unwrap(key.externalKey, locator);
    const version = Number(locator.toString());
    // If our cached KMS key lacks this key version, reread it: it may have just been rotated.
    const newest = version < key.materials.length ? key : await this.keyring.keys.read(key.keyId);
    return this.keyring.material(newest ?? key, version);
  }
}

/** @throws StoreError DECRYPTION_FAILED for bytes that are not a ciphertext */
export function keyIdOfCiphertext(ciphertext: Buffer): string {
  if (ciphertext.length < LOCATOR_AT || ciphertext[0] !== FORMAT)
    throw new StoreError('DECRYPTION_FAILED');
  // Avoid `formatUuid`: it overwrites the UUID's version and variant bits, hiding tampering there.
  const hex = ciphertext.toString('hex', 1, LOCATOR_AT - 2);
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

/** Returns an encryption context's pairs sorted by name, so that equal contexts encode equally. */
export function sortedPairs(context: EncryptionContext = {}): readonly (readonly string[])[] {
  return Object.entries(context).sort(([a], [b]) => (a < b ? -1 : 1));
}

function purposeOf({ keyId }: KeyRecord, locator: Buffer, context: EncryptionContext): string {
  return JSON.stringify([keyId, locator.toString('base64'), sortedPairs(context)]);
}
