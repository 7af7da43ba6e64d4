import type { BucketRecord } from '@azimuth/records';

import { ownershipOf } from './object-ownership';
import { publicAccessBlockOf } from './public-access-block';
import type { BucketOwners } from './public-access-block';

/** The account or predefined S3 group that an ACL grant applies to. */
export type Grantee =
  | { readonly type: 'canonical-user'; readonly canonicalId: string }
  | { readonly type: 'group'; readonly uri: string };

export const ACL_PERMISSIONS = ['FULL_CONTROL', 'READ', 'WRITE', 'READ_ACP', 'WRITE_ACP'] as const;
export type AclPermission = (typeof ACL_PERMISSIONS)[number];

export interface Grant {
  readonly grantee: Grantee;
  readonly permission: AclPermission;
}

/** A bucket's or object's stored ACL. The owner is stored with the resource, not here. */
export interface AccessControlList {
  readonly grants: readonly Grant[];
}

export const ALL_USERS_URI = 'http://acs.amazonaws.com/groups/global/AllUsers';
export const AUTHENTICATED_USERS_URI = 'http://acs.amazonaws.com/groups/global/AuthenticatedUsers';
export const LOG_DELIVERY_URI = 'http://acs.amazonaws.com/groups/s3/LogDelivery';

/** Returns the default ACL, which grants only full control to the owner. */
export function privateAcl(ownerCanonicalId: string): AccessControlList {
  return {
    grants: [
      {
        grantee: { type: 'canonical-user', canonicalId: ownerCanonicalId },
        permission: 'FULL_CONTROL',
      },
    ],
  };
}

/** Parses a bucket's or version's stored ACL. Null stands for the private ACL. */
export function aclOf(stored: string | null, ownerCanonicalId: string): AccessControlList {
  return stored === null ? privateAcl(ownerCanonicalId) : (JSON.parse(stored) as AccessControlList);
}

/** True if the ACL grants any permission to all users or all authenticated users (P-7). */
export function isPublicAcl({ grants }: AccessControlList): boolean {
  return grants.some(
    ({ grantee }) =>
      grantee.type === 'group' &&
      (grantee.uri === ALL_USERS_URI || grantee.uri === AUTHENTICATED_USERS_URI),
  );
}

/** True for the list that grants FULL_CONTROL to the owner and nothing else. */
export function isOwnerOnly(grants: readonly Grant[], owner: string): boolean {
  const [only, another] = grants;
  return (
    only?.permission === 'FULL_CONTROL' &&
    another === undefined &&
    only.grantee.type === 'canonical-user' &&
    only.grantee.canonicalId === owner
  );
}

/** Serializes an ACL for storage. The default private ACL is stored as null. */
export function storedAcl(acl: AccessControlList, owner: string): string | null {
  return isOwnerOnly(acl.grants, owner) ? null : JSON.stringify(acl);
}

/**
 * The effective permissions, which GetBucketAcl and GetObjectAcl show. Where ACLs are disabled,
 * only the owner has a grant. Where public ACLs are ignored, public grants are left out (P-5, P-8).
 */
export function effectiveAcl(
  stored: string | null,
  owner: string,
  { bucket, accounts }: { readonly bucket: BucketRecord; readonly accounts: BucketOwners },
): AccessControlList {
  if (ownershipOf(bucket) === 'BucketOwnerEnforced') return privateAcl(bucket.owner);
  const acl = aclOf(stored, owner);
  if (!publicAccessBlockOf(bucket, accounts).ignorePublicAcls) return acl;
  return { grants: acl.grants.filter((grant) => !isPublicAcl({ grants: [grant] })) };
}
