import { principalIds, rootArn, webIdentityId } from '@azimuth/access';
import type { IdentitySnapshot } from '@azimuth/clients';
import { invalidArgument, StoreError } from '@azimuth/common';
import { identityName } from '@azimuth/records';
import type { AccessKeyRecord } from '@azimuth/records';

/** The stored identities, and the root from the settings. */
export interface Directory {
  readonly identities: IdentitySnapshot;
  readonly rootAccountId: string;
  readonly rootAccessKeyId: string | undefined;
}

const UNIQUE_ID = /^(?:AIDA[A-Z0-9]{17}|AROA[A-Z0-9]{17}(?::[0-9a-f]{32})?)$/;

/**
 * Resolves `root`, an ARN, an access key id or a unique id. The last also names a deleted
 * principal, whose keys for others may still exist.
 *
 * @param subject narrows a role to one OpenID Connect subject
 * @throws StoreError NOT_FOUND, INVALID_ARGUMENT
 */
export function findPrincipal(text: string, subject: string | undefined, directory: Directory) {
  const id = idOf(text, directory);
  if (id === null)
    throw new StoreError('NOT_FOUND', {
      reason: 'there is no such principal',
      hint: 'name an access key id, the ARN or unique id of a user or role, or `root`',
    });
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

/** The ARN of a principal, or its id when it has none. */
export function nameOf(id: string, { identities }: Directory): string {
  return /^\d{12}$/.test(id) ? rootArn(id) : (principalIds(identities).arnOf(id) ?? id);
}

function idOf(text: string, directory: Directory): string | null {
  const { identities, rootAccountId, rootAccessKeyId } = directory;
  if (['root', rootAccessKeyId, rootArn(rootAccountId)].includes(text)) return rootAccountId;
  const key = identities.get('access-key', text);
  if (key !== null) return holderIdOf(key, directory);
  if (UNIQUE_ID.test(text)) return text;
  const account = identities.list('account', '').find((each) => rootArn(each.accountId) === text);
  // A caller chooses the name of its session, so the ARN of a session stands for the whole role.
  return account?.accountId ?? principalIds(identities).idOf(text)?.split(':')[0] ?? null;
}
