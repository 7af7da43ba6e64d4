/** Translates MinIO's identities and policies to IAM ones, without reading this cluster's state. */
import { getOrAdd } from '@azimuth/common';
import type { AccessKeyRecord } from '@azimuth/records';

import type { ImportNote, MinioIdentities, MinioServiceAccount } from './minio-export';
import { translatePolicy } from './translate-policy';

/** The identities that an import should produce, under their MinIO names. */
export interface WantedIdentities {
  readonly policies: ReadonlyMap<string, readonly string[]>;
  /** The policy names of each IAM group. */
  readonly groups: ReadonlyMap<string, readonly string[]>;
  readonly users: ReadonlyMap<string, WantedUser>;
  readonly keys: readonly WantedKey[];
  readonly notes: readonly ImportNote[];
}

export interface WantedUser {
  readonly policies: readonly string[];
  readonly groups: readonly string[];
  /** `root`: the imported MinIO root user, with full S3 access. `blocked`: has no access. */
  readonly state: 'normal' | 'root' | 'blocked';
}

export interface WantedKey extends Pick<AccessKeyRecord, 'accessKeyId' | 'isActive' | 'limits'> {
  readonly kind: 'user' | 'service account';
  readonly secretKey: string;
  readonly user: string;
}

/** Maximum IAM groups per user, and policies per user or group: half of what a record holds. */
const ATTACHED_MAX = 500;
const UNREADABLE = 'has fields that are unknown or malformed';

type Report = (subject: string, problem: string) => void;

/** Translates a MinIO IAM export. `sourceAccessKey` fetched it, and may identify the root. */
export function translateIdentities(
  identities: MinioIdentities,
  sourceAccessKey: string | undefined,
): WantedIdentities {
  const notes = [...identities.notes];
  const report: Report = (subject, problem) => void notes.push({ subject, problem });
  const policies = new Map<string, readonly string[]>();
  for (const [name, document] of identities.policies) {
    const { documents, problems } = translatePolicy(document, 'user');
    policies.set(name, documents);
    // Report only attached policies, as MinIO always exports built-in ones such as `consoleAdmin`.
    if (problems.length > 0 && isAttached(name, identities))
      for (const problem of problems) report(`policy ${name}`, problem);
  }
  const attached: Attached = (subject, names = []) => {
    const found = [...new Set(names)].filter((name) => {
      if (!policies.has(name)) report(subject, `its policy ${name} does not exist in MinIO`);
      return policies.has(name);
    });
    const count = found.flatMap((name) => policies.get(name) ?? []).length;
    return names === null || count > ATTACHED_MAX ? null : found.sort();
  };
  const { groups, users } = holdersOf(identities, attached, report);
  const keys: WantedKey[] = [];
  for (const [name, user] of identities.users) {
    if (user === null) continue;
    const [{ secretKey }, isActive] = [user, user.status === 'enabled'];
    keys.push({ kind: 'user', accessKeyId: name, secretKey, user: name, isActive });
  }
  const root = rootOf(identities, sourceAccessKey);
  for (const [name, account] of identities.serviceAccounts) {
    const subject = `service account ${name}`;
    if (account === null || identities.users.has(name)) {
      report(subject, `not imported: it belongs to a user of LDAP or OpenID, or ${UNREADABLE}`);
    } else if (account.parent === root || identities.users.has(account.parent)) {
      if (account.parent === root) users.set(root, { policies: [], groups: [], state: 'root' });
      const isEnabled = identities.users.get(account.parent)?.status !== 'disabled';
      keys.push(serviceKey(name, account, isEnabled, report));
    } else {
      const hint = "if that is MinIO's root, import with its credentials";
      report(subject, `not imported: its parent ${account.parent} is not a user; ${hint}`);
    }
  }
  return { policies, groups, users, keys, notes };
}

function isAttached(policy: string, { userPolicies, groupPolicies }: MinioIdentities): boolean {
  return [...userPolicies.values(), ...groupPolicies.values()].some((names) =>
    names?.includes(policy),
  );
}

/** Filters policy `names` to those that exist. Null for null input, or above `ATTACHED_MAX`. */
type Attached = (subject: string, names?: readonly string[] | null) => readonly string[] | null;

function readGroups(identities: MinioIdentities, attached: Attached) {
  const groups = new Map<string, readonly string[]>();
  const groupsOf = new Map<string, string[]>();
  /** The disabled or untranslatable IAM groups, with the reason. Their members get no access. */
  const blocks = new Map<string, string>();
  for (const [name, { members, status }] of identities.groups) {
    const policies = attached(`group ${name}`, identities.groupPolicies.get(name));
    // MinIO denies a disabled group's members everything, even what their user policies allow.
    if (status === 'disabled') blocks.set(name, `its group ${name} is disabled in MinIO`);
    else if (status === 'unknown' || policies === null)
      blocks.set(name, `its group ${name} has too many policies, or ${UNREADABLE}`);
    groups.set(name, blocks.has(name) ? [] : (policies ?? []));
    for (const member of new Set(members)) getOrAdd(groupsOf, member, () => []).push(name);
  }
  return { groups, groupsOf, blocks };
}

function holdersOf(identities: MinioIdentities, attached: Attached, report: Report) {
  const { groups, groupsOf, blocks } = readGroups(identities, attached);
  const users = new Map<string, WantedUser>();
  for (const [name, user] of identities.users) {
    const policies = attached(`user ${name}`, identities.userPolicies.get(name));
    const ofUser = groupsOf.get(name) ?? [];
    let [block] = ofUser.flatMap((group) => blocks.get(group) ?? []);
    if (user === null || policies === null || ofUser.length > ATTACHED_MAX)
      block = `it has too many policies or groups, or ${UNREADABLE}`;
    // In MinIO, such a name would be a wildcard wherever a policy has `${aws:username}`.
    if (/[*?]/.test(name)) block = 'its name has a wildcard';
    if (block !== undefined) report(`user ${name}`, `may do nothing: ${block}`);
    const state = block !== undefined || user?.status !== 'enabled' ? 'blocked' : 'normal';
    users.set(name, { policies: policies ?? [], groups: ofUser.slice(0, ATTACHED_MAX), state });
  }
  return { groups, users };
}

/**
 * Infers the name of MinIO's root user, which the IAM export omits. It is the owner of `key`, the
 * access key that fetched the export, unless that owner is an ordinary user. Do not infer it from
 * other service accounts: their unlisted parent may be a former root user that has no rights.
 */
function rootOf({ users, serviceAccounts }: MinioIdentities, key: string | undefined) {
  const name = serviceAccounts.has(key ?? '') ? serviceAccounts.get(key ?? '')?.parent : key;
  return name === undefined || users.has(name) ? undefined : name;
}

function serviceKey(
  accessKeyId: string,
  { parent, secretKey, isEnabled, sessionPolicy, expiresMs }: MinioServiceAccount,
  isParentEnabled: boolean,
  report: Report,
): WantedKey {
  const { documents = [], problems = [] } =
    sessionPolicy === null ? {} : translatePolicy(sessionPolicy, 'session');
  for (const problem of problems) report(`policy of service account ${accessKeyId}`, problem);
  const isActive = isEnabled && isParentEnabled;
  const key = { kind: 'service account', accessKeyId, secretKey, user: parent, isActive } as const;
  if (sessionPolicy === null && expiresMs === null) return key;
  return { ...key, limits: { policies: [...documents], expiresMs } };
}
