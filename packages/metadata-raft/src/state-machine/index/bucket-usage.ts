import { StoreError } from '@azimuth/common';
import { decodeRecord } from '@azimuth/records';
import type { IndexCommands, MeteredUsage, RecoveryPoints, ReplicaOrigin } from '@azimuth/records';

import type { CheckedStore } from '../engine/checked-store';
import { newMeter, readMeter, withBytes } from './meter';
import type { Meter } from './meter';
import { bucketBytes, plainKey } from './record-keys';

/** The state of a bucket in this group: its fence, and how many versions and uploads are here. */
export interface BucketUsage {
  /** The latest mark that fences the bucket (`FenceBucket`); 0 when the bucket is open. */
  readonly fenceMark: number;
  /** Versions and delete markers (V-17). */
  readonly versions: number;
  readonly uploads: number;
  readonly recoveryPoints: RecoveryPoints;
  /** The latest time in the order of a version that was deleted by its id (O2). */
  readonly deletedMs: number;
  /** A command starts it, so that all replicas begin to count at the same entry. */
  readonly meter?: Meter | undefined;
}

type UsageFields = [number, number, number, RecoveryPoints, number, Meter?];

const UNUSED: BucketUsage = {
  fenceMark: 0,
  versions: 0,
  uploads: 0,
  recoveryPoints: [],
  deletedMs: 0,
};
const REGIONS_MAX = 16;

interface UsageChange {
  readonly versions?: number;
  readonly uploads?: number;
  readonly bytes?: number;
  /** The origin of the version that is added. */
  readonly replica?: ReplicaOrigin | undefined;
}

export class BucketUsageStore {
  readonly #records: CheckedStore;
  /** Cache of the last record key, because one commit needs the same key three times. */
  #lastKey: { readonly bucketId: string; readonly key: Buffer } | null = null;
  /** Cache of the last usage, because most commands concern the same bucket as the one before. */
  #last: { readonly bucketId: string; readonly usage: BucketUsage } | null = null;

  constructor(records: CheckedStore) {
    this.#records = records;
  }

  read(bucketId: string): BucketUsage {
    if (this.#last?.bucketId === bucketId) return this.#last.usage;
    const content = this.#records.get(this.#keyOf(bucketId));
    const usage = content === null ? UNUSED : decodeUsage(content);
    this.#last = { bucketId, usage };
    return usage;
  }

  /** Clears the cache after the records were replaced. */
  reload(): void {
    this.#last = null;
  }

  /** @throws StoreError BUCKET_FENCED */
  checkOpen(bucketId: string): void {
    if (this.read(bucketId).fenceMark > 0) throw new StoreError('BUCKET_FENCED');
  }

  /** Fences the bucket for `mark`, or removes a fence whose mark is `mark` or earlier. */
  setFence(args: IndexCommands['FenceBucket']['args']): BucketUsage {
    const { bucketId, isFenced, mark } = args;
    const usage = this.read(bucketId);
    const opened = usage.fenceMark <= mark ? 0 : usage.fenceMark;
    const fenceMark = isFenced ? Math.max(usage.fenceMark, mark) : opened;
    const changed = { ...usage, fenceMark };
    this.#write(bucketId, changed);
    return changed;
  }

  metered(bucketId: string, nowMs: number): MeteredUsage {
    const usage = this.read(bucketId);
    return { versions: usage.versions + usage.uploads, ...readMeter(meterOf(usage), nowMs) };
  }

  /** Starts the meter if the bucket has none. */
  changeMeter(bucketId: string, change: (meter: Meter) => Meter): Meter {
    const usage = this.read(bucketId);
    const meter = change(meterOf(usage));
    this.#write(bucketId, { ...usage, meter });
    return meter;
  }

  add(bucketId: string, change: UsageChange, nowMs: number): void {
    const usage = this.read(bucketId);
    if (change.versions === undefined && change.uploads === undefined && usage.meter === undefined)
      return;
    this.#write(bucketId, {
      fenceMark: usage.fenceMark,
      deletedMs: usage.deletedMs,
      versions: usage.versions + (change.versions ?? 0),
      uploads: usage.uploads + (change.uploads ?? 0),
      recoveryPoints: withRecoveryPoint(usage.recoveryPoints, change.replica),
      meter: usage.meter && withBytes(usage.meter, change.bytes ?? 0, nowMs),
    });
  }

  noteDeletion(bucketId: string, orderTimeMs: number): void {
    const usage = this.read(bucketId);
    if (orderTimeMs > usage.deletedMs) this.#write(bucketId, { ...usage, deletedMs: orderTimeMs });
  }

  #write(bucketId: string, usage: BucketUsage): void {
    const { fenceMark, versions, uploads, recoveryPoints, deletedMs, meter } = usage;
    const fields: UsageFields = [fenceMark, versions, uploads, recoveryPoints, deletedMs];
    if (meter !== undefined) fields.push(meter);
    this.#last = { bucketId, usage };
    this.#records.putRecord(this.#keyOf(bucketId), fields);
  }

  #keyOf(bucketId: string): Buffer {
    if (this.#lastKey?.bucketId !== bucketId) {
      this.#lastKey = { bucketId, key: plainKey('n', bucketBytes(bucketId)) };
    }
    return this.#lastKey.key;
  }
}

function withRecoveryPoint(
  points: RecoveryPoints,
  replica: ReplicaOrigin | undefined,
): RecoveryPoints {
  if (replica?.completeMs === undefined) return points;
  const { region, completeMs, revokedMs = 0 } = replica;
  const [, oldCompleteMs = 0, oldRevokedMs = 0] = points.find(([name]) => name === region) ?? [];
  const latest = [
    region,
    Math.max(oldCompleteMs, completeMs),
    Math.max(oldRevokedMs, revokedMs),
  ] as const;
  return [...points.filter(([name]) => name !== region), latest].slice(-REGIONS_MAX);
}

function meterOf({ meter, versions, uploads }: BucketUsage): Meter {
  return meter ?? newMeter(versions + uploads === 0);
}

export function decodeUsage(content: Buffer): BucketUsage {
  const fields = decodeRecord(content) as UsageFields;
  const [fenceMark, versions, uploads, recoveryPoints, deletedMs, meter] = fields;
  return { fenceMark, versions, uploads, recoveryPoints, deletedMs, meter };
}
