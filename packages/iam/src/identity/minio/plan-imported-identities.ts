/**
 * Plans the import of IAM identities from a MinIO deployment.
 *
 * I1 Only records that were imported from the same deployment are changed or removed.
 * I2 Keys, memberships, policies, boundaries and tags that were added in Azimuth are kept.
 * I3 The changes are ordered so that stopping midway leaves no reference to a missing record, whose
 *    Deny statements would then not apply.
 */
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';

import { identityName } from '@azimuth/records';
import type {
  AccessKeyRecord,
  GroupRecord,
  IdentityChange,
  IdentityRecords,
  PolicyRecord,
  UserRecord,
} from '@azimuth/records';

import { policyArn } from '../../access/principals/arn';
import { newId } from '../iam/iam-action';
import { GROUP_NAME, POLICY_NAME, USER_NAME } from '../iam/iam-limits';
import { addressOf } from '../iam/identity-address';
import { encryptedSecret } from '../iam/plan-declared-identities';
import type { Sources } from '../iam/plan-declared-identities';
import type { ImportNote } from './minio-export';
import { NAME_TAG } from './minio-patterns';
import type { WantedIdentities, WantedKey, WantedUser } from './translate-identities';
import { DENY_ALL_POLICY, translatePolicy } from './translate-policy';

interface Scope extends Sources {
  readonly accountId: string;
  readonly source: string;
  readonly rootAccessKeyId: string | undefined;
}

/** How many MinIO identities this cluster has after an import, and what was not imported. */
export interface IdentityImport {
  users: number;
  groups: number;
  serviceAccounts: number;
  policies: number;
  /** Number of previously imported keys removed because the source no longer has them. */
  removedKeys: number;
  notes: ImportNote[];
}

type Kind = 'user' | 'group' | 'policy';
type Imported = UserRecord | GroupRecord | PolicyRecord | AccessKeyRecord;

const NAME_RULES = { user: USER_NAME, group: GROUP_NAME, policy: POLICY_NAME };
/** Inline policy added on import: "deny all" for a blocked user, "allow all S3" for root. */
const STATE_POLICY = 'minio-import';

/** Returns the changes that make the imported identities match their source; none when they do. */
export function planImportedIdentities(
  wanted: WantedIdentities,
  scope: Scope,
): { readonly changes: readonly IdentityChange[]; readonly result: IdentityImport } {
  const plan = new Plan(scope);
  const arns = new Map<string, readonly string[]>();
  for (const [name, documents] of wanted.policies) {
    // A policy too large for IAM was split into several documents, named `name`, `name,2` and so
    // on. These names cannot collide, as MinIO policy names have no comma.
    const parts = documents.map((text, at) => plan.policy(at ? `${name},${at + 1}` : name, text));
    arns.set(name, parts.map(policyArn));
  }
  const arnsOf = (names: readonly string[]) => names.flatMap((name) => arns.get(name) ?? []);
  const groups = new Map<string, string>();
  for (const [name, policies] of wanted.groups)
    groups.set(name, plan.group(name, arnsOf(policies)).groupName);
  const users = new Map<string, string>();
  for (const [name, user] of wanted.users) {
    const groupNames = user.groups.flatMap((group) => groups.get(group) ?? []);
    const here = { ...user, policies: arnsOf(user.policies), groups: groupNames };
    users.set(name, plan.user(name, here).userName);
  }
  const keys = wanted.keys.filter((key) => plan.key(key, users.get(key.user) ?? key.user));
  const changes = plan.changes();
  const count = (kind: WantedKey['kind']) => keys.filter((key) => key.kind === kind).length;
  return {
    changes,
    result: {
      users: count('user'),
      groups: groups.size,
      serviceAccounts: count('service account'),
      policies: arns.size,
      removedKeys: changes.filter(({ kind, record }) => kind === 'access-key' && !record).length,
      notes: [...wanted.notes, ...plan.notes],
    },
  };
}

/** The IAM records that should exist, ordered so that each follows those it refers to (I3). */
class Plan {
  readonly notes: ImportNote[] = [];
  readonly #scope: Scope;
  readonly #records = new Map<string, Imported>();
  /** The IAM records that earlier imports created, by their names in MinIO. */
  readonly #earlier: { readonly [Each in Kind]: ReadonlyMap<string, IdentityRecords[Each]> };
  readonly #earlierArns: ReadonlySet<string>;

