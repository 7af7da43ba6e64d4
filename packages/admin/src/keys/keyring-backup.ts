import { openSealedText, sealText } from '@azimuth/common';
import type { KeyRecord, Keyring } from '@azimuth/encryption';

interface Backup {
  readonly keys: readonly KeyRecord[];
  readonly aliases: readonly (readonly [name: string, keyId: string])[];
}

/** Returns all keys and aliases, sealed by the root key. It first verifies that they open. */
export function backUpKeyring(keyring: Keyring, rootKey: Buffer): string {
  const backup: Backup = {
    keys: [...keyring.keys.all().values()].map((key) => keyring.resealed(key)),
    aliases: [...keyring.aliases.all()],
  };
  return sealText(rootKey, 'keyring-backup', JSON.stringify(backup));
}

/**
 * Adds the keys and aliases of a backup that the keyring lacks. Returns the ARNs of these keys. A
 * client's key returns disabled, because somebody may have destroyed it on purpose.
 */
export async function restoreKeyring(
  keyring: Keyring,
  rootKey: Buffer,
  text: string,
): Promise<string[]> {
  const { keys, aliases } = JSON.parse(
    openSealedText(rootKey, 'keyring-backup', text.trim()),
  ) as Backup;
  const restored: string[] = [];
  for (const key of keys) {
    const back: KeyRecord = {
      ...keyring.resealed(key),
      state: key.isManaged === true ? 'Enabled' : 'Disabled',
      deletionMs: undefined,
    };
    if ((await keyring.keys.update(key.keyId, (present) => present ?? back)) !== back) continue;
    restored.push(key.arn);
    for (const [name, keyId] of aliases)
      if (keyId === key.keyId) await keyring.aliases.update(name, (present) => present ?? keyId);
  }
  return restored;
}
