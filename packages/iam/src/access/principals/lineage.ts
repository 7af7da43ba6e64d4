/**
 * A credential's lineage lists the principals from which it derives. Revoking one of them revokes
 * the credential. Pure. See docs/decisions/0046-revocation.md.
 */
import { hash } from 'node:crypto';

import type { AccessKeyRecord, Lineage, RevocationRecord } from '@azimuth/records';

export type Revocations = ReadonlyMap<string, RevocationRecord>;

/** A lineage keeps this many of the oldest and of the newest ARNs and key ids of each creator. */
const ALIASES_PER_END = 4;

type Claims = Readonly<Record<string, string>>;

/** True if a revocation covers any principal from which a credential derives (its `lineage`). */
export function isRevoked(lineage: Lineage, revocations: Revocations): boolean {
  return lineage.some(({ id, generation, timeMs }) => {
    const later = revocations.get(id)?.revocations.slice(generation) ?? [];
    return later.some(({ sinceMs, isUndone }) => !isUndone && (timeMs ?? Infinity) >= sinceMs);
  });
}

/** The ids of a principal's own access keys that are currently revoked. */
export function revokedKeyIds(record: RevocationRecord | undefined): string[] {
  return record?.revocations.flatMap(({ keyIds, isUndone }) => (isUndone ? [] : keyIds)) ?? [];
}

/**
 * Returns the lineage entries that name a principal as the creator of a new credential. Its first
 * `generation` revocations do not affect the credential; a suspension still in force does. Omit
 * `revocations` for a session from release 1.0.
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

/** Sets the aliases (ARNs and key ids) of the first principal in `own`: the user or role. */
export function withAliases(own: Lineage, aliases: readonly string[]): Lineage {
  return own.map((entry, at) => (at === 0 ? { ...entry, aliases } : entry));
}

/** The principals that created a stored key, as far as they are known. */
export function lineageOfKey({ lineage, webIdentity }: AccessKeyRecord): Lineage {
  return lineage ?? (webIdentity ? ownLineage(webIdentity.roleId, webIdentity.claims) : []);
}

/**
 * Merges a credential's list of creators into one entry per principal, so that key rotation and
 * role chaining do not grow it. Check `isRevoked` first: merging can hide a revoked entry.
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
