import { hash } from 'node:crypto';

import { isDictionary } from '@azimuth/common';
import type { IdentityChange } from '@azimuth/records';

/**
 * Hashes the set of identities imported from `source`: one digest for now, and one after each of
 * `commits`. Secrets are left out, because a root key rotation changes their ciphertext.
 */
export function importedDigests(
  source: string,
  present: readonly IdentityChange[],
  commits: Iterable<readonly IdentityChange[]>,
): string[] {
  const hashes = new Map<string, bigint>();
  let digest = 0n;
  return [present, ...commits].map((changes) => {
    for (const { kind, name, record } of changes) {
      const [id, next] = [`${kind}/${name}`, hashOf(source, record)];
      digest ^= (hashes.get(id) ?? 0n) ^ next;
      hashes.set(id, next);
    }
    return digest.toString(36);
  });
}

function hashOf(source: string, record: IdentityChange['record']): bigint {
  if (record === null || !('imported' in record) || record.imported?.source !== source) return 0n;
  const text = JSON.stringify({ ...record, sealedSecretKey: undefined }, withSortedFields);
  return BigInt(`0x${hash('sha256', text)}`);
}

/** A JSON replacer that sorts fields, so that equal records hash equally in any field order. */
function withSortedFields(_name: string, value: unknown): unknown {
  if (!isDictionary(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}
