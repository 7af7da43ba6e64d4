import { required } from '@azimuth/common';
import { aclRuleOf, OPERATION_ACCESS, requiredAccess } from '@azimuth/iam';
import type {
  AccessRequest,
  AccessTarget,
  Authenticator,
  Authorizer,
  Principal,
  RequestAccess,
  RequestFacts,
  RequiredAccess,
} from '@azimuth/iam';
import { bucketTarget, decisionOn, locateObject } from '@azimuth/objects';
import type { ObjectLocation } from '@azimuth/objects';
import type { BucketRecord, UploadRecord } from '@azimuth/records';
import { AT_HEADER, ownershipOf, S3Error, toS3Error } from '@azimuth/s3-protocol';
import type { RequestHead } from '@azimuth/s3-protocol';

import { withoutIgnoredAcl } from '../s3/acl/ignored-acl';
import type { OperationContext } from '../s3/operation';
import { atTime, parsePointInTime } from '../s3/point-in-time';
import type { S3Request } from '../s3/request';
import { findUpload } from '../s3/upload-id';

/** Operations that decide themselves whether to hide a missing source key behind a 403 (P-3). */
const COPIES: ReadonlySet<string> = new Set(['CopyObject', 'UploadPartCopy']);
const MISSING: ReadonlySet<string> = new Set(['NoSuchKey', 'NoSuchVersion']);

export interface AccessAttempt {
  readonly operation: string;
  readonly head: RequestHead;
  readonly principal: Principal;
  readonly facts: RequestFacts;
  readonly signal: AbortSignal;
}

/** What authorization looked up, so that the operation acts on the same bucket and version. */
export type GrantedAccess = Pick<S3Request, 'bucketRecord' | 'decision'>;

/**
 * Checks every permission that the operation needs.
 *
 * @throws S3Error AccessDenied; NoSuchBucket, even to a caller without any permission.
 */
export async function requireOperationAccess(
  attempt: AccessAttempt,
  authorizer: Authorizer,
  context: OperationContext,
): Promise<GrantedAccess> {
  const { operation, head, signal } = attempt;
  let bucketRecord: BucketRecord | null = null;
  if (head.bucket !== null && operation !== 'CreateBucket') {
    bucketRecord = await context.view.bucket(head.bucket, signal);
    if (bucketRecord === null) throw new S3Error('NoSuchBucket', { BucketName: head.bucket });
  }
  const versionId = head.query.get('versionId') ?? null;
  const locate = (): ObjectLocation => {
    const bucket = required(bucketRecord, 'bucket');
    const asOf = parsePointInTime(
      bucket,
      { headers: head.headers, principal: attempt.principal },
      AT_HEADER,
    );
    return atTime(locateObject(bucket, required(head.key, 'key'), context), asOf);
  };
  const decision = decisionOn(locate, { versionId, signal }, context);
  const upload = (): Promise<UploadRecord | null> =>
    findUpload(locate(), { query: head.query, signal }, context);
  for (const needed of requiredAccess(operation, withoutIgnoredAcl(head, bucketRecord, context))) {
    const pending = decision.require((object) => {
      const target = targetOf(needed, bucketRecord, head, { object, upload });
      return requireAccess(needed, target, attempt, authorizer);
    });
    if (pending !== undefined) await pending;
  }
  if (attempt.principal.kind === 'anonymous') {
    await requirePossibleAccess(attempt, bucketRecord, authorizer);
  }
  return { bucketRecord, decision };
}

/**
 * Re-authenticates and re-authorizes a streaming request against the current keys and policies.
 * Presigned URLs and sessions must still be unexpired. An Authorization header's age is ignored.
 *
 * @param bucket the bucket that the request was first authorized for
 * @throws S3Error as for a new request; NoSuchBucket also if the bucket was recreated.
 */
export async function requireSameAccess(
  attempt: AccessAttempt,
  bucket: BucketRecord | null,
  parts: { authenticator: Authenticator; authorizer: Authorizer; context: OperationContext },
): Promise<void> {
  const { authenticator, authorizer, context } = parts;
  const { head, facts } = attempt;
  const nowMs = context.clock.wallMs();
  const signedMs = facts.signature?.type === 'REST-HEADER' ? facts.nowMs : nowMs;
  const { principal, signature } = await authenticator.authenticate(head, signedMs);
  if (nowMs >= (principal.session?.expiresMs ?? Infinity)) throw new S3Error('ExpiredToken');
  const again = { ...attempt, principal, facts: { ...facts, nowMs, signature } };
  const { bucketRecord } = await requireOperationAccess(again, authorizer, context);
  if (bucketRecord?.bucketId !== bucket?.bucketId)
    throw new S3Error('NoSuchBucket', { BucketName: head.bucket ?? '' });
}

