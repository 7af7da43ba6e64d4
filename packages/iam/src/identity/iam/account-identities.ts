import type { IdentitySnapshot } from '@azimuth/cluster-client';
import { assert } from '@azimuth/common';
import { identityName } from '@azimuth/records';
import type {
  AccessKeyRecord,
  IdentityChange,
  IdentityRecords,
  PolicyRecord,
} from '@azimuth/records';

import { managedPolicy } from '../../access/managed-policies';
import { principalIds } from '../../access/policy/bound-principals';
import type { PrincipalIds } from '../../access/policy/bound-principals';
import { parseIamArn } from '../../access/principals/arn';
import { QueryError } from '../query/query-error';
import { addressOf } from './identity-address';
import type { HolderName, HolderRecord, OwnedRecord } from './identity-address';

/** The kinds of records whose names are unique in their account. */
type NamedKind = HolderName | 'policy' | 'oidc-provider';

/** One account's identities in a snapshot. Actions that use it cannot reach other accounts. */
export class AccountIdentities {
  readonly accountId: string;
  readonly #snapshot: IdentitySnapshot;

  constructor(snapshot: IdentitySnapshot, accountId: string) {
    this.#snapshot = snapshot;
    this.accountId = accountId;
  }

  /** The ARN-to-id mapping for all accounts, because a trust policy may name any identity. */
  get principalIds(): PrincipalIds {
    return principalIds(this.#snapshot);
  }

  /** Lists the account's records of one kind by name, without the built-in policies. */
  list<Kind extends NamedKind>(kind: Kind): readonly IdentityRecords[Kind][] {
    return this.#snapshot.list(kind, identityName(this.accountId, ''));
  }

  get<Kind extends NamedKind>(kind: Kind, name: string): IdentityRecords[Kind] | null {
    return this.#snapshot.get(kind, identityName(this.accountId, name));
  }

  /** Returns a user, IAM group or role by name. @throws QueryError NoSuchEntity */
  require<Kind extends HolderName>(kind: Kind, name: string): IdentityRecords[Kind] {
    const holder = this.get(kind, name);
    if (holder !== null) return holder;
    throw new QueryError('NoSuchEntity', `The ${kind} with name ${name} cannot be found.`);
  }

  /** Finds a policy of this account, or a built-in one. */
  policy(arn: string): PolicyRecord | null {
    const accountId = parseIamArn(arn)?.accountId;
    if (accountId !== this.accountId && accountId !== 'aws') return null;
    return managedPolicy(this.#snapshot, arn);
  }

  /** Returns a managed policy by ARN. @throws QueryError NoSuchEntity */
  requirePolicy(arn: string): PolicyRecord {
    const policy = this.policy(arn);
    if (policy !== null) return policy;
    throw new QueryError('NoSuchEntity', `Policy ${arn} does not exist or is not attachable.`);
  }

  /** Users, groups and roles to which a policy is attached. */
  holdersOf(arn: string): readonly HolderRecord[] {
    const holders = [...this.list('user'), ...this.list('group'), ...this.list('role')];
    return holders.filter(({ attachedPolicyArns }) => attachedPolicyArns.includes(arn));
  }

  /** Users and roles that have a policy as their permissions boundary. */
  boundedBy(arn: string): readonly HolderRecord[] {
    const holders = [...this.list('user'), ...this.list('role')];
    return holders.filter(({ permissionsBoundaryArn }) => permissionsBoundaryArn === arn);
  }

  /** The access keys of a user, or with null those of the root. */
  keysOf(userName: string | null): readonly AccessKeyRecord[] {
    return this.#snapshot
      .list('access-key', '')
      .filter((key) => key.accountId === this.accountId && isSameName(key.userName, userName));
  }

  /** The access keys of OpenID Connect users who signed in with this role. */
  keysOfRole(roleId: string): readonly AccessKeyRecord[] {
    return this.#snapshot
      .list('access-key', '')
      .filter((key) => key.webIdentity?.roleId === roleId);
  }

  accessKey(accessKeyId: string): AccessKeyRecord | null {
    const key = this.#snapshot.get('access-key', accessKeyId);
    return key?.accountId === this.accountId ? key : null;
  }

  /** True if this access key id exists in any account, not only in this one. */
  hasAccessKey(accessKeyId: string): boolean {
    return this.#snapshot.get('access-key', accessKeyId) !== null;
  }

  /** Builds, but does not commit, a change that creates or replaces the record. */
  put(record: OwnedRecord): IdentityChange {
    assert(record.accountId === this.accountId, 'a change of another account');
    return { ...addressOf(record), record };
  }

  remove(record: OwnedRecord): IdentityChange {
    return { ...this.put(record), record: null };
  }
}

/** Compares two IAM names, which are case-insensitive. */
export function isSameName(a: string | null, b: string | null): boolean {
  return a?.toLowerCase() === b?.toLowerCase();
}

/**
 * Refuses to change a record from the identities file, because the next reload would undo that.
 *
 * @throws QueryError UnmodifiableEntity
 */
export function requireModifiable(record: { readonly isDeclared: boolean }, what: string): void {
  if (!record.isDeclared) return;
  throw new QueryError('UnmodifiableEntity', `${what} is declared in a file and read-only here.`);
}
