import { createHash } from 'node:crypto';

import { splitRootKey, StoreError } from '@azimuth/common';

import { Documents } from '../view/documents';
import type { DocumentAccess } from '../view/documents';

const RECORD = 'cluster';

/** Records which root keys encrypt the secrets in the metadata. The first gateway writes it. */
export interface RootKeyRecord {
  /** Fingerprints of the root keys needed to decrypt all secrets. The first encrypts new ones. */
  readonly needed: readonly string[];
  /** Set this to a new value to make every node report which root keys it holds. */
  readonly rollCall?: string | undefined;
}

/** The fingerprints of the root keys that a node has, as it publishes them in the metadata. */
export interface RootKeyReport {
  readonly held: readonly string[];
  readonly rollCall?: string | undefined;
  readonly timeMs: number;
}

/**
 * The root keys in this process's settings, checked against those that the cluster needs.
 *
 * R1 The cluster decides which key encrypts, not the order in the settings. So a process with a new
 *    key cannot store what the others cannot decrypt.
 * R2 A process that lacks a needed key encrypts nothing.
 */
export class RootKey {
  /** The fingerprints of the root keys that each node has, by `ROLE/NODE`. */
  readonly reports: Documents<RootKeyReport>;
  readonly #records: Documents<RootKeyRecord>;
  /** The configured root keys by fingerprint, in the order of the settings. */
  readonly #keys: ReadonlyMap<string, Buffer>;

  constructor(access: DocumentAccess, rootKey: Buffer | null | undefined) {
    this.#records = new Documents(access, 'root-key');
    this.reports = new Documents(access, 'root-key-report');
    this.#keys = rootKeysOf(rootKey);
  }

  /** The fingerprints of the root keys configured for this process. */
  get held(): readonly string[] {
    return [...this.#keys.keys()];
  }

  /** Which root keys the cluster uses (cached); null until the first gateway records that. */
  get record(): RootKeyRecord | null {
    return this.#records.all().get(RECORD) ?? null;
  }

  change(change: (record: RootKeyRecord | null) => RootKeyRecord): Promise<RootKeyRecord> {
    return this.#records.update(RECORD, change);
  }

  /** Returns the fingerprints of the root keys that the cluster needs and `held` lacks. */
  missing(held = this.held): readonly string[] {
    return (this.record?.needed ?? []).filter((fingerprint) => !held.includes(fingerprint));
  }

  /** False while this process lacks a key that the cluster needs. */
  get isComplete(): boolean {
    return this.missing().length === 0;
  }

  /** All configured root keys, concatenated. @throws StoreError KMS_UNAVAILABLE without any */
  decryptionKeys(): Buffer {
    if (this.#keys.size > 0) return Buffer.concat([...this.#keys.values()]);
    throw new StoreError('KMS_UNAVAILABLE', { reason: 'the setting rootKey is missing' });
  }

  /** The root keys in use, concatenated. @throws StoreError KMS_UNAVAILABLE if we lack one (R2) */
  encryptionKeys(): Buffer {
    const { record } = this;
    return record === null ? this.decryptionKeys() : selectRootKeys(this.#keys, record.needed);
  }
}

/** Splits concatenated root keys into a map by fingerprint, preserving their order. */
export function rootKeysOf(rootKey: Buffer | null | undefined): ReadonlyMap<string, Buffer> {
  const keys = rootKey == null ? [] : splitRootKey(rootKey);
  return new Map(keys.map((key) => [fingerprintOf(key), key]));
}

/** Concatenates the keys with the `needed` fingerprints. @throws StoreError KMS_UNAVAILABLE */
export function selectRootKeys(
  held: ReadonlyMap<string, Buffer>,
  needed: readonly string[],
): Buffer {
  const keys = needed.flatMap((each) => held.get(each) ?? []);
  if (keys.length === needed.length) return Buffer.concat(keys);
  throw new StoreError('KMS_UNAVAILABLE', {
    reason: `the cluster needs the root key ${needed.join()}, but the settings give ${[...held.keys()].join() || 'none'}`,
    hint: 'set AZIMUTH_ROOT_KEY as for the servers; until `azimuth kms reseal` has ended, name both keys: NEW,OLD',
  });
}

/** Returns a truncated hash that identifies a root key without revealing it. */
export function fingerprintOf(key: Buffer): string {
  return createHash('sha256').update('azimuth root key').update(key).digest('hex').slice(0, 16);
}
