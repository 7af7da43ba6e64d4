import { required } from '@azimuth/common';

import type { Run } from '../action';
import type { Region } from '../deployment';
import { BucketModel } from './bucket-model';
import type { BucketName } from './bucket-model';
import type { KeyModel } from './key-model';

/** Whether a region takes the writes of clients. It is `unknown` during a switch. */
export type RegionMode = 'active' | 'passive' | 'unknown';

/** Bounds on the point in time to which a restore or a forced recovery reverts the data. */
export interface Rollback {
  /** Everything that was acknowledged before this time must survive. */
  readonly fromMs: number;
  /** No write sent after this time may survive the restore or recovery. Default: now. */
  readonly toMs?: number;
  /** True if the metadata rollback may revive objects whose shards are gone, so reads may fail. */
  readonly mayLackShards?: boolean;
}

/** The increment that gives distinct timestamps to events at the same virtual time. */
const TICK_MS = 1e-6;
/** How far the clock of a healthy server may be from the true time. */
const CLOCK_ERROR_MS = 250;
/** The largest jump of most servers' clocks that the cluster accepts at once as the true time. */
const CLOCK_TOLERANCE_MS = 60_000;
/** How long the cluster distrusts a jump of most servers' clocks beyond `CLOCK_TOLERANCE_MS`. */
const CLOCK_HOLD_MS = 3_600_000;
/** A bucket rewind that ended within this time before a backup may rerun if that is restored. */
const REWIND_REPEAT_MS = 60_000;

/** What the clients know of one region. */
export class RegionModel {
  readonly model: Model;
  readonly region: Region;
  readonly buckets: readonly BucketModel[];
  kmsKeyId = '';
  mode: RegionMode = 'active';
  modeSinceMs = -Infinity;
  rolledBackAtMs = -Infinity;
  hasLostData = false;

  constructor(model: Model, region: Region, names: readonly BucketName[]) {
    this.model = model;
    this.region = region;
    this.buckets = names.map((name) => new BucketModel(this, name));
  }

  get keys(): KeyModel[] {
    return this.buckets.flatMap(({ keys }) => [...keys.values()]);
  }

  /** The region's mode if it has not changed since `fromMs`, and otherwise `unknown`. */
  modeSince(fromMs: number): RegionMode {
    return this.modeSinceMs <= fromMs ? this.mode : 'unknown';
  }

  /**
   * How far cluster time may be ahead of the true time, given the clock faults so far. Wrong clocks
   * in only one zone of three add nothing, as the cluster promises to tolerate them (P6).
   */
  clockErrorMs(): number {
    const { disruptions, clock } = this.model.run;
    const nowMs = clock.monotonicMs();
    let [errorMs, wrongForMs] = [CLOCK_ERROR_MS, 0];
    for (const { cause, fromMs, untilMs } of disruptions.during(this.region, -Infinity, nowMs)) {
      const toMs = Math.min(untilMs, nowMs);
      if (!cause.includes('clock') || disruptions.isWithinPromise(this.region, fromMs, toMs))
        continue;
      errorMs += CLOCK_TOLERANCE_MS;
      wrongForMs = Math.max(wrongForMs, toMs - fromMs);
    }
    return wrongForMs < CLOCK_HOLD_MS ? errorMs : Infinity;
  }
}

/**
 * What the store must contain, derived only from the requests and responses of clients. An operator
 * action that changes the contents, such as a restore, must update this model itself.
 */
export class Model {
  readonly run: Run;
  readonly regions: readonly RegionModel[];
  /** The keys whose histories have grown since the last check. */
  readonly unchecked = new Set<KeyModel>();
  #lastMs = -Infinity;
  #serial = 0;

  constructor(run: Run) {
    this.run = run;
    const { regions } = run.deployment;
    const names: BucketName[] = ['plain', 'versioned', 'locked', 'limited'];
    if (regions.length > 1) names.push('mirrored');
    this.regions = regions.map((region) => new RegionModel(this, region, names));
  }

  of(region: Region): RegionModel {
    const found = this.regions.find((each) => each.region === region);
    return required(found, 'region');
  }

  /** The buckets of a region that clients may currently use. */
  bucketsOf(region: Region): readonly BucketModel[] {
    return this.of(region).buckets.filter(({ isSuspended }) => !isSuspended);
  }

