import { ANONYMOUS_CANONICAL_ID } from '@azimuth/iam';
import type { AccountDirectory } from '@azimuth/iam';
import {
  ALL_USERS_URI,
  AUTHENTICATED_USERS_URI,
  invalidArgument,
  LOG_DELIVERY_URI,
  S3Error,
} from '@azimuth/s3-protocol';
import type { Grantee } from '@azimuth/s3-protocol';

/** The three ways to name a grantee, in headers and in documents. */
export type GranteeNaming = 'id' | 'uri' | 'emailAddress';

const GROUP_URIS: ReadonlySet<string> = new Set([
  ALL_USERS_URI,
  AUTHENTICATED_USERS_URI,
  LOG_DELIVERY_URI,
]);

/**
 * Finds the grantee that a client named. An e-mail address is replaced by the canonical id of its
 * account.
 *
 * @throws S3Error InvalidArgument for an unknown id or group, UnresolvableGrantByEmailAddress.
 */
export function resolveGrantee(
  naming: GranteeNaming,
  value: string,
  accounts: AccountDirectory,
): Grantee {
  if (naming === 'uri') {
    if (GROUP_URIS.has(value)) return { type: 'group', uri: value };
    throw invalidArgument('Invalid group uri', 'Group/URI', value);
  }
  if (naming === 'emailAddress') {
    const account = accounts.byEmail(value);
    if (account !== null) return { type: 'canonical-user', canonicalId: account.canonicalId };
    throw new S3Error('UnresolvableGrantByEmailAddress');
  }
  const canonicalId = accounts.byCanonicalId(value)?.canonicalId ?? null;
  if (canonicalId !== null) return { type: 'canonical-user', canonicalId };
  // The anonymous id has no account but owns anonymous uploads, whose ACLs must round-trip.
  if (value === ANONYMOUS_CANONICAL_ID) return { type: 'canonical-user', canonicalId: value };
  throw invalidArgument('Invalid id', 'CanonicalUser/ID', value);
}
