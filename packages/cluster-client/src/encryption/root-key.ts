import { createHash } from 'node:crypto';

import { splitRootKey, StoreError } from '@azimuth/common';

import { Documents } from '../view/documents';
import type { DocumentAccess } from '../view/documents';

const RECORD = 'cluster';

/** Which root keys have sealed the secrets in the metadata. The first gateway writes it. */
export interface RootKeyRecord {
  /** Fingerprints. The first key seals. Others are listed until a reseal has ended. */
  readonly needed: readonly string[];
  /** A new value asks every node for a {@link RootKeyReport}. */
  readonly rollCall?: string | undefined;
}

/** The root keys of one node. It reports them at a roll call, and while it lacks one. */
export interface RootKeyReport {
  readonly held: readonly string[];
  readonly rollCall?: string | undefined;
  readonly timeMs: number;
}

/**
 * The root keys in the settings of this process, checked against those that the cluster needs.
 *
 * R1 The cluster decides which key seals, not the order in the settings. So a process with a new
 *    key cannot store what the others cannot open.
 * R2 A process that lacks a needed key seals nothing.
 */
export class RootKey {
  /** By `ROLE/NODE`. */
  readonly reports: Documents<RootKeyReport>;
  readonly #records: Documents<RootKeyRecord>;
  /** By fingerprint, in the order of the settings. */
  readonly #keys: ReadonlyMap<string, Buffer>;

  constructor(access: DocumentAccess, rootKey: Buffer | null | undefined) {
    this.#records = new Documents(access, 'root-key');
    this.reports = new Documents(access, 'root-key-report');
    this.#keys = rootKeysOf(rootKey);
  }

  /** The fingerprints of the keys in the settings. */
  get held(): readonly string[] {
    return [...this.#keys.keys()];
  }

  /** As the view has it; null before the first gateway has run. */
  get record(): RootKeyRecord | null {
    return this.#records.all().get(RECORD) ?? null;
  }

  change(change: (record: RootKeyRecord | null) => RootKeyRecord): Promise<RootKeyRecord> {
    return this.#records.update(RECORD, change);
  }

  /** The fingerprints of the needed keys that are not among `held`. */
  missing(held = this.held): readonly string[] {
    return (this.record?.needed ?? []).filter((fingerprint) => !held.includes(fingerprint));
  }

  /** False while this process lacks a key that the cluster needs. */
  get isComplete(): boolean {
    return this.missing().length === 0;
  }

  /** All keys of the settings, for `openSealedText`. @throws StoreError KMS_UNAVAILABLE */
  opening(): Buffer {
    if (this.#keys.size > 0) return Buffer.concat([...this.#keys.values()]);
    throw new StoreError('KMS_UNAVAILABLE', { reason: 'the setting rootKey is missing' });
  }

  /** The keys that the cluster needs, for `sealText`. @throws StoreError KMS_UNAVAILABLE (R2) */
  sealing(): Buffer {
    const { record } = this;
    return record === null ? this.opening() : selectRootKeys(this.#keys, record.needed);
  }
}

/** Splits the setting `rootKey` into its keys, by fingerprint and in its order. */
export function rootKeysOf(rootKey: Buffer | null | undefined): ReadonlyMap<string, Buffer> {
  const keys = rootKey == null ? [] : splitRootKey(rootKey);
  return new Map(keys.map((key) => [fingerprintOf(key), key]));
}

/** Joins the keys with the `needed` fingerprints. @throws StoreError KMS_UNAVAILABLE without one */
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

/** Names a key in messages and records. It reveals nothing of 32 random bytes. */
export function fingerprintOf(key: Buffer): string {
  return createHash('sha256').update('azimuth root key').update(key).digest('hex').slice(0, 16);
}
