import type { KeyRecord, Keyring } from '@azimuth/encryption';

interface KeyringCopy {
  readonly keys: readonly KeyRecord[];
  readonly aliases: readonly (readonly [name: string, keyId: string])[];
}

/** Returns all keys and aliases. The material of the keys stays sealed by the root key. */
export function encodeKeyring(keyring: Keyring): string {
  const copy: KeyringCopy = {
    keys: [...keyring.keys.all().values()],
    aliases: [...keyring.aliases.all()],
  };
  return JSON.stringify(copy);
}

/**
 * Adds the keys and aliases of a backup that the keyring lacks. Returns the ARNs of these keys. A
 * client's key returns disabled, because somebody may have destroyed it on purpose.
 *
 * @throws StoreError before any change, when the root keys of `keyring` do not open a key
 */
export async function restoreKeyring(keyring: Keyring, text: string): Promise<string[]> {
  const { keys, aliases } = JSON.parse(text) as KeyringCopy;
  const restored: string[] = [];
  for (const key of keys.map((each) => keyring.resealed(each))) {
    const state = key.isManaged === true ? 'Enabled' : 'Disabled';
    const back: KeyRecord = { ...key, state, deletionMs: undefined };
    if ((await keyring.keys.update(key.keyId, (present) => present ?? back)) !== back) continue;
    restored.push(key.arn);
    for (const [name, keyId] of aliases)
      if (keyId === key.keyId) await keyring.aliases.update(name, (present) => present ?? keyId);
  }
  return restored;
}
