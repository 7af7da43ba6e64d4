import {
  ALL_USERS_URI,
  AUTHENTICATED_USERS_URI,
  invalidArgument,
  LOG_DELIVERY_URI,
  privateAcl,
} from '@azimuth/s3-protocol';
import type { AccessControlList, AclPermission, Grant } from '@azimuth/s3-protocol';

/** The canned ACLs, and what each grants besides full control for the owner. */
const EXTRA_GRANTS = {
  private: () => [],
  'public-read': () => groupGrants(ALL_USERS_URI, 'READ'),
  'public-read-write': () => groupGrants(ALL_USERS_URI, 'READ', 'WRITE'),
  'authenticated-read': () => groupGrants(AUTHENTICATED_USERS_URI, 'READ'),
  'aws-exec-read': () => [],
  'bucket-owner-read': (owners) => bucketOwnerGrants(owners, 'READ'),
  'bucket-owner-full-control': (owners) => bucketOwnerGrants(owners, 'FULL_CONTROL'),
  'log-delivery-write': () => groupGrants(LOG_DELIVERY_URI, 'WRITE', 'READ_ACP'),
} satisfies Record<string, (owners: AclOwners) => readonly Grant[]>;
export type CannedAcl = keyof typeof EXTRA_GRANTS;

export type AclResource = 'bucket' | 'object';

export interface AclOwners {
  readonly resource: AclResource;
  /** Canonical id of the owner of the resource. */
  readonly owner: string;
  readonly bucketOwner: string;
}

/**
 * Checks the name of a canned ACL.
 *
 * @throws S3Error InvalidArgument when the name does not exist or is not valid for objects.
 */
export function parseCannedAclName(name: string, resource: AclResource): CannedAcl {
  if (
    !Object.hasOwn(EXTRA_GRANTS, name) ||
    (name === 'log-delivery-write' && resource === 'object')
  ) {
    throw invalidArgument('The canned ACL you specified is not valid.', 'x-amz-acl', name);
  }
  return name as CannedAcl;
}

/**
 * The grants of a canned ACL. `aws-exec-read` grants to Amazon EC2, which does not exist here. The
 * two ACLs that grant to the bucket owner are ignored for buckets, as in AWS.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/acl-overview.html#canned-acl
 */
export function cannedGrants(name: CannedAcl, owners: AclOwners): AccessControlList {
  const { grants } = privateAcl(owners.owner);
  return { grants: [...grants, ...EXTRA_GRANTS[name](owners)] };
}

function groupGrants(uri: string, ...permissions: readonly AclPermission[]): readonly Grant[] {
  return permissions.map((permission) => ({ grantee: { type: 'group', uri }, permission }));
}

function bucketOwnerGrants(
  { resource, owner, bucketOwner }: AclOwners,
  permission: AclPermission,
): readonly Grant[] {
  if (resource === 'bucket' || owner === bucketOwner) return [];
  return [{ grantee: { type: 'canonical-user', canonicalId: bucketOwner }, permission }];
}
