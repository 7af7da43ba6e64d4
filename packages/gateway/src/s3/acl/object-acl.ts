import type { BucketRecord, VersionAttributes } from '@azimuth/records';
import {
  isOwnerOnly,
  isPublicAcl,
  ownershipOf,
  publicAccessBlockOf,
  S3Error,
  storedAcl,
} from '@azimuth/s3-protocol';
import type { AccessControlList } from '@azimuth/s3-protocol';

import { publicAccessRefusal } from '../configuration/access/public-access-refusal';
import type { PublicGrant } from '../configuration/access/public-access-refusal';
import type { OperationContext } from '../operation';
import type { S3Request } from '../request';
import { grantsOf, parseAclHeaders } from './acl-headers';
import type { RequestedAcl } from './acl-headers';
import { withoutIgnoredAcl } from './ignored-acl';

/**
 * Returns a new object's owner and ACL, from the request headers and the bucket's Object Ownership
 * setting. `iam/access/operation-access.ts` requires `s3:PutObjectAcl` for such headers.
 *
 * @throws S3Error AccessControlListNotSupported (P-8), AccessDenied (also for a public ACL where
 *   they are blocked, P-5), InvalidArgument, InvalidRequest, UnresolvableGrantByEmailAddress.
 */
export function aclOfNewObject(
  request: S3Request,
  bucket: BucketRecord,
  context: OperationContext,
): Pick<VersionAttributes, 'owner' | 'acl'> {
  const { headers } = withoutIgnoredAcl(request, bucket, context);
  const requested = parseAclHeaders(headers, 'object', context.accounts);
  const writer = request.principal.canonicalId;
  const ownership = ownershipOf(bucket);
  if (ownership === 'BucketOwnerEnforced') {
    if (requested !== null && !leavesAllToBucketOwner(requested, writer, bucket)) {
      throw new S3Error('AccessControlListNotSupported');
    }
    return { owner: bucket.owner, acl: null };
  }
  const isHandedOver =
    ownership === 'BucketOwnerPreferred' &&
    requested?.kind === 'canned' &&
    requested.name === 'bucket-owner-full-control';
  const owner = isHandedOver ? bucket.owner : writer;
  if (requested === null) return { owner, acl: null };
  const acl = grantsOf(requested, { resource: 'object', owner, bucketOwner: bucket.owner });
  const { accounts } = context;
  requireNotBlocked(acl, request, { action: 's3:PutObject', bucket, accounts });
  return { owner, acl: storedAcl(acl, owner) };
}

/**
 * True for the ACLs that AWS accepts where ACLs are disabled, because they change nothing there.
 */
export function leavesAllToBucketOwner(
  requested: RequestedAcl,
  writer: string,
  bucket: BucketRecord,
): boolean {
  if (requested.kind === 'grants') return isOwnerOnly(requested.grants, bucket.owner);
  if (requested.name === 'bucket-owner-full-control') return true;
  return requested.name === 'private' && writer === bucket.owner;
}

/**
 * Rejects a public ACL if Block Public Access forbids it (P-5).
 *
 * @throws S3Error AccessDenied under BlockPublicAcls.
 */
export function requireNotBlocked(
  acl: AccessControlList,
  request: S3Request,
  grant: PublicGrant,
): void {
  if (isPublicAcl(acl) && publicAccessBlockOf(grant.bucket, grant.accounts).blockPublicAcls) {
    throw publicAccessRefusal('blockPublicAcls', request, grant);
  }
}
