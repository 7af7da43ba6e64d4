import { ALL_USERS_URI, AUTHENTICATED_USERS_URI } from '@azimuth/s3-protocol';
import type { AccessControlList, AclPermission, Grantee } from '@azimuth/s3-protocol';

import type { PrincipalMatch } from './policy-principal';

export interface AclRule {
  /** The ACL that decides about the action: of the bucket or of the object. */
  readonly scope: 'bucket' | 'object';
  readonly permission: AclPermission;
  /** The ACL allows the action only on objects that the grantee owns. */
  readonly ownOnly?: true;
}

/** ACL rules by lower-case action name. */
const RULES: ReadonlyMap<string, AclRule> = new Map([
  ['s3:listbucket', { scope: 'bucket', permission: 'READ' }],
  ['s3:listbucketversions', { scope: 'bucket', permission: 'READ' }],
  ['s3:listbucketmultipartuploads', { scope: 'bucket', permission: 'READ' }],
  ['s3:putobject', { scope: 'bucket', permission: 'WRITE' }],
  ['s3:deleteobject', { scope: 'bucket', permission: 'WRITE', ownOnly: true }],
  ['s3:deleteobjectversion', { scope: 'bucket', permission: 'WRITE', ownOnly: true }],
  ['s3:getbucketacl', { scope: 'bucket', permission: 'READ_ACP' }],
  ['s3:putbucketacl', { scope: 'bucket', permission: 'WRITE_ACP' }],
  ['s3:getobject', { scope: 'object', permission: 'READ' }],
  ['s3:getobjectversion', { scope: 'object', permission: 'READ' }],
  ['s3:getobjectacl', { scope: 'object', permission: 'READ_ACP' }],
  ['s3:getobjectversionacl', { scope: 'object', permission: 'READ_ACP' }],
  ['s3:putobjectacl', { scope: 'object', permission: 'WRITE_ACP' }],
  ['s3:putobjectversionacl', { scope: 'object', permission: 'WRITE_ACP' }],
]);

/**
 * Returns the ACL permission that allows an action, as in "Mapping of ACL permissions and access
 * policy permissions". Null for actions that no ACL can grant.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/acl-overview.html
 */
export function aclRuleOf(action: string): AclRule | null {
  return RULES.get(action) ?? null;
}

export interface AclSubject {
  readonly isAnonymous: boolean;
  readonly canonicalId: string;
  /** IgnorePublicAcls is on (P-5). */
  readonly ignoresPublic: boolean;
}

/**
 * Returns how an ACL grants a permission to the caller.
 *
 * - `direct`: to a group that the caller belongs to, such as everybody.
 * - `account`: to the caller's account. The account's own policies decide which of its users and
 *   roles may use the permission.
 */
export function matchAcl(
  { grants }: AccessControlList,
  permission: AclPermission,
  subject: AclSubject,
): PrincipalMatch {
  let match: PrincipalMatch = 'none';
  for (const grant of grants) {
    if (grant.permission !== permission && grant.permission !== 'FULL_CONTROL') continue;
    const found = matchGrantee(grant.grantee, subject);
    if (found === 'direct') return 'direct';
    if (found === 'account') match = 'account';
  }
  return match;
}

function matchGrantee(grantee: Grantee, subject: AclSubject): PrincipalMatch {
  const { isAnonymous, canonicalId, ignoresPublic } = subject;
  if (grantee.type === 'canonical-user') {
    return !isAnonymous && grantee.canonicalId === canonicalId ? 'account' : 'none';
  }
  if (ignoresPublic) return 'none';
  if (grantee.uri === ALL_USERS_URI) return 'direct';
  return grantee.uri === AUTHENTICATED_USERS_URI && !isAnonymous ? 'direct' : 'none';
}