  /** The current time in ms. Strictly increasing, so that no two events share a timestamp. */
  now(): number {
    this.#lastMs = Math.max(this.run.clock.monotonicMs(), this.#lastMs + TICK_MS);
    return this.#lastMs;
  }

  nextSerial(): number {
    this.#serial += 1;
    return this.#serial;
  }

  /** Converts a past monotonic time, or Infinity for now, to wall time without simulated skew. */
  wallMsAt(atMs: number): number {
    const { clock } = this.run;
    return clock.wallMs() - Math.max(0, clock.monotonicMs() - atMs);
  }

  /** Checks the histories that have grown. Linearizability is local, so each key stands alone. */
  check(): void {
    for (const home of this.regions) {
      const errorMs = home.clockErrorMs();
      for (const key of this.unchecked) {
        const { bucket, history } = key;
        if (bucket.home !== home || bucket.rewoundUntilMs === Infinity) continue;
        this.unchecked.delete(key);
        if (!key.isPredictable || !bucket.isPredictable) continue;
        const verdict = history.check((atMs) => this.wallMsAt(atMs) + errorMs);
        this.run.cover(`model: history ${verdict}`);
        key.isPredictable = verdict === 'linearizable';
        if (verdict !== 'not-linearizable') continue;
        const detail = `${key.label}\n${history.describe()}`;
        this.run.violate('safety', 'each key is linearizable and keeps its locks', detail);
      }
    }
  }

  /** Records that a stopped region's data is reverted to a moment between `fromMs` and `toMs`. */
  rollBack(region: Region, { fromMs, toMs = this.now(), mayLackShards = false }: Rollback): void {
    this.check();
    const home = this.of(region);
    for (const bucket of home.buckets) {
      if (bucket.suspendedUntilMs > fromMs) bucket.suspend();
      if (bucket.rewoundUntilMs + REWIND_REPEAT_MS > fromMs) bucket.isPredictable = false;
    }
    for (const key of home.keys) key.rollBack({ fromMs, toMs });
    if (home.modeSinceMs > fromMs) this.setMode(region, 'unknown');
    if (mayLackShards) this.acceptLoss(region);
    home.rolledBackAtMs = this.now();
  }

  /** Tells the model that a bucket rewind to `toMs` begins. Returns a callback for its outcome. */
  beginRewind(
    bucket: BucketModel,
    toMs: number,
    prefix = '',
  ): (outcome: 'done' | 'refused' | 'unknown') => void {
    this.check();
    const { home, mirror, rewoundUntilMs } = bucket;
    const fromMs = this.now() - CLOCK_ERROR_MS;
    const to = { fromMs: toMs - CLOCK_ERROR_MS, toMs: toMs + CLOCK_ERROR_MS };
    if (rewoundUntilMs === Infinity) bucket.isPredictable = false;
    bucket.rewoundUntilMs = Infinity;
    return (outcome) => {
      const during = { fromMs, toMs: this.now() };
      bucket.rewoundUntilMs = during.toMs;
      if (outcome === 'refused') return;
      const hasTrueDates = home.clockErrorMs() === CLOCK_ERROR_MS && home.rolledBackAtMs < toMs;
      for (const key of bucket.keys.values()) {
        if (!key.name.startsWith(prefix)) continue;
        key.rewind(to, during, outcome === 'done');
        key.isPredictable &&= hasTrueDates;
      }
      // The changes replicate to `mirror` in the other region, whose keys become unpredictable.
      for (const key of mirror?.keys.values() ?? []) key.isPredictable = false;
    };
  }

  /** Declares whether a region takes writes from now on. A passive one must refuse them. */
  setMode(region: Region, mode: RegionMode): void {
    Object.assign(this.of(region), { mode, modeSinceMs: this.now() });
  }

  /** Tells the model that data was lost: reads of existing keys may fail, but not be wrong. */
  acceptLoss(region: Region): void {
    this.of(region).hasLostData = true;
    const buckets = this.of(region).buckets.flatMap((each) => [each, each.mirror ?? each]);
    for (const { keys } of buckets) for (const key of keys.values()) key.mayBeUnreadable = true;
  }
}
