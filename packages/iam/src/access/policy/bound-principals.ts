import type { IdentitySnapshot } from '@azimuth/cluster-client';
import { getOrAdd } from '@azimuth/common';
import { identityName } from '@azimuth/records';
import type { RoleRecord, UserRecord } from '@azimuth/records';

import { parseIamArn, roleArn, sessionArn, userArn } from '../principals/arn';
import { replaceStrings } from './json-text';
import type { PolicyDocument } from './policy-document';
import type { PolicyPrincipal } from './policy-principal';

/**
 * A policy is stored with the unique ids of the users and roles that it names, and shown with their
 * ARNs. So it still applies to a user who is renamed, and to nobody once the user is deleted, even
 * if another user gets the same name. The deleted user is then shown by the id.
 *
 * Exception: a trust policy from the identities file may name an ARN that does not exist yet. That
 * ARN is stored as is, and matches by name until the file is next applied.
 *
 * @see https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_policies_elements_principal.html
 */
export interface PrincipalIds {
  /** Returns `AIDA…`, `AROA…`, or `AROA…:name` for a session. Null when no identity has the ARN. */
  idOf(arn: string): string | null;
  arnOf(id: string): string | null;
}

/** Matches a session ARN, such as `arn:aws:sts::123456789012:assumed-role/reader/session`. */
const SESSION_ARN = /^arn:aws:sts::(\d{12}):assumed-role\/([^/]+)\/([^/]+)$/;

const known = new WeakMap<IdentitySnapshot, PrincipalIds>();

/** Returns the cached mapping between ARNs and unique ids for all users and roles. */
export function principalIds(snapshot: IdentitySnapshot): PrincipalIds {
  return getOrAdd(known, snapshot, () => indexOf(snapshot));
}

function indexOf(snapshot: IdentitySnapshot): PrincipalIds {
  let holders: ReadonlyMap<string, UserRecord | RoleRecord> | null = null;
  const holderOf = (id: string): UserRecord | RoleRecord | null => {
    holders ??= new Map<string, UserRecord | RoleRecord>([
      ...snapshot.list('user', '').map((user) => [user.userId, user] as const),
      ...snapshot.list('role', '').map((role) => [role.roleId, role] as const),
    ]);
    return holders.get(id) ?? null;
  };
  return {
    idOf: (arn) => principalIdOf(arn, snapshot),
    arnOf(id) {
      const [entityId = '', sessionName] = id.split(':');
      const holder = holderOf(entityId);
      if (holder === null) return null;
      if ('userId' in holder) return sessionName === undefined ? userArn(holder) : null;
      return sessionName === undefined ? roleArn(holder) : sessionArn(holder, sessionName);
    },
  };
}

/** Returns the unique id of the user, role or session with this ARN, or null. */
export function principalIdOf(
  arn: string,
  identities: Pick<IdentitySnapshot, 'get'>,
): string | null {
  const [, accountId = '', roleName = '', sessionName] = SESSION_ARN.exec(arn) ?? [];
  if (sessionName !== undefined) {
    const role = identities.get('role', identityName(accountId, roleName));
    return role?.roleName === roleName ? `${role.roleId}:${sessionName}` : null;
  }
  const parsed = parseIamArn(arn);
  if (parsed === null) return null;
  const name = identityName(parsed.accountId, parsed.name);
  const user = parsed.type === 'user' ? identities.get('user', name) : null;
  if (user !== null) return userArn(user) === arn ? user.userId : null;
  const role = parsed.type === 'role' ? identities.get('role', name) : null;
  return role !== null && roleArn(role) === arn ? role.roleId : null;
}

/** False for a user or role that does not exist; true for every other principal. */
export function isKnownIdentity(principal: PolicyPrincipal, ids: PrincipalIds): boolean {
  if (principal.kind === 'arn') return ids.idOf(principal.arn) !== null;
  return principal.kind !== 'id' || ids.arnOf(principal.id) !== null;
}

/** True when every user and role exists that the policy names. */
export function hasKnownIdentities({ statements }: PolicyDocument, ids: PrincipalIds): boolean {
  const principals = statements.flatMap(({ principal }) => principal?.principals ?? []);
  return principals.every((each) => isKnownIdentity(each, ids));
}

/**
 * Replaces the principal ARNs in a valid policy with unique ids, which is how it is stored. An
 * unknown ARN is left unchanged, and the caller must reject such a policy.
 */
export function bindPrincipals(text: string, ids: Pick<PrincipalIds, 'idOf'>): string {
  return replacePrincipals(text, (arn) => ids.idOf(arn));
}

/** Converts a policy's principal ids back to ARNs. A deleted principal is shown by its id. */
export function showPrincipals(text: string, ids: Pick<PrincipalIds, 'arnOf'>): string {
  return replacePrincipals(text, (id) => ids.arnOf(id));
}

/** Returns all principals that a policy names under `AWS`, in the order of the text. */
export function principalNames(text: string): readonly string[] {
  const names: string[] = [];
  replacePrincipals(text, (name) => {
    names.push(name);
    return null;
  });
  return names;
}

const PRINCIPALS: ReadonlySet<string> = new Set([
  'Statement/Principal/AWS',
  'Statement/NotPrincipal/AWS',
]);

function replacePrincipals(text: string, nameOf: (name: string) => string | null): string {
  return replaceStrings(text, (value, path) =>
    PRINCIPALS.has(path.join('/')) ? (nameOf(value) ?? value) : value,
  );
}
