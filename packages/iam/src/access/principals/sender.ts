/** The ids that group requests by caller for fair queuing. See docs/operations/rate-limits.md. */
import { memberOf } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';

import { entityIdOf } from './principal';
import type { Principal } from './principal';

/** Prefix of the fair-queuing id of anonymous requests. The bucket owner's id follows it. */
export const ANONYMOUS_SENDER = 'anonymous/';

/**
 * The id under which an S3 request gets its fair share of capacity: its account and access key.
 * Anonymous requests count as one extra account for each bucket owner.
 */
export function senderOf(principal: Principal, bucket: BucketRecord | null = null): string {
  const account = senderAccountOf(principal, bucket);
  return principal.kind === 'anonymous' ? account : credentialIn(account, principal);
}

/** The account whose fair share of capacity an S3 request uses; see {@link senderOf}. */
export function senderAccountOf(principal: Principal, bucket: BucketRecord | null): string {
  if (principal.kind === 'anonymous') return ANONYMOUS_SENDER + (bucket?.owner ?? '');
  return principal.canonicalId;
}

/**
 * The fair-queuing id of a control plane request (IAM, STS, KMS, admin API, sign-in), distinct from
 * those of S3 requests. An account's root has its own, so that it can still revoke users and roles
 * that are flooding the control plane.
 */
export function controlSenderOf(principal: Principal): string {
  const { kind, canonicalId } = principal;
  if (kind === 'anonymous') return `${ANONYMOUS_SENDER}control`;
  return credentialIn(`control/${canonicalId}${kind === 'root' ? '/root' : ''}`, principal);
}

/** A credential's fair-queuing id. All sessions of a user or role count against one share. */
function credentialIn(account: string, principal: Principal): string {
  const member = memberOf(account, principal.accessKeyId ?? entityIdOf(principal));
  return principal.kind === 'assumed-role' ? memberOf(member, principal.userId) : member;
}
