import { deflateRawSync, inflateRawSync } from 'node:zlib';

import {
  assert,
  dictionaryOf,
  decryptBytes,
  encryptBytes,
  encryptText,
  tryDecryptText,
} from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { lineageSchema } from '@azimuth/records';
import type { TokenKeyRecord } from '@azimuth/records';
import { S3Error } from '@azimuth/s3-protocol';
import * as z from 'zod';

/**
 * The token of temporary credentials contains all their data, encrypted with AES-256-GCM:
 *
 *     version (1) | key id (8) | nonce (12) | ciphertext | tag (16)    in base64url
 *
 * The version, the key id and the access key id are authenticated too. So a token is valid only for
 * its own access key, and no bit of it can be changed (CVE-2026-39944 was about a token that was
 * encrypted but not authenticated). A token without an expiry can be neither created nor opened.
 */
const VERSION = 2;
const KEY_ID_BYTES = 8;
const KEY_BYTES = 32;
const HEADER_BYTES = 1 + KEY_ID_BYTES;
/** Maximum token length. A longer one would not fit in the request headers (G-13). */
const TOKEN_LENGTH_MAX = 8 * 1024;
const CONTENT_BYTES_MAX = 64 * 1024;

const contentSchema = z.object({
  secretKey: z.string().min(1),
  accountId: z.string().min(1),
  kind: z.enum(['root', 'user', 'assumed-role']),
  /** Name of the user or the role. Null for root. */
  name: z.string().nullable(),
  /** `AIDA…` or `AROA…`. It differs for a later user or role with the same name. */
  entityId: z.string().nullable(),
  /** The caller's RoleSessionName; null unless a role was assumed. */
  sessionName: z.string().nullable(),
  issuedMs: z.number().int().positive(),
  expiresMs: z.number().int().positive(),
  /** Policies that limit the session: documents, and ARNs of managed policies. */
  policies: z.array(z.string()),
  policyArns: z.array(z.string()),
  claims: dictionaryOf(z.string(), z.string()),
  tags: dictionaryOf(z.string(), z.string()),
  transitiveTagKeys: z.array(z.string()).readonly(),
  /** The principals whose revocation ends the session. Absent in tokens from release 1.0. */
  lineage: lineageSchema.optional(),
  sourceKey: z.object({ accessKeyId: z.string(), secretHash: z.string() }).optional(),
});

export type SessionContent = Readonly<z.infer<typeof contentSchema>>;

/** An unwrapped key for encrypting session tokens. `secret` is 32 bytes in base64. */
export type SessionKey = Omit<TokenKeyRecord, 'sealedSecret'> & { readonly secret: string };

export function wrapTokenKey({ secret, ...key }: SessionKey, rootKey: Buffer): TokenKeyRecord {
  return { ...key, sealedSecret: encryptText(rootKey, `token-key:${key.keyId}`, secret) };
}

/** Decrypts a key for session tokens. Null if another root key encrypted it. */
export function unwrapTokenKey(
  { sealedSecret, ...key }: TokenKeyRecord,
  rootKey: Buffer,
): SessionKey | null {
  const secret = tryDecryptText(rootKey, `token-key:${key.keyId}`, sealedSecret);
  return secret === null ? null : { ...key, secret };
}

export function makeTokenKey(random: Random, nowMs: number): SessionKey {
  return {
    keyId: random.bytes(KEY_ID_BYTES).toString('hex'),
    secret: random.bytes(KEY_BYTES).toString('base64'),
    createdMs: nowMs,
  };
}

/** Encrypts a session into a token. Returns null if its policies make it too large. */
export function encryptSessionToken(
  key: SessionKey,
  accessKeyId: string,
  content: SessionContent,
): string | null {
  const header = Buffer.concat([Buffer.of(VERSION), Buffer.from(key.keyId, 'hex')]);
  assert(header.length === HEADER_BYTES, 'a token key with an id of another length');
  const plain = Buffer.from(JSON.stringify(contentSchema.parse(content)), 'utf8');
  if (plain.length > CONTENT_BYTES_MAX) return null;
  const secret = Buffer.from(key.secret, 'base64');
  const ciphertext = encryptBytes(secret, purposeOf(header, accessKeyId), deflateRawSync(plain));
  const token = Buffer.concat([header, ciphertext]).toString('base64url');
  return token.length > TOKEN_LENGTH_MAX ? null : token;
}

/**
 * Decrypts a session token. `keyOf` returns the token key for an id, or null.
 * @throws S3Error InvalidToken unless this cluster issued the token for this access key.
 */
export function decryptSessionToken(
  token: string,
  accessKeyId: string,
  keyOf: (keyId: string) => SessionKey | null,
): SessionContent {
  const bytes = decodeToken(token);
  const header = bytes.subarray(0, HEADER_BYTES);
  const key = header[0] === VERSION ? keyOf(header.subarray(1).toString('hex')) : null;
  if (key === null) throw invalidToken();
  const secret = Buffer.from(key.secret, 'base64');
  const plain = decryptBytes(secret, purposeOf(header, accessKeyId), bytes.subarray(HEADER_BYTES));
  if (plain === null) throw invalidToken();
  // Decryption has authenticated the token, so its content is safe to decompress and parse.
  const content = inflateRawSync(plain, { maxOutputLength: CONTENT_BYTES_MAX }).toString('utf8');
  const parsed = contentSchema.safeParse(JSON.parse(content));
  if (!parsed.success) throw invalidToken(parsed.error);
  return parsed.data;
}

function purposeOf(header: Buffer, accessKeyId: string): string {
  return `session-token:${header.toString('hex')}:${accessKeyId}`;
}

function decodeToken(token: string): Buffer {
  if (token.length > TOKEN_LENGTH_MAX) throw invalidToken();
  const bytes = Buffer.from(token, 'base64url');
  // Node also decodes invalid base64url, so require the canonical encoding.
  if (bytes.toString('base64url') !== token) throw invalidToken();
  if (bytes.length <= HEADER_BYTES) throw invalidToken();
  return bytes;
}

function invalidToken(cause?: unknown): S3Error {
  return new S3Error('InvalidToken', {}, { cause });
}
