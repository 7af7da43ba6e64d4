import { hash } from 'node:crypto';

import { encodeKey, encodeValue } from '@azimuth/s3-protocol';

import type { KeyModel, KnownVersion } from '../model/key-model';
import type { Lock, Put, Retention } from '../model/key-specification';
import { headerOf } from './client';
import type { Headers, Response } from './client';

/** User metadata from which a reader can regenerate the expected body, to verify it. */
export const CONTENT_HEADER = 'x-amz-meta-content';
const SSE = 'x-amz-server-side-encryption';
const LOCK_MODE = 'x-amz-object-lock-mode';
const LOCK_DATE = 'x-amz-object-lock-retain-until-date';
const LEGAL_HOLD = 'x-amz-object-lock-legal-hold';

/** The headers of a request that creates an object or an upload. */
export function creationHeaders(key: KeyModel, { content, lock }: Put): Headers {
  const { retention, hasLegalHold } = lock;
  return {
    [CONTENT_HEADER]: content,
    ...customerKeyHeaders(key),
    ...(key.encryption.endsWith('KMS') && {
      [SSE]: key.encryption === 'SSE-KMS' ? 'aws:kms' : 'aws:kms:dsse',
      [`${SSE}-aws-kms-key-id`]: key.bucket.home.kmsKeyId,
    }),
    ...(retention && {
      [LOCK_MODE]: retention.mode,
      [LOCK_DATE]: new Date(retention.untilWallMs).toISOString(),
    }),
    ...(hasLegalHold && { [LEGAL_HOLD]: 'ON' }),
  };
}

export function conditionHeaders({ ifEtag }: Pick<Put, 'ifEtag'>): Headers {
  if (ifEtag === undefined) return {};
  return ifEtag === null ? { 'if-none-match': '*' } : { 'if-match': `"${ifEtag}"` };
}

/** SSE-C headers with a key derived from `name`, and `x-forwarded-proto`, as SSE-C needs HTTPS. */
export function customerKeyHeaders(
  { name, encryption }: Pick<KeyModel, 'name' | 'encryption'>,
  prefix = SSE,
): Headers {
  if (encryption !== 'SSE-C') return {};
  const secret = hash('sha256', name, 'buffer');
  return {
    'x-forwarded-proto': 'https',
    [`${prefix}-customer-algorithm`]: 'AES256',
    [`${prefix}-customer-key`]: secret.toString('base64'),
    [`${prefix}-customer-key-md5`]: hash('md5', secret, 'base64'),
  };
}

/** Names a copy's source by version id and ETag, so concurrent writes cannot change its bytes. */
export function copySourceHeaders(key: KeyModel, { id, etag = '' }: KnownVersion): Headers {
  return {
    'x-amz-copy-source': `/${key.bucket.name}/${encodeKey(key.name)}?versionId=${encodeValue(id)}`,
    'x-amz-copy-source-if-match': `"${etag}"`,
    ...customerKeyHeaders(key, 'x-amz-copy-source-server-side-encryption'),
  };
}

export function parseLock(response: Response): Lock {
  const mode = headerOf(response, LOCK_MODE) as Retention['mode'] | '';
  const untilWallMs = Date.parse(headerOf(response, LOCK_DATE));
  return {
    retention: mode === '' ? null : { mode, untilWallMs },
    hasLegalHold: headerOf(response, LEGAL_HOLD) === 'ON',
  };
}
