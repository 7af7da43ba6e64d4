import type { ClusterView, IdentitySnapshot } from '@azimuth/cluster-client';
import type { AccountRecord } from '@azimuth/records';

/** An account, with the fields that are shown for owners and grantees. */
export type Account = Omit<AccountRecord, 'createdMs' | 'isDeclared'>;

export interface AccountDirectory {
  byAccountId(accountId: string): Account | null;
  byCanonicalId(canonicalId: string): Account | null;
  byEmail(email: string): Account | null;
}

type AccountIndex = Readonly<Record<keyof AccountDirectory, ReadonlyMap<string, Account>>>;

/** Returns a directory of the stored accounts, plus `clusterAccount` if that is not stored. */
export function accountDirectory(
  view: Pick<ClusterView, 'identities'>,
  clusterAccount: Pick<Account, 'accountId' | 'canonicalId' | 'displayName'>,
): AccountDirectory {
  const root: Account = { ...clusterAccount, email: '', publicAccessBlock: null };
  let indexed: { readonly snapshot: IdentitySnapshot; readonly index: AccountIndex } | null = null;
  const index = (): AccountIndex => {
    const snapshot = view.identities();
    if (indexed?.snapshot !== snapshot) indexed = { snapshot, index: indexOf(snapshot, root) };
    return indexed.index;
  };
  return {
    byAccountId: (accountId) => index().byAccountId.get(accountId) ?? null,
    byCanonicalId: (canonicalId) => index().byCanonicalId.get(canonicalId) ?? null,
    byEmail: (email) => index().byEmail.get(email.toLowerCase()) ?? null,
  };
}

function indexOf(snapshot: IdentitySnapshot, root: Account): AccountIndex {
  const accounts: Account[] = [root, ...snapshot.list('account', '')];
  return {
    byAccountId: new Map(accounts.map((account) => [account.accountId, account])),
    byCanonicalId: new Map(accounts.map((account) => [account.canonicalId, account])),
    byEmail: new Map(
      accounts
        .filter(({ email }) => email !== '')
        .map((account) => [account.email.toLowerCase(), account]),
    ),
  };
}
