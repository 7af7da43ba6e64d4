import { hash } from 'node:crypto';

import { encryptText, tryDecryptText } from '@azimuth/common';

import { isValidKey } from '../encryption/keyring';
import type { KeyRecord, Keyring } from '../encryption/keyring';

const SIGNATURE_PURPOSE = 'keyring-restore';

interface KeyringCopy {
  readonly keys: readonly KeyRecord[];
  readonly aliases: readonly (readonly [name: string, keyId: string])[];
}

/** Serializes all KMS keys and aliases. Key material stays wrapped by the root key. */
export function encodeKeyring(keyring: Keyring): string {
  const copy: KeyringCopy = {
    keys: [...keyring.keys.all().values()],
    aliases: [...keyring.aliases.all()],
  };
  return JSON.stringify(copy);
}

/** Signs exported KMS keys with the root key, so that a restore can detect tampering. */
export function signKeyring(text: string, rootKey: Buffer): string {
  return encryptText(rootKey, SIGNATURE_PURPOSE, hash('sha256', text));
}

/** True when `signature` is from `signKeyring`, for this text and one of these root keys. */
export function isSignedKeyring(text: string, signature: string, rootKeys: Buffer): boolean {
  return tryDecryptText(rootKeys, SIGNATURE_PURPOSE, signature) === hash('sha256', text);
}

/**
 * Restores the keys and aliases that the keyring lacks, and returns the keys' ARNs. A customer
 * managed key is restored disabled, because somebody may have destroyed it on purpose.
 *
 * @param text the exported keyring. The caller must have verified its integrity: only the key
 *   material is encrypted, so an altered key policy or owner would go unnoticed here.
 * @throws StoreError before any change, when the root keys of `keyring` cannot unwrap a key
 */
export async function restoreKeyring(keyring: Keyring, text: string): Promise<string[]> {
  const { keys, aliases } = JSON.parse(text) as KeyringCopy;
  const restored: string[] = [];
  // Skip malformed keys: release 1.0 let admin API callers store arbitrary JSON as a key.
  const valid = keys.filter((each) => isValidKey(each.keyId, each));
  for (const key of valid.map((each) => keyring.rewrapped(each))) {
    const state = key.isManaged === true ? 'Enabled' : 'Disabled';
    const back: KeyRecord = { ...key, state, deletionMs: undefined };
    // Overwrite a stored key of the same id that has no key material although the backup's has.
    // Keys never lose their material, so it is a forgery.
    const isImpostor = ({ materials }: KeyRecord): boolean =>
      materials.length === 0 && key.materials.length > 0;
    const stored = await keyring.keys.update(key.keyId, (present) =>
      present === null || isImpostor(present) ? back : present,
    );
    if (stored !== back) continue;
    restored.push(key.arn);
    for (const [name, keyId] of aliases)
      if (keyId === key.keyId) await keyring.aliases.update(name, (present) => present ?? keyId);
  }
  return restored;
}
