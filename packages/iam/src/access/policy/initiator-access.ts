import type { UploadRecord } from '@azimuth/records';

import type { Principal } from '../principals/principal';
import type { PrincipalMatch } from './policy-principal';

/** The initiator of an upload may use these actions on it, unless a policy denies them (M-16). */
const ALLOWED: ReadonlySet<string> = new Set([
  's3:abortmultipartupload',
  's3:listmultipartuploadparts',
]);

/** True for a lower-case action that a multipart upload's initiator is allowed by default. */
export function isForInitiator(action: string): boolean {
  return ALLOWED.has(action);
}

/**
 * Returns `direct` if the principal began the multipart upload, and `account` if another in its
 * account did. Anonymous callers never match, because they cannot be told apart. Users are compared
 * by unique id, because names are reused.
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/mpuoverview.html
 */
export function matchInitiator(upload: UploadRecord | null, principal: Principal): PrincipalMatch {
  if (upload === null || principal.kind === 'anonymous') return 'none';
  if (upload.initiatorId === principal.userId) return 'direct';
  const { owner, initiator = owner } = upload;
  const [, , , , accountId] = initiator.split(':');
  const isOfAccount = initiator === principal.canonicalId || accountId === principal.accountId;
  return isOfAccount ? 'account' : 'none';
}
