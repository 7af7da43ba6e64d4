/** Handles invalid KMS key records, which release 1.0 accepted (docs/operations/encryption.md). */
import { isValidKey, Keyring, lockEndOfKey } from '@azimuth/cluster-client';
import type { KeyRecord } from '@azimuth/cluster-client';
import { counted, getOrAdd, invalidArgument } from '@azimuth/common';

import type { Call } from '../operation';
import { keyImpact } from './key-impact';

/** Cache of the parsed KMS keys, so that each status call parses only the changed ones. */
const cachedKeys = new WeakMap<object, Keyring['keys']>();

/** The fault that `status` reports while the keyring has invalid records, as `reason; advice`. */
export function keyringFaults(call: Call): readonly string[] {
  const keys = getOrAdd(cachedKeys, call.view, () => new Keyring(call).keys);
  const { length } = invalidKeys(keys);
  if (length === 0) return [];
  return [
    `the keyring has ${counted(length, 'invalid record')}; run \`azimuth kms prune\` on a server`,
  ];
}

/**
 * Removes the KMS key records `ids`, or by default all invalid ones without key material. `ids` may
 * also name any record that points to an external key server, because validation cannot tell
 * whether such a record is forged. The result's `kept` lists the invalid records that remain.
 *
 * @throws StoreError INVALID_ARGUMENT, before any change, for a key that is genuine or in use
 */
export async function pruneKeyring(call: Call, { ids }: { readonly ids: readonly string[] }) {
  const { keys } = new Keyring(call);
  const invalid = invalidKeys(keys);
  for (const id of ids) await requireRemovable(call, id, await keys.read(id));
  const chosen = new Set(
    ids.length > 0 ? ids : invalid.flatMap(([id, key]) => (canEncrypt(key) ? [] : id)),
  );
  for (const id of chosen) await keys.update(id, () => null);
  return { removed: chosen.size, kept: invalid.flatMap(([id]) => (chosen.has(id) ? [] : id)) };
}

function invalidKeys(keys: Keyring['keys']): (readonly [id: string, key: KeyRecord])[] {
  return [...keys.all()].filter(([id, key]) => !isValidKey(id, key));
}

function canEncrypt({ materials, externalKey }: KeyRecord): boolean {
  return materials.length > 0 || externalKey !== undefined;
}

async function requireRemovable(call: Call, keyId: string, key: KeyRecord | null): Promise<void> {
  if (key === null) throw invalidArgument(`there is no key ${keyId}`);
  if (isValidKey(keyId, key) && key.externalKey === undefined)
    throw invalidArgument(`${keyId} is a valid key`, 'use `aws kms schedule-key-deletion`');
  if (!canEncrypt(key)) return;
  // Ignore an ARN that names another key, or that key's objects would block removing this one.
  const arn = typeof key.arn === 'string' && key.arn.endsWith(`:key/${keyId}`) ? key.arn : keyId;
  const isLocked = (await lockEndOfKey(call, arn)) > call.clock.wallMs();
  if (isLocked || (await keyImpact(call, { ...key, keyId, arn })).length > 0)
    throw invalidArgument(`stored versions may need the key ${keyId}`);
}