  constructor(scope: Scope) {
    this.#scope = scope;
    const earlier = <Each extends Kind>(kind: Each) =>
      new Map(
        this.#list(kind)
          .filter((record) => this.#isOurs(record))
          .map((record) => [record.imported?.name ?? '', record]),
      );
    this.#earlier = { user: earlier('user'), group: earlier('group'), policy: earlier('policy') };
    this.#earlierArns = new Set([...this.#earlier.policy.values()].map(policyArn));
  }

  policy(name: string, document: string): PolicyRecord {
    const { nowMs, random } = this.#scope;
    const earlier = this.#earlier.policy.get(name);
    const current = earlier?.versions.find((each) => each.versionId === earlier.defaultVersionId);
    const record = earlier ?? {
      ...this.#common(name),
      policyName: this.#freeName('policy', name),
      policyId: newId('ANPA', random),
      path: '/',
      description: '',
      tags: {},
    };
    this.#noteName('policy', name, record.policyName);
    if (earlier !== undefined && current?.document === document) return this.#put(earlier);
    const versions = [{ versionId: 'v1', document, createdMs: nowMs }];
    return this.#put({ ...record, updatedMs: nowMs, defaultVersionId: 'v1', versions });
  }

  group(name: string, arns: readonly string[]): GroupRecord {
    const group = this.#earlier.group.get(name) ?? {
      ...this.#newHolder(name),
      groupName: this.#freeName('group', name),
      groupId: newId('AGPA', this.#scope.random),
    };
    this.#noteName('group', name, group.groupName);
    return this.#put({ ...group, attachedPolicyArns: this.#attached(group, arns) });
  }

  /** Plans an imported user. `wanted` must hold this cluster's policy ARNs and group names. */
  user(name: string, wanted: WantedUser): UserRecord {
    const { snapshot, accountId, random } = this.#scope;
    const user: UserRecord = this.#earlier.user.get(name) ?? {
      ...this.#newHolder(name),
      userName: this.#freeName('user', name),
      userId: newId('AIDA', random),
      groups: [],
      permissionsBoundaryArn: null,
      tags: {},
    };
    this.#noteName('user', name, user.userName);
    const ownGroups = user.groups.filter(
      (group) => !this.#isOurs(snapshot.get('group', identityName(accountId, group))),
    );
    const inline = Object.entries(user.inlinePolicies).filter(([key]) => key !== STATE_POLICY);
    if (wanted.state !== 'normal')
      inline.push([STATE_POLICY, wanted.state === 'root' ? allOfS3() : DENY_ALL_POLICY]);
    return this.#put({
      ...user,
      groups: [...wanted.groups, ...ownGroups],
      attachedPolicyArns: this.#attached(user, wanted.policies),
      inlinePolicies: Object.fromEntries(inline),
      tags: { ...user.tags, [NAME_TAG]: name },
    });
  }

  /** Adds an access key to the import plan. False if a local identity already uses its id (I1). */
  key({ kind, accessKeyId, secretKey, isActive, limits }: WantedKey, userName: string): boolean {
    const { snapshot, accountId, rootAccessKeyId } = this.#scope;
    const earlier = snapshot.get('access-key', accessKeyId);
    if (accessKeyId === rootAccessKeyId || (earlier !== null && !this.#isOurs(earlier))) {
      const problem = 'its access key is not imported, because that key is in use here';
      this.notes.push({ subject: `${kind} ${accessKeyId}`, problem });
      return false;
    }
    const holder = { accessKeyId, accountId, userName };
    this.#put({
      ...this.#common(accessKeyId),
      ...holder,
      ...(earlier && { createdMs: earlier.createdMs }),
      sealedSecretKey: encryptedSecret(holder, secretKey, this.#scope),
      isActive,
      ...(limits && { limits }),
    });
    return true;
  }

  /** Finishes the plan, and returns its changes in commit order. */
  changes(): IdentityChange[] {
    const { snapshot, accountId } = this.#scope;
    const keys = snapshot.list('access-key', '').filter((key) => key.accountId === accountId);
    const goneKeys = keys.filter((key) => this.#isGone(key));
    const gone = this.#goneHolders(keys.filter((key) => !this.#isOurs(key)));
    const puts = [...this.#records.values()]
      .map((record) => ({ ...addressOf(record), record }))
      .filter(({ kind, name, record }) => !isDeepStrictEqual(snapshot.get(kind, name), record));
    const removal = (record: Imported): IdentityChange => ({ ...addressOf(record), record: null });
    return [...goneKeys.map(removal), ...puts, ...gone.map(removal)];
  }

  /** Returns the imported users, groups and policies that are gone from MinIO and unused (I2). */
  #goneHolders(otherKeys: readonly AccessKeyRecord[]): Imported[] {
    const gone: Imported[] = [];
    const sweep = <Each extends Kind>(
      kind: Each,
      isUsed: (record: IdentityRecords[Each]) => boolean,
    ): IdentityRecords[Each][] =>
      this.#list(kind).filter((record) => {
        if (!this.#isGone(record)) return true;
        const subject = `${kind} ${record.imported?.name}`;
        if (!isUsed(record)) gone.push(record);
        else this.notes.push({ subject, problem: 'it is gone from MinIO, but still in use here' });
        return isUsed(record);
      });
    const planned = <Record extends Imported>(record: Record): Record =>
      (this.#records.get(idOf(record)) as Record | undefined) ?? record;
    const keyHolders = new Set(otherKeys.map(({ userName }) => userName?.toLowerCase()));
    const users = sweep('user', ({ userName }) => keyHolders.has(userName.toLowerCase())).map(
      (user) =>
        this.#isGone(user)
          ? this.user(user.imported?.name ?? '', { policies: [], groups: [], state: 'blocked' })
          : planned(user),
    );
    const joined = new Set(users.flatMap(({ groups }) => groups.map((name) => name.toLowerCase())));
    const groups = sweep('group', ({ groupName }) => joined.has(groupName.toLowerCase()));
    const bounded = [...users, ...this.#list('role')];
    const arns = new Set([
      ...[...bounded, ...groups.map(planned)].flatMap((holder) => holder.attachedPolicyArns),
      ...bounded.map((holder) => holder.permissionsBoundaryArn),
    ]);
    sweep('policy', (policy) => arns.has(policyArn(policy)));
    return gone;
  }

  #put<Record extends Imported>(record: Record): Record {
    this.#records.set(idOf(record), record);
    return record;
  }

  #list<Each extends Kind | 'role'>(kind: Each): readonly IdentityRecords[Each][] {
    return this.#scope.snapshot.list(kind, identityName(this.#scope.accountId, ''));
  }

  #isOurs(record: Imported | null): boolean {
    const { accountId, source } = this.#scope;
    return record?.accountId === accountId && record.imported?.source === source;
  }

  #isGone(record: Imported): boolean {
    return this.#isOurs(record) && !this.#records.has(idOf(record));
  }

  #common(name: string) {
    const { accountId, nowMs, source } = this.#scope;
    return { accountId, createdMs: nowMs, isDeclared: false, imported: { source, name } };
  }

  #newHolder(name: string) {
    return { ...this.#common(name), path: '/', inlinePolicies: {}, attachedPolicyArns: [] };
  }

  #attached(holder: UserRecord | GroupRecord, arns: readonly string[]): string[] {
    return [...arns, ...holder.attachedPolicyArns.filter((arn) => !this.#earlierArns.has(arn))];
  }

  /** Returns the name itself, or a similar one when IAM refuses it or somebody has it. */
  #freeName(kind: Kind, name: string): string {
    const { snapshot, accountId } = this.#scope;
    const { lengthMax, pattern } = NAME_RULES[kind];
    const stem = name.replaceAll(/[^\w+=,.@-]/g, '_').slice(0, lengthMax - 9);
    for (let attempt = 0, free = name; ; attempt += 1) {
      const stored = identityName(accountId, free);
      const isTaken = snapshot.get(kind, stored) !== null || this.#records.has(`${kind} ${stored}`);
      if (!isTaken && free.length <= lengthMax && pattern?.test(free) === true) return free;
      free = `${stem}-${hash('sha256', `${attempt} ${name}`).slice(0, 8)}`;
    }
  }

  #noteName(kind: Kind, name: string, ours: string): void {
    if (ours === name) return;
    const problem = `it is called ${ours} here, because its name is taken or not allowed`;
    this.notes.push({ subject: `${kind} ${name}`, problem });
  }
}

function idOf(record: Imported): string {
  const { kind, name } = addressOf(record);
  return `${kind} ${name}`;
}

function allOfS3(): string {
  const Statement = [{ Effect: 'Allow', Action: 's3:*', Resource: '*' }];
  return translatePolicy({ Statement }, 'user').documents[0] ?? DENY_ALL_POLICY;
}
