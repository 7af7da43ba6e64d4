import { createCipheriv, createDecipheriv } from 'node:crypto';

import { secureBytes } from './adapters/secure-bytes';
import { assert, required } from './assert';
import { StoreError } from './store-error';

/** Version (1 byte), then the output of `sealBytes`, in base64url. */
const VERSION = 1;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
export const ROOT_KEY_BYTES = 32;

/**
 * Encrypts a short secret with AES-256-GCM. Returns nonce (12 bytes), ciphertext and tag (16).
 *
 * @param purpose what the secret is for, with the ids of its owners. A secret that was sealed for
 *   one purpose cannot be opened for another, so nobody can move it to another record.
 * @see https://nvlpubs.nist.gov/nistpubs/Legacy/SP/nistspecialpublication800-38d.pdf
 */
export function sealBytes(key: Buffer, purpose: string, secret: Buffer): Buffer {
  const nonce = secureBytes(NONCE_BYTES);
  const cipher = createCipheriv('aes-256-gcm', key, nonce).setAAD(Buffer.from(purpose));
  return Buffer.concat([nonce, cipher.update(secret), cipher.final(), cipher.getAuthTag()]);
}

/** Returns null when the bytes were changed, or sealed with another key or for another purpose. */
export function openSealedBytes(key: Buffer, purpose: string, sealed: Buffer): Buffer | null {
  if (sealed.length < NONCE_BYTES + TAG_BYTES) return null;
  const decipher = createDecipheriv('aes-256-gcm', key, sealed.subarray(0, NONCE_BYTES));
  decipher.setAAD(Buffer.from(purpose)).setAuthTag(sealed.subarray(-TAG_BYTES));
  const secret = decipher.update(sealed.subarray(NONCE_BYTES, -TAG_BYTES));
  try {
    decipher.final();
    return secret;
  } catch {
    return null;
  }
}

/** During a rotation, a root key consists of several keys. The first one seals, and all open. */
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

/** Encrypts a secret that is stored in the metadata. For `purpose`, see {@link sealBytes}. */
export function sealText(rootKey: Buffer, purpose: string, text: string): string {
  const sealed = sealBytes(
    required(splitRootKey(rootKey)[0], 'root key'),
    purpose,
    Buffer.from(text),
  );
  return Buffer.concat([Buffer.of(VERSION), sealed]).toString('base64url');
}

/**
 * Decrypts what `sealText` returned.
 *
 * @throws StoreError INVALID_ARGUMENT when the text was changed, or sealed with another key or for
 *   another purpose.
 */
export function openSealedText(rootKey: Buffer, purpose: string, sealed: string): string {
  const text = tryOpenText(rootKey, purpose, sealed);
  if (text !== null) return text;
  throw new StoreError('INVALID_ARGUMENT', {
    reason: 'a stored secret cannot be decrypted',
    hint: 'use the root key that it was stored with, or store the secret again',
  });
}

/** As `openSealedText`, but returns null instead of the error. */
export function tryOpenText(rootKey: Buffer, purpose: string, sealed: string): string | null {
  const bytes = Buffer.from(sealed, 'base64url');
  for (const key of splitRootKey(rootKey)) {
    const text = bytes[0] === VERSION ? openSealedBytes(key, purpose, bytes.subarray(1)) : null;
    if (text !== null) return text.toString();
  }
  return null;
}
