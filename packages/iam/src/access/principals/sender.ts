/** Sender ids, by which requests get fair shares. See docs/operations/rate-limits.md. */
import { memberOf } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';

import { entityIdOf } from './principal';
import type { Principal } from './principal';

/** Sender id prefix for anonymous requests. The bucket owner's id follows. */
export const ANONYMOUS_SENDER = 'anonymous/';

/**
 * The sender of an S3 request: an access key within its account. The anonymous clients of each
 * account's buckets are one further account.
 */
export function senderOf(principal: Principal, bucket: BucketRecord | null = null): string {
  const account = senderAccountOf(principal, bucket);
  return principal.kind === 'anonymous' ? account : credentialIn(account, principal);
}

/** The account of the sender of an S3 request: the top level of {@link senderOf}. */
export function senderAccountOf(principal: Principal, bucket: BucketRecord | null): string {
  if (principal.kind === 'anonymous') return ANONYMOUS_SENDER + (bucket?.owner ?? '');
  return principal.canonicalId;
}

/**
 * The sender of a request to the control plane: IAM, STS, KMS, the admin API and sign-in. It shares
 * nothing with S3 requests. The root is separate from the users and roles of its account, so that
 * it can revoke them while they flood the control plane itself.
 */
export function controlSenderOf(principal: Principal): string {
  const { kind, canonicalId } = principal;
  if (kind === 'anonymous') return `${ANONYMOUS_SENDER}control`;
  return credentialIn(`control/${canonicalId}${kind === 'root' ? '/root' : ''}`, principal);
}

/** A credential's sender id. All sessions of a user or role share one, since they are unlimited. */
function credentialIn(account: string, principal: Principal): string {
  const member = memberOf(account, principal.accessKeyId ?? entityIdOf(principal));
  return principal.kind === 'assumed-role' ? memberOf(member, principal.userId) : member;
}
