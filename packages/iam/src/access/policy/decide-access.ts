import type { PolicyQuery, PolicyVerdict } from './evaluate-policy';
import { evaluatePolicies, evaluatePolicy } from './evaluate-policy';
import type { PolicyDocument } from './policy-document';
import type { PrincipalMatch, PrincipalNames } from './policy-principal';

export interface AccessCase {
  readonly query: PolicyQuery & { readonly names: PrincipalNames };
  /** The caller's identity policies. Null for an account root and for anonymous callers. */
  readonly identity: readonly PolicyDocument[] | null;
  readonly boundary: PolicyDocument | null;
  /** Policies of the session. Each of them must allow the action. */
  readonly session: readonly PolicyDocument[];
  readonly bucketPolicy: PolicyDocument | null;
  /** The ARN to match the bucket policy against, if that was written for an earlier bucket name. */
  readonly policyResource?: string | undefined;
  /** RestrictPublicBuckets is on, and the bucket's policy is public (P-5). */
  readonly isRestricted: boolean;
  /** The caller's account owns the bucket. Also true for actions without a bucket. */
  readonly isBucketOwner: boolean;
  /** The caller's account owns the target: the bucket, or the object in it. */
  readonly isOwner: boolean;
  /** The bucket's owner also owns the requested resource, so the bucket policy can grant access. */
  readonly isBucketOwners: boolean;
  /** The caller initiated the target multipart upload, and so needs no policy for it (M-16). */
  readonly isInitiator: boolean;
  /** Who has access by an ACL or as the upload's initiator: the caller, its account or neither. */
  readonly grant: PrincipalMatch;
  /** False if the target's ACL withholds this action from the account that owns the target. */
  readonly isOwnerGranted: boolean;
}

/** Actions that no bucket policy can deny the owner's root, so a lockout is fixable (P-4). */
const POLICY_ACTIONS: ReadonlySet<string> = new Set([
  's3:getbucketpolicy',
  's3:putbucketpolicy',
  's3:deletebucketpolicy',
]);

/**
 * Decides access (P-1). An explicit deny in any policy wins. The caller's permissions boundary and
 * session policies, if any, must each allow the action.
 *
 * After that, a caller from the resource owner's account needs an allow from either its identity
 * policies, or a bucket policy or ACL that names it. A cross-account caller needs both.
 */
export function decideAccess(access: AccessCase): boolean {
  const { query, identity } = access;
  const policy = bucketVerdict(access);
  const own = query.names.isRoot ? 'allow' : evaluatePolicies(identity ?? [], query);
  if (policy === 'deny' || own === 'deny' || !isWithinLimits(access)) return false;
  if (access.isInitiator) return true;

  const isNamed = policy === 'allow' || access.grant === 'direct';
  if (query.names.accountId === '') return isNamed;
  if (access.isOwner) {
    const isGranted = access.isOwnerGranted || policy !== 'none';
    return isNamed || (own === 'allow' && isGranted);
  }
  return own === 'allow' && (policy !== 'none' || access.grant !== 'none');
}

function isWithinLimits(access: AccessCase): boolean {
  const { query, boundary, session, isRestricted, isBucketOwner } = access;
  if (isRestricted && !isBucketOwner) return false;
  const limits = boundary === null ? session : [boundary, ...session];
  return limits.every((each) => evaluatePolicy(each, query) === 'allow');
}

/** Returns the bucket policy's verdict. It cannot allow access to another account's object. */
function bucketVerdict(access: AccessCase): PolicyVerdict {
  const { bucketPolicy, query, isBucketOwner, isBucketOwners } = access;
  if (bucketPolicy === null) return 'none';
  const isPolicyRepair = isBucketOwner && query.names.isRoot && POLICY_ACTIONS.has(query.action);
  if (isPolicyRepair) return 'none';
  const { policyResource: resource } = access;
  const verdict = evaluatePolicy(
    bucketPolicy,
    resource === undefined ? query : { ...query, resource },
  );
  return verdict === 'deny' || isBucketOwners ? verdict : 'none';
}
