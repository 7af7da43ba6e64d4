/**
 * A credential's lineage lists the principals from which it derives. Revoking one of them revokes
 * the credential. Pure. See docs/decisions/0046-revocation.md.
 */
import { hash } from 'node:crypto';

import type { AccessKeyRecord, Lineage, RevocationRecord } from '@azimuth/records';

export type Revocations = ReadonlyMap<string, RevocationRecord>;

/**
 * A credential records each principal from which it derives, with that principal's aliases (ARNs
 * and key ids). A long alias list keeps only this many entries from its start and from its end.
 */
const ALIASES_PER_END = 4;

type Claims = Readonly<Record<string, string>>;

/** True if a revocation covers any principal from which a credential derives (its `lineage`). */
export function isRevoked(lineage: Lineage, revocations: Revocations): boolean {
  return lineage.some(({ id, generation, timeMs }) => {
    const later = revocations.get(id)?.revocations.slice(generation) ?? [];
    return later.some(({ sinceMs, isUndone }) => !isUndone && (timeMs ?? Infinity) >= sinceMs);
  });
}

/** The access key ids listed in a principal's revocations, except in those that were undone. */
export function revokedKeyIds(record: RevocationRecord | undefined): string[] {
  return record?.revocations.flatMap(({ keyIds, isUndone }) => (isUndone ? [] : keyIds)) ?? [];
}

/**
 * Returns the entries that record a principal as the creator of a new credential, so that revoking
 * the principal revokes it too. The credential is exempt from the principal's first `generation`
 * revocations: all so far, except a current suspension. Omit `revocations` for a 1.0 session.
 */
export function ownLineage(entityId: string, claims: Claims, revocations?: Revocations): Lineage {
  const subject = subjectOf(claims)?.[1];
  const ids = subject === undefined ? [entityId] : [entityId, webIdentityId(entityId, subject)];
  return ids.map((id) => {
    const record = revocations?.get(id);
    const generation = (record?.revocations.length ?? 0) - (record?.isSuspended === true ? 1 : 0);
    return { id, generation, timeMs: null };
  });
}

/** Records other names (ARNs, access key ids) for the user or role that is first in `own`. */
export function withAliases(own: Lineage, aliases: readonly string[]): Lineage {
  return own.map((entry, at) => (at === 0 ? { ...entry, aliases } : entry));
}

/** The chain of principals from which an access key derives: its creator, theirs, and so on. */
export function lineageOfKey({ lineage, webIdentity }: AccessKeyRecord): Lineage {
  return lineage ?? (webIdentity ? ownLineage(webIdentity.roleId, webIdentity.claims) : []);
}

/**
 * Merges duplicates in a credential's chain of creators, so that key rotation and role chaining do
 * not grow it. Check `isRevoked` first: a merge keeps only a principal's newest entry, so a
 * revocation that covers only an older one would be missed afterwards.
 */
export function compactLineage(lineage: Lineage): Lineage {
  const byId = new Map<string, Lineage[number]>();
  for (const entry of lineage) {
    const { id, generation, timeMs, aliases = [] } = byId.get(entry.id) ?? entry;
    const all = [...new Set([...aliases, ...(entry.aliases ?? [])])];
    byId.set(id, {
      id,
      generation: Math.max(generation, entry.generation),
      timeMs: timeMs === null || entry.timeMs === null ? null : Math.max(timeMs, entry.timeMs),
      aliases: all.filter((_, at) => at < ALIASES_PER_END || at >= all.length - ALIASES_PER_END),
    });
  }
  return [...byId.values()];
}

/** The id of one OpenID Connect subject in a role. */
export function webIdentityId(roleId: string, subject: string): string {
  return `${roleId}:${hash('sha256', subject).slice(0, 32)}`;
}

/** The condition key and the value of the `sub` claim; undefined unless it is a web identity. */
export function subjectOf(claims: Claims = {}): [key: string, subject: string] | undefined {
  return Object.entries(claims).find(([key]) => key.endsWith(':sub'));
}
