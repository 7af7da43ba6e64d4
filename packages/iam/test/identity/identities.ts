import { IdentityTable } from '@azimuth/cluster-client';
import type { IdentityChange, IdentityEntry } from '@azimuth/records';

/** Returns the identities after some changes, in order. */
export function identitiesOf(changes: readonly IdentityChange[], revision = 1): IdentityTable {
  const entries = new Map<string, IdentityEntry>();
  for (const { kind, name, record } of changes) {
    if (record === null) entries.delete(`${kind}/${name}`);
    else entries.set(`${kind}/${name}`, { kind, name, record });
  }
  return IdentityTable.of(revision, entries.values());
}
