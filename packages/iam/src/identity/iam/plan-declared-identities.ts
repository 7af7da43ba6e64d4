import { isDeepStrictEqual } from 'node:util';

import type { IdentitySnapshot } from '@azimuth/cluster-client';
import { encryptText, tryDecryptText } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { accessKeyPurpose, identityName } from '@azimuth/records';
import type { IdentityChange, IdentityKind, IdentityRecords } from '@azimuth/records';

import {
  bindPrincipals,
  principalIdOf,
  principalNames,
} from '../../access/policy/bound-principals';
import type { DeclaredAccount, DeclaredIdentities } from './declared-identities';
import { newId } from './iam-action';
import { addressOf } from './identity-address';
import type { OwnedRecord } from './identity-address';

export const CHANGES_PER_COMMIT_MAX = 1_000;

export interface Sources {
  readonly snapshot: IdentitySnapshot;
  readonly nowMs: number;
  readonly random: Random;
  readonly rootKey: Buffer;
}

/** The records that the identities file declares, by kind and name. */
type Declared = Map<string, IdentityChange>;

const idOfAddress = ({ kind, name }: Omit<IdentityChange, 'record'>): string => `${kind} ${name}`;

/**
 * Returns the changes, if any, that make the identities match the identities file. It writes
 * missing or different records, and removes those that the file no longer declares. Records created
 * through the API stay. An existing record keeps its id and creation time.
 */
export function planDeclaredIdentities(
  { accounts }: DeclaredIdentities,
  sources: Sources,
): readonly IdentityChange[] {
  const { snapshot } = sources;
  const puts = accounts
    .flatMap((account) => recordsOf(account, sources))
    .map((record) => ({ ...addressOf(record), record }));
  const desired: Declared = new Map(puts.map((put) => [idOfAddress(put), put]));
  bindTrustPolicies(desired, snapshot);
  const changes = [...desired.values()].filter(
    ({ kind, name, record }) => !isDeepStrictEqual(snapshot.get(kind, name), record),
  );
  // Removals go first, because only a prefix of this list may get applied. Otherwise a new user
  // could inherit the access keys of an old one that are still to be removed.
  return [...removals(snapshot, desired), ...changes];
}

/** Replaces ARNs in trust policies with unique ids. All declared identities must have ids first. */
function bindTrustPolicies(desired: Declared, snapshot: IdentitySnapshot): void {
  const get: IdentitySnapshot['get'] = <Kind extends IdentityKind>(kind: Kind, name: string) =>
    (desired.get(idOfAddress({ kind, name }))?.record ?? null) as IdentityRecords[Kind] | null;
  for (const [name, { record, ...change }] of desired) {
    if (record === null || !('roleId' in record)) continue;
    const { assumeRolePolicy: declared } = record;
    const before = snapshot.get('role', change.name);
    const bound =
      before?.declaredTrustPolicy === declared
        ? boundNames(declared, before.assumeRolePolicy)
        : null;
    // While a trust policy's text is unchanged, keep the ids that its ARNs first resolved to. So,
    // as on AWS, a user that is deleted and recreated through the IAM API cannot assume the role.
    const idOf = (arn: string): string | null =>
      principalIdOf(arn, { get }) ?? bound?.get(arn) ?? principalIdOf(arn, snapshot);
    const assumeRolePolicy = bindPrincipals(declared, { idOf });
    const role = { ...record, assumeRolePolicy, declaredTrustPolicy: declared };
    desired.set(name, { ...change, record: role });
  }
}

/** Maps principal names to ids. `bound` is the policy `declared` with names replaced by ids. */
function boundNames(declared: string, bound: string): ReadonlyMap<string, string> {
  const ids = principalNames(bound);
  const pairs = principalNames(declared).map((name, index) => [name, ids[index] ?? name] as const);
  return new Map(pairs.filter(([name, id]) => name !== id));
}

const DECLARED_KINDS = ['account', 'user', 'group', 'role', 'policy', 'access-key'] as const;

function removals(snapshot: IdentitySnapshot, desired: Declared): IdentityChange[] {
  const isInFile = (record: OwnedRecord): boolean => desired.has(idOfAddress(addressOf(record)));
  const isGone = (kind: 'user' | 'group' | 'role', accountId: string, name: string): boolean => {
    const record = snapshot.get(kind, identityName(accountId, name));
    return record === null || (record.isDeclared && !isInFile(record));
  };
  const changes: IdentityChange[] = [];
  // Before removing a user, group or role that left the identities file, remove the keys and
  // memberships that the IAM API gave it, or a new identity with its name would inherit them.
  for (const key of snapshot.list('access-key', '')) {
    if (key.userName === null || key.isDeclared) continue;
    const { accountId, userName, webIdentity } = key;
    if (isGone(webIdentity ? 'role' : 'user', accountId, webIdentity?.roleName ?? userName))
      changes.push({ ...addressOf(key), record: null });
  }
  for (const user of snapshot.list('user', '')) {
    if (user.isDeclared || isInFile(user)) continue;
    const groups = user.groups.filter((name) => !isGone('group', user.accountId, name));
    if (groups.length < user.groups.length)
      changes.push({ ...addressOf(user), record: { ...user, groups } });
  }
  for (const record of DECLARED_KINDS.flatMap((kind) => snapshot.list(kind, ''))) {
    if (record.isDeclared && !isInFile(record))
      changes.push({ ...addressOf(record), record: null });
  }
  return changes;
}

