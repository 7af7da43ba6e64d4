import { deflateRawSync } from 'node:zlib';

import type { IdentitySnapshot } from '@azimuth/cluster-client';
import { ROOT_KEY_BYTES } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import type { IdentityChange } from '@azimuth/records';
import { DAY_MS, element, textElement, wholeSeconds } from '@azimuth/s3-protocol';
import type { XmlFragment } from '@azimuth/s3-protocol';

import {
  makeTokenKey,
  unwrapTokenKey,
  encryptSessionToken,
  wrapTokenKey,
} from '../../access/principals/session-token';
import type { SessionContent, SessionKey } from '../../access/principals/session-token';
import { newCredentials } from '../iam/iam-action';
import { dateElement } from '../query/query-document';
import { QueryError } from '../query/query-error';
import type { StsCall } from './sts-action';

export const DURATION_SECONDS_MIN = 900;
/** Age at which the key that encrypts STS session tokens is replaced, on its next use. */
const KEY_AGE_MS_MAX = 30 * DAY_MS;
/** Age at which a session token key is deleted. The margin must outlast a session (36 h). */
const KEY_KEPT_MS = KEY_AGE_MS_MAX + 2 * DAY_MS;
/** Maximum compressed size of the session policies and tags, so that they fit in a token. */
const PACKED_BYTES_MAX = 4_096;

/** The identity that the session belongs to, and its permissions. */
export type SessionRequest = Omit<SessionContent, 'secretKey' | 'issuedMs' | 'expiresMs'> & {
  readonly durationSeconds: number;
};

/** The compressed size of the session policies and tags, in percent of `PACKED_BYTES_MAX`. */
export function packedPercent(request: SessionRequest): number {
  const { policies, policyArns, tags } = request;
  const texts = [...policies, ...policyArns, ...Object.entries(tags).flat()];
  if (texts.length === 0) return 0;
  return Math.ceil((deflateRawSync(texts.join('')).length / PACKED_BYTES_MAX) * 100);
}

/**
 * Creates temporary credentials as XML. They are not stored, but encrypted into the session token.
 *
 * @throws QueryError PackedPolicyTooLarge; StoreError if the encryption key cannot be created.
 */
export async function issueSession(
  { committer, rootKey, random, facts, signal }: StsCall,
  request: SessionRequest,
): Promise<XmlFragment> {
  const percent = packedPercent(request);
  if (percent > 100) {
    throw new QueryError(
      'PackedPolicyTooLarge',
      `Session policies and tags need ${percent}% of the packed size that is allowed.`,
    );
  }
  const { nowMs } = facts;
  const { durationSeconds, ...content } = request;
  const { key } = await committer.commit(
    (snapshot) => planTokenKey(snapshot, nowMs, random, rootKey.encryptionKeys()),
    signal,
  );
  const { accessKeyId, secretKey } = newCredentials('ASIA', random);
  // Clients see only whole seconds.
  const expiresMs = wholeSeconds(nowMs) + durationSeconds * 1000;
  const session = { ...content, secretKey, issuedMs: nowMs, expiresMs };
  const sessionToken = encryptSessionToken(key, accessKeyId, session);
  if (sessionToken === null) throw new QueryError('PackedPolicyTooLarge');
  return element('Credentials', [
    textElement('AccessKeyId', accessKeyId),
    textElement('SecretAccessKey', secretKey),
    textElement('SessionToken', sessionToken),
    dateElement('Expiration', expiresMs),
  ]);
}

/**
 * Returns the key that encrypts session tokens. If the newest is missing, too old or wrapped by a
 * former root key, `changes` adds a new one and removes the keys whose tokens have all expired.
 */
export function planTokenKey(
  snapshot: IdentitySnapshot,
  nowMs: number,
  random: Random,
  rootKey: Buffer,
): { readonly key: SessionKey; readonly changes: readonly IdentityChange[] } {
  const keys = [...snapshot.list('token-key', '')].sort((a, b) => b.createdMs - a.createdMs);
  const newest = keys[0] && unwrapTokenKey(keys[0], rootKey.subarray(0, ROOT_KEY_BYTES));
  if (newest != null && nowMs - newest.createdMs < KEY_AGE_MS_MAX) {
    return { key: newest, changes: [] };
  }
  const key = makeTokenKey(random, Math.max(nowMs, (keys[0]?.createdMs ?? 0) + 1));
  const changes: IdentityChange[] = [
    { kind: 'token-key', name: key.keyId, record: wrapTokenKey(key, rootKey) },
  ];
  for (const { keyId, createdMs } of keys) {
    if (nowMs - createdMs > KEY_KEPT_MS) {
      changes.push({ kind: 'token-key', name: keyId, record: null });
    }
  }
  return { key, changes };
}
