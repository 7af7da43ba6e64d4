import type { AccountDirectory } from '@azimuth/iam';
import { invalidArgument, invalidRequest, S3Error } from '@azimuth/s3-protocol';
import type { AccessControlList, AclPermission, Grant, Headers } from '@azimuth/s3-protocol';

import { cannedGrants, parseCannedAclName } from './canned-acl';
import type { AclOwners, AclResource, CannedAcl } from './canned-acl';
import { resolveGrantee } from './grantee';
import type { GranteeNaming } from './grantee';

export const GRANTS_MAX = 100;

export type RequestedAcl =
  | { readonly kind: 'canned'; readonly name: CannedAcl }
  | { readonly kind: 'grants'; readonly grants: readonly Grant[] };

const GRANT_HEADERS: readonly (readonly [header: string, permission: AclPermission])[] = [
  ['x-amz-grant-full-control', 'FULL_CONTROL'],
  ['x-amz-grant-read', 'READ'],
  ['x-amz-grant-write', 'WRITE'],
  ['x-amz-grant-read-acp', 'READ_ACP'],
  ['x-amz-grant-write-acp', 'WRITE_ACP'],
];

export const ACL_HEADERS = ['x-amz-acl', ...GRANT_HEADERS.map(([header]) => header)];

/**
 * Reads `x-amz-acl` or `x-amz-grant-*`; null when both are absent.
 *
 * @throws S3Error InvalidRequest when both are present, InvalidArgument,
 *   UnresolvableGrantByEmailAddress.
 */
export function parseAclHeaders(
  headers: Headers,
  resource: AclResource,
  accounts: AccountDirectory,
): RequestedAcl | null {
  const canned = headers.get('x-amz-acl') ?? '';
  const hasGrants = GRANT_HEADERS.some(([header]) => (headers.get(header) ?? '') !== '');
  if (canned !== '' && hasGrants) {
    throw invalidRequest('Specifying both Canned ACLs and Header Grants is not allowed');
  }
  if (canned !== '') return { kind: 'canned', name: parseCannedAclName(canned, resource) };
  if (!hasGrants) return null;

  const grants: Grant[] = [];
  for (const [header, permission] of GRANT_HEADERS) {
    for (const { naming, value } of parseGrantees(header, headers.get(header) ?? '')) {
      grants.push({ grantee: resolveGrantee(naming, value, accounts), permission });
    }
  }
  if (grants.length > GRANTS_MAX) throw new S3Error('MalformedACLError');
  return { kind: 'grants', grants };
}

/** Expands a requested ACL into the list of grants that is stored. */
export function grantsOf(requested: RequestedAcl, owners: AclOwners): AccessControlList {
  return requested.kind === 'canned'
    ? cannedGrants(requested.name, owners)
    : { grants: requested.grants };
}

/** Matches one grantee in an `x-amz-grant-*` header, such as `id="…"`. */
const GRANTEE = /[ \t]*(id|uri|emailAddress)=(?:"([^"]*)"|([^",]*))[ \t]*(?:,|$)/iy;

const NAMINGS = ['id', 'uri', 'emailAddress'] as const;

function parseGrantees(header: string, text: string) {
  const grantees: { naming: GranteeNaming; value: string }[] = [];
  let at = 0;
  while (at < text.length) {
    GRANTEE.lastIndex = at;
    const match = GRANTEE.exec(text);
    const naming = NAMINGS.find((each) => each.toLowerCase() === match?.[1]?.toLowerCase());
    if (match === null || naming === undefined) {
      throw invalidArgument('Argument format not recognized', header, text);
    }
    grantees.push({ naming, value: match[2] ?? match[3]?.trim() ?? '' });
    at = GRANTEE.lastIndex;
  }
  return grantees;
}
