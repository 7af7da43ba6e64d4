import { groupBy } from '@azimuth/common';
import type { ListedVersion } from '@azimuth/s3-protocol';

import type { Period } from './key-history';
import { KeyModel } from './key-model';
import type { Encryption, KeyRole } from './key-model';
import type { Observation } from './key-specification';
import type { RegionModel } from './model';

/** The simulation's test buckets. `limited` has a quota; `mirrored` has two-way replication. */
export type BucketName = 'plain' | 'versioned' | 'locked' | 'limited' | 'mirrored';

/** All pages of one listing. */
export interface Listing extends Period {
  readonly prefix: string;
  readonly hasVersions: boolean;
  /** The object keys at which a page ended, so their versions may be split across two pages. */
  readonly splitKeys: readonly string[];
  readonly entries: readonly ListedVersion[];
}

/** Key prefix of the objects that availability probes write. The model ignores them. */
export const PROBE_PREFIX = 'probe/';
/** How many fully deleted keys the model remembers, in case a late write or restore revives one. */
const PURGED_KEYS_MAX = 300;

/** What the clients know of one bucket in one region. */
export class BucketModel {
  readonly home: RegionModel;
  readonly name: BucketName;
  readonly isVersioned: boolean;
  readonly hasObjectLock: boolean;
  readonly keys = new Map<string, KeyModel>();
  /** The keys that may still have versions, oldest first. */
  readonly liveKeys = new Set<KeyModel>();
  /** When clients last resumed using the bucket after `suspend`; Infinity while suspended. */
  suspendedUntilMs = -Infinity;
  /** When the bucket's last rewind to an earlier time ended; Infinity while one runs. */
  rewoundUntilMs = -Infinity;
  /** False once the model can no longer predict the bucket's contents. */
  isPredictable = true;
  readonly #purged: KeyModel[] = [];
  #hasForgottenKeys = false;

  constructor(home: RegionModel, name: BucketName) {
    this.home = home;
    this.name = name;
    this.isVersioned = name !== 'plain' && name !== 'limited';
    this.hasObjectLock = name === 'locked' || name === 'mirrored';
  }

  get label(): string {
    return `${this.home.region.name}/${this.name}`;
  }

  get isSuspended(): boolean {
    return this.suspendedUntilMs === Infinity;
  }

  /** True if the bucket or its region was reset to a past state, which can undo deletes. */
  get wasReverted(): boolean {
    return Math.max(this.rewoundUntilMs, this.home.rolledBackAtMs) > -Infinity;
  }

  /** The bucket of the other region that this one replicates to. */
  get mirror(): BucketModel | undefined {
    if (this.name !== 'mirrored') return undefined;
    const other = this.home.model.regions.find((each) => each !== this.home);
    return other?.buckets.find(({ name }) => name === this.name);
  }

  /** Pauses clients and tolerates NoSuchBucket errors, until the returned function is called. */
  suspend(): () => void {
    this.suspendedUntilMs = Infinity;
    return () => {
      this.suspendedUntilMs = this.home.model.now();
    };
  }

  /** Returns a key name that was never used. No name is a prefix of another. */
  newName(role: KeyRole): string {
    const serial = this.home.model.nextSerial();
    const suffix = serial % 7 === 0 ? ' ü+&.bin' : '.bin';
    return `${role}/${this.home.region.name}/${serial >> 6}/${serial}${suffix}`;
  }

  addKey(name: string, encryption: Encryption): KeyModel {
    const key = new KeyModel(this, name, encryption);
    this.keys.set(name, key);
    this.liveKeys.add(key);
    return key;
  }

  /** Returns a key's model. An unknown key gets one that predicts nothing about its state. */
  keyNamed(name: string): KeyModel {
    return (
      this.keys.get(name) ??
      Object.assign(new KeyModel(this, name, 'SSE-S3'), { isPredictable: false })
    );
  }

  /** Notes that a key has no versions left. Forgets the oldest such keys over `PURGED_KEYS_MAX`. */
  markPurged(key: KeyModel): void {
    if (this.liveKeys.delete(key)) this.#purged.push(key);
    for (const { name } of this.#purged.splice(0, this.#purged.length - PURGED_KEYS_MAX)) {
      this.keys.delete(name);
      this.#hasForgottenKeys = true;
    }
  }

  /** Records a listing as a read of every known key under its prefix, even those that it omits. */
  observe(listing: Listing): void {
    const { prefix, hasVersions, splitKeys, entries } = listing;
    const { run } = this.home.model;
    if (entries.some(({ key }, index) => key < (entries[index - 1]?.key ?? '')))
      run.violate('safety', 'listings are sorted', `${this.label}/${prefix}`);
    const byKey = groupBy(entries, ({ key }) => key);
    for (const name of byKey.keys()) {
      if (!name.startsWith(prefix) || !this.#mayExist(name))
        run.violate('safety', 'listings show only keys that exist', `${this.label}/${name}`);
    }
    for (const key of this.keys.values()) {
      if (!key.name.startsWith(prefix)) continue;
      // Pages are not read atomically, so skip a key that spans pages and changed meanwhile.
      if (hasVersions && splitKeys.includes(key.name) && !this.#isStable(key, listing)) continue;
      const seen = (byKey.get(key.name) ?? []).map((entry) => observationOf(entry, hasVersions));
      key.observe({ kind: hasVersions ? 'list' : 'read' }, seen, listing);
    }
  }

  #isStable(key: KeyModel, period: Period): boolean {
    return this.rewoundUntilMs < period.fromMs && key.history.mutationsIn(period).length === 0;
  }

  #mayExist(name: string): boolean {
    if (this.keys.has(name) || name.startsWith(PROBE_PREFIX)) return true;
    const { mirror } = this;
    if (mirror === undefined) return this.#hasForgottenKeys && this.wasReverted;
    return mirror.keys.has(name) || mirror.#hasForgottenKeys || this.#hasForgottenKeys;
  }
}

function observationOf(entry: ListedVersion, hasVersions: boolean): Observation {
  const { versionId: id, isDeleteMarker, etag, sizeBytes } = entry;
  return isDeleteMarker ? { id, isMarker: true } : { ...(hasVersions && { id }), etag, sizeBytes };
}
