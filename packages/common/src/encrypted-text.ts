import { createCipheriv, createDecipheriv } from 'node:crypto';

import { secureBytes } from './adapters/secure-bytes';
import { assert, required } from './assert';
import { StoreError } from './store-error';

/** Format version of `encryptText`: this byte, then the `encryptBytes` output, in base64url. */
const VERSION = 1;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
export const ROOT_KEY_BYTES = 32;

/**
 * Encrypts a short secret with AES-256-GCM. Returns nonce (12 bytes), ciphertext and tag (16).
 *
 * @param purpose the associated data: what the secret is for, with its owners' ids. Decryption
 *   needs the same purpose, so nobody can move the secret to another record.
 * @see https://nvlpubs.nist.gov/nistpubs/Legacy/SP/nistspecialpublication800-38d.pdf
 */
export function encryptBytes(key: Buffer, purpose: string, secret: Buffer): Buffer {
  const nonce = secureBytes(NONCE_BYTES);
  const cipher = createCipheriv('aes-256-gcm', key, nonce).setAAD(Buffer.from(purpose));
  return Buffer.concat([nonce, cipher.update(secret), cipher.final(), cipher.getAuthTag()]);
}

/** Decrypts the output of `encryptBytes`; null for modified bytes, or a wrong key or purpose. */
export function decryptBytes(key: Buffer, purpose: string, ciphertext: Buffer): Buffer | null {
  if (ciphertext.length < NONCE_BYTES + TAG_BYTES) return null;
  const decipher = createDecipheriv('aes-256-gcm', key, ciphertext.subarray(0, NONCE_BYTES));
  decipher.setAAD(Buffer.from(purpose)).setAuthTag(ciphertext.subarray(-TAG_BYTES));
  const secret = decipher.update(ciphertext.subarray(NONCE_BYTES, -TAG_BYTES));
  try {
    decipher.final();
    return secret;
  } catch {
    return null;
  }
}

/** Splits concatenated root keys, as used during a rotation. The first encrypts; all decrypt. */
export function splitRootKey(rootKey: Buffer): readonly Buffer[] {
  assert(
    rootKey.length > 0 && rootKey.length % ROOT_KEY_BYTES === 0,
    'a root key of another length',
  );
  return Array.from({ length: rootKey.length / ROOT_KEY_BYTES }, (_, index) =>
    rootKey.subarray(index * ROOT_KEY_BYTES, (index + 1) * ROOT_KEY_BYTES),
  );
}

/** The root key in the form of the setting `rootKey`. */
export function formatRootKey(rootKey: Buffer): string {
  return splitRootKey(rootKey)
    .map((key) => key.toString('base64'))
    .join();
}

/** Encrypts a secret that is stored in the metadata. For `purpose`, see {@link encryptBytes}. */
export function encryptText(rootKey: Buffer, purpose: string, text: string): string {
  const ciphertext = encryptBytes(
    required(splitRootKey(rootKey)[0], 'root key'),
    purpose,
    Buffer.from(text),
  );
  return Buffer.concat([Buffer.of(VERSION), ciphertext]).toString('base64url');
}

/**
 * Decrypts the output of `encryptText`.
 *
 * @throws StoreError INVALID_ARGUMENT for a modified text, or a wrong key or purpose
 */
export function decryptText(rootKey: Buffer, purpose: string, ciphertext: string): string {
  const text = tryDecryptText(rootKey, purpose, ciphertext);
  if (text !== null) return text;
  throw new StoreError('INVALID_ARGUMENT', {
    reason: 'a stored secret cannot be decrypted',
    hint: 'use the root key that it was stored with, or store the secret again',
  });
}

/** As `decryptText`, but returns null instead of the error. */
export function tryDecryptText(
  rootKey: Buffer,
  purpose: string,
  ciphertext: string,
): string | null {
  const bytes = Buffer.from(ciphertext, 'base64url');
  for (const key of splitRootKey(rootKey)) {
    const text = bytes[0] === VERSION ? decryptBytes(key, purpose, bytes.subarray(1)) : null;
    if (text !== null) return text.toString();
  }
  return null;
}
