import type { IdentitySnapshot } from '@azimuth/cluster-client';
import { invalidArgument, StoreError } from '@azimuth/common';
import { principalIds, rootArn, webIdentityId } from '@azimuth/iam';
import { identityName } from '@azimuth/records';
import type { AccessKeyRecord } from '@azimuth/records';

/** All known principals: the stored identities and the configured root. */
export interface Directory {
  readonly identities: IdentitySnapshot;
  readonly rootAccountId: string;
  readonly rootAccessKeyId: string | undefined;
}

const LISTED_IDS_MAX = 10;
const UNIQUE_ID = /^(?:AIDA[A-Z0-9]{17}|AROA[A-Z0-9]{17}(?::[0-9a-f]{32})?)$/;

/**
 * Resolves `root`, an ARN, an access key id or an IAM unique id to a principal. A deleted key or
 * principal is still found if an access key or trust policy that it created still exists.
 *
 * @param subject narrows a role to one OpenID Connect subject
 * @throws StoreError NOT_FOUND; INVALID_ARGUMENT, e.g. for a name that several principals have had
 */
export function findPrincipal(text: string, subject: string | undefined, directory: Directory) {
  const ids = idsOf(text, directory);
  const [id] = ids;
  if (id === undefined)
    throw new StoreError('NOT_FOUND', {
      reason: 'there is no such principal',
      hint: 'name an access key id, the ARN or unique id of a user or role, or `root`',
    });
  if (ids.length > 1)
    throw invalidArgument(
      `${ids.length} principals have had this name: ${ids.slice(0, LISTED_IDS_MAX).join(', ')}`,
      'name the access key id, or each unique id; --dry-run lists what derives from it',
    );
  const name = nameOf(id, directory);
  if (subject === undefined) return { id, name };
  if (!/^AROA\w+$/.test(id)) throw invalidArgument('only a role has subjects');
  return { id: webIdentityId(id, subject), name: `${name} (${subject})` };
}

/** The id of the root, user or role that a key acts as. */
export function holderIdOf(key: AccessKeyRecord, { identities }: Directory): string | null {
  const { accountId, userName, webIdentity } = key;
  if (userName === null) return accountId;
  return (
    webIdentity?.roleId ?? identities.get('user', identityName(accountId, userName))?.userId ?? null
  );
}

export function isRootId(id: string): boolean {
  return /^\d{12}$/.test(id);
}

/** The ARN of a principal, or its id when it has none. */
export function nameOf(id: string, { identities }: Directory): string {
  return isRootId(id) ? rootArn(id) : (principalIds(identities).arnOf(id) ?? id);
}

/**
 * The ids of all principals that have had this name, the current one last. Without the former ids,
 * an attacker could evade a revocation by deleting and recreating the user.
 */
function idsOf(text: string, directory: Directory): string[] {
  const { identities } = directory;
  const current = currentIdOf(text, directory);
  if (current !== null && !text.startsWith('arn:')) return [current];
  const alias = current === null ? text : nameOf(current, directory);
  const former = [...identities.list('access-key', ''), ...identities.list('role', '')]
    .flatMap(({ lineage = [] }) => lineage)
    .filter(({ aliases = [] }) => aliases.includes(alias))
    .map(({ id }) => id);
  return [...new Set(current === null ? former : [...former, current])];
}

function currentIdOf(text: string, directory: Directory): string | null {
  const { identities, rootAccountId, rootAccessKeyId } = directory;
  if (['root', rootAccessKeyId, rootArn(rootAccountId)].includes(text)) return rootAccountId;
  const key = identities.get('access-key', text);
  if (key !== null) return holderIdOf(key, directory);
  if (UNIQUE_ID.test(text)) return text;
  const account = identities.list('account', '').find((each) => rootArn(each.accountId) === text);
  // Cut a session's `roleId:sessionName` to the role id, as callers can choose any session name.
  return account?.accountId ?? principalIds(identities).idOf(text)?.split(':')[0] ?? null;
}
