import type { UploadRecord } from '@azimuth/records';

import type { Principal } from '../principals/principal';
import type { PrincipalMatch } from './policy-principal';

/** The initiator of an upload may use these actions on it, unless a policy denies them (M-16). */
const ALLOWED: ReadonlySet<string> = new Set([
  's3:abortmultipartupload',
  's3:listmultipartuploadparts',
]);

/** True for an action, in lower case, that depends on who began the upload. */
export function isForInitiator(action: string): boolean {
  return ALLOWED.has(action);
}

/**
 * Returns `direct` for the initiator, and `account` for others in the initiator's account. It
 * compares unique ids, because names are reused. All anonymous callers have the same id, so they
 * never match.
 *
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