type Scope = Sources & { readonly accountId: string };

function recordsOf(account: DeclaredAccount, sources: Sources): OwnedRecord[] {
  const { id: accountId, canonicalId, displayName, email } = account;
  const scope = { ...sources, accountId };
  const existing = sources.snapshot.get('account', accountId);
  const publicAccessBlock = existing?.publicAccessBlock ?? null;
  return [
    { ...commonFields(existing, scope), canonicalId, displayName, email, publicAccessBlock },
    ...account.keys.map((key) => keyRecord(key, null, scope)),
    ...account.users.flatMap((user) => [
      userRecord(user, scope),
      ...user.keys.map((key) => keyRecord(key, user.name, scope)),
    ]),
    ...account.groups.map((group) => groupRecord(group, scope)),
    ...account.roles.map((role) => roleRecord(role, scope)),
    ...account.managedPolicies.map((policy) => policyRecord(policy, scope)),
  ];
}

function commonFields(existing: OwnedRecord | null, { accountId, nowMs }: Scope) {
  return { accountId, createdMs: existing?.createdMs ?? nowMs, isDeclared: true };
}

function holderFields({ path, policies, attachedPolicies }: DeclaredAccount['groups'][number]) {
  return { path, inlinePolicies: policies, attachedPolicyArns: attachedPolicies };
}

function keyRecord(
  { accessKey: accessKeyId, secretKey }: DeclaredAccount['keys'][number],
  userName: string | null,
  scope: Scope,
): OwnedRecord {
  const { snapshot, accountId } = scope;
  return {
    ...commonFields(snapshot.get('access-key', accessKeyId), scope),
    accessKeyId,
    sealedSecretKey: encryptedSecret({ accessKeyId, accountId, userName }, secretKey, scope),
    userName,
    isActive: true,
  };
}

/** Encrypts a secret key, or reuses its stored ciphertext: a new one would look like a change. */
export function encryptedSecret(
  holder: Parameters<typeof accessKeyPurpose>[0],
  secretKey: string,
  { snapshot, rootKey }: Sources,
): string {
  const stored = snapshot.get('access-key', holder.accessKeyId)?.sealedSecretKey;
  const purpose = accessKeyPurpose(holder);
  const isSame = stored !== undefined && tryDecryptText(rootKey, purpose, stored) === secretKey;
  return isSame ? stored : encryptText(rootKey, purpose, secretKey);
}

function userRecord(user: DeclaredAccount['users'][number], scope: Scope): OwnedRecord {
  const existing = scope.snapshot.get('user', identityName(scope.accountId, user.name));
  return {
    ...commonFields(existing, scope),
    ...holderFields(user),
    userName: user.name,
    userId: existing?.userId ?? newId('AIDA', scope.random),
    groups: user.groups,
    permissionsBoundaryArn: user.permissionsBoundary,
    tags: user.tags,
  };
}

function groupRecord(group: DeclaredAccount['groups'][number], scope: Scope): OwnedRecord {
  const existing = scope.snapshot.get('group', identityName(scope.accountId, group.name));
  const groupId = existing?.groupId ?? newId('AGPA', scope.random);
  return {
    ...commonFields(existing, scope),
    ...holderFields(group),
    groupName: group.name,
    groupId,
  };
}

function roleRecord(role: DeclaredAccount['roles'][number], scope: Scope): OwnedRecord {
  const existing = scope.snapshot.get('role', identityName(scope.accountId, role.name));
  return {
    ...commonFields(existing, scope),
    ...holderFields(role),
    roleName: role.name,
    roleId: existing?.roleId ?? newId('AROA', scope.random),
    description: role.description,
    assumeRolePolicy: role.trustPolicy,
    maxSessionSeconds: role.maxSessionSeconds,
    permissionsBoundaryArn: role.permissionsBoundary,
    tags: role.tags,
  };
}

function policyRecord(
  policy: DeclaredAccount['managedPolicies'][number],
  scope: Scope,
): OwnedRecord {
  const { snapshot, accountId, nowMs, random } = scope;
  const { name, path, description, document } = policy;
  const existing = snapshot.get('policy', identityName(accountId, name));
  const version = existing?.versions[0];
  const isSame = existing?.versions.length === 1 && version?.document === document;
  return {
    ...commonFields(existing, scope),
    policyName: name,
    policyId: existing?.policyId ?? newId('ANPA', random),
    path,
    description,
    updatedMs: isSame ? existing.updatedMs : nowMs,
    defaultVersionId: 'v1',
    versions: [{ versionId: 'v1', document, createdMs: isSame ? version.createdMs : nowMs }],
    tags: {},
  };
}