/** Requires one permission. Returns undefined if it is granted synchronously. */
function requireAccess(
  { action, conditions }: RequiredAccess,
  target: AccessTarget,
  attempt: AccessAttempt,
  authorizer: Authorizer,
): Promise<void> | undefined {
  const { principal, facts } = attempt;
  const allowed = authorizer.isAllowed({
    principal,
    action,
    target,
    facts,
    ...(conditions === undefined ? {} : { conditions }),
  });
  if (allowed === true) return undefined;
  return Promise.resolve(allowed).then(async (isAllowed) => {
    if (!isAllowed) throw await refusalOf(attempt, { action, target }, authorizer);
  });
}

/**
 * For operations whose permissions depend on the body: rejects an anonymous caller before it is
 * parsed, if no body could be allowed. The handler still authorizes what the body asks for.
 */
async function requirePossibleAccess(
  { operation, head, principal, facts }: AccessAttempt,
  bucket: BucketRecord | null,
  authorizer: Authorizer,
): Promise<void> {
  const actions = OPERATION_ACCESS.get(operation)?.actionsOfBody ?? [];
  const bucketName = bucket?.name ?? head.bucket;
  const target = { bucket, bucketName, key: null, versionId: null, isUnknown: true };
  for (const action of actions) {
    if (await authorizer.isAllowed({ principal, action, target, facts })) return;
  }
  if (actions.length > 0) throw new S3Error('AccessDenied');
}

/**
 * Chooses the error for a refused request: normally AccessDenied. If access depends on the ACL of
 * an object that does not exist, a caller who may list the bucket gets a 404 instead (P-3).
 */
async function refusalOf(
  { head, principal, facts }: AccessAttempt,
  { action, target }: Pick<AccessRequest, 'action' | 'target'>,
  authorizer: Authorizer,
): Promise<S3Error> {
  const { bucket, key, versionId, object } = target;
  const denied = new S3Error('AccessDenied');
  if (bucket === null || object === undefined || !isRuledByObjectAcl(bucket, action)) return denied;
  const onBucket = bucketTarget({ bucket });
  const listing = { principal, action: listingActionOf(head), target: onBucket, facts };
  if (!(await authorizer.isAllowed(listing))) return denied;
  const found = await object();
  if (versionId !== null) {
    const detail = { Key: key ?? '', VersionId: versionId };
    return found === null ? new S3Error('NoSuchVersion', detail) : denied;
  }
  return found === null || found.isDeleteMarker
    ? new S3Error('NoSuchKey', { Key: key ?? '' })
    : denied;
}

function isRuledByObjectAcl(bucket: BucketRecord, action: string): boolean {
  if (ownershipOf(bucket) === 'BucketOwnerEnforced') return false;
  return aclRuleOf(action.toLowerCase())?.scope === 'object';
}

function listingActionOf({ query, headers }: RequestHead): string {
  return query.has('versionId') || headers.has(AT_HEADER)
    ? 's3:ListBucketVersions'
    : 's3:ListBucket';
}

function targetOf(
  { on, isNew = false }: RequiredAccess,
  bucket: BucketRecord | null,
  head: RequestHead,
  stored: Required<Pick<AccessTarget, 'object' | 'upload'>>,
): AccessTarget {
  if (on !== 'object' || bucket === null || head.key === null) {
    const bucketName = on === 'service' ? null : head.bucket;
    return { bucket: on === 'service' ? null : bucket, bucketName, key: null, versionId: null };
  }
  const versionId = head.query.get('versionId') ?? null;
  const target = { bucket, bucketName: bucket.name, key: head.key, versionId };
  return isNew ? { isNew, ...target } : { ...stored, ...target };
}

/**
 * Turns a not-found error into AccessDenied if the caller may not list the bucket (P-3), so that
 * such a caller cannot find out which keys exist.
 */
export async function concealMissing(
  error: unknown,
  { operation, head }: AccessAttempt,
  access: RequestAccess,
  bucket: BucketRecord | null,
): Promise<unknown> {
  if (bucket === null || head.key === null || COPIES.has(operation)) return error;
  const s3Error = toS3Error(error);
  if (!MISSING.has(s3Error.code)) return error;
  const mayKnow = await access.isAllowed(listingActionOf(head), bucketTarget({ bucket }));
  return mayKnow ? error : new S3Error('AccessDenied', {}, { cause: error });
}
