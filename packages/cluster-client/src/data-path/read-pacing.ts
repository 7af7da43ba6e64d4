import type { Clock } from '@azimuth/common';
import type { DiskId } from '@azimuth/placement';

const HEDGE_DELAY_MS_MIN = 25;
const HEDGE_DELAY_MS_MAX = 750;
/**
 * Extra requests as a fraction of all requests. It limits the load that hedging adds when the
 * cluster is already slow.
 */
const HEDGE_RATIO = 0.05;
const HEDGE_TOKENS_MAX = 20;
/**
 * How many extra requests stalls and failures may use in advance. Until ordinary requests have paid
 * for them, no other extra request is sent.
 */
const HEDGE_DEBT_MAX = 20;
const SAMPLES = 256;
const RECOMPUTE_EVERY = 32;
/**
 * Above this size, a read takes most of its time for the bytes. Small and large reads have separate
 * statistics.
 */
const SMALL_BYTES_MAX = 128 * 1024;
const SLOW_FACTOR = 4;
const SLOW_MS_MIN = 40;
/** Interval of the small test reads of a slow disk. They are sent in addition to client reads. */
const PROBE_INTERVAL_MS = 1_000;
/**
 * Limits the hedge delay to this many medians. When a fifth of all reads are slow, the 95th
 * percentile is itself a slow read and would be too long.
 */
const HEDGE_MEDIANS_MAX = 6;
const SMOOTHING = 0.3;

interface DiskPace {
  elapsedMs: number;
  ratio: number;
  probedMs: number;
}

/** Numbers of shard reads that this process has sent, for metrics. */
export interface ReadCounts {
  /** Reads that the answers needed at least. */
  readonly primary: number;
  /** Reads sent in addition to a slow one. */
  readonly hedge: number;
  /** Reads sent to test whether a slow disk is still slow. */
  readonly probe: number;
  /**
   * Reads sent because a shard was not available: to replace a failed read, or to decode the shard.
   */
  readonly replacement: number;
}

/** Quantiles of the last reads of one size class. */
class LatencyWindow {
  readonly #samples: number[] = [];
  #next = 0;
  #sinceRecomputed = 0;
  medianMs = 5;
  p95Ms = 100;

  record(elapsedMs: number): void {
    this.#samples[this.#next] = elapsedMs;
    this.#next = (this.#next + 1) % SAMPLES;
    this.#sinceRecomputed += 1;
    if (this.#sinceRecomputed < RECOMPUTE_EVERY) return;
    this.#sinceRecomputed = 0;
    const sorted = this.#samples.toSorted((a, b) => a - b);
    this.medianMs = sorted[Math.floor(sorted.length * 0.5)] ?? this.medianMs;
    this.p95Ms = sorted[Math.floor(sorted.length * 0.95)] ?? this.p95Ms;
  }
}

/**
 * Decides when to read one shard more than needed, and which disks to ask last (Dean and Barroso,
 * "The Tail at Scale"). An extra read is sent after the 95th percentile of recent reads. The number
 * of extra reads is limited, so that they do not make an overload worse.
 *
 * E1 Optional requests are hedges (also those of stalls), probes, and reads that decode around a
 *    disk that is only slow. They are at most 5 % of all requests, plus a burst of HEDGE_TOKENS_MAX
 *    + HEDGE_DEBT_MAX.
 * E2 Necessary extra requests are always sent, but they use the same budget: while shards are
 *    replaced, nothing is hedged.
 */
export class ReadPacing {
  readonly #clock: Clock;
  readonly #small = new LatencyWindow();
  readonly #large = new LatencyWindow();
  readonly #disks = new Map<DiskId, DiskPace>();
  #tokens = HEDGE_TOKENS_MAX / 4;
  readonly #counts = { primary: 0, hedge: 0, probe: 0, replacement: 0 };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  hedgeDelayMs(lengthBytes: number): number {
    const { p95Ms, medianMs } = this.#windowOf(lengthBytes);
    const delayMs = Math.min(p95Ms, medianMs * HEDGE_MEDIANS_MAX);
    return Math.min(HEDGE_DELAY_MS_MAX, Math.max(HEDGE_DELAY_MS_MIN, delayMs));
  }

  get counts(): ReadCounts {
    return this.#counts;
  }

  /** Adds HEDGE_RATIO of a token for each ordinary request. */
  earn(requests: number): void {
    this.#counts.primary += requests;
    this.#tokens = Math.min(HEDGE_TOKENS_MAX, this.#tokens + requests * HEDGE_RATIO);
  }

  /**
   * True when `requests` extra requests may be sent now. With `isStalled` they may also use future
   * tokens.
   */
  trySpend(requests: number, isStalled = false): boolean {
    const floor = isStalled ? -HEDGE_DEBT_MAX : 0;
    if (this.#tokens - requests < floor) return false;
    this.#tokens -= requests;
    this.#counts.hedge += requests;
    return true;
  }

  /** Counts extra requests that are sent in any case (E2). */
  replace(requests: number): void {
    this.#counts.replacement += requests;
    this.#tokens = Math.max(-HEDGE_DEBT_MAX, this.#tokens - requests);
  }

  /**
   * True when the caller should test a slow disk now. It must use a small read that no client waits
   * for, because a client's read would be delayed when the disk is still slow.
   */
  takeProbe(diskId: DiskId): boolean {
    const pace = this.#disks.get(diskId);
    const nowMs = this.#clock.monotonicMs();
    if (pace === undefined || nowMs - pace.probedMs < PROBE_INTERVAL_MS) return false;
    if (!this.#isPaceSlow(pace) || this.#tokens < 1) return false;
    this.#tokens -= 1;
    this.#counts.probe += 1;
    pace.probedMs = nowMs;
    return true;
  }

  /**
   * Records the time of a probe. It replaces the earlier average, because the disk had no other
   * reads since then.
   */
  recordProbe(diskId: DiskId, lengthBytes: number, elapsedMs: number): void {
    const pace = this.#disks.get(diskId);
    if (pace === undefined) return;
    pace.elapsedMs = elapsedMs;
    pace.ratio = elapsedMs / Math.max(1, this.#windowOf(lengthBytes).medianMs);
  }

  /**
   * Records a read that was given up after `elapsedMs`. The read would have taken longer, so a
   * short time does not prove that the disk is fast.
   */
  recordGivenUp(diskId: DiskId, lengthBytes: number, elapsedMs: number): void {
    const known = this.#disks.get(diskId)?.elapsedMs ?? this.#windowOf(lengthBytes).medianMs;
    if (elapsedMs > known) this.record(diskId, lengthBytes, elapsedMs);
  }

  /** Records the time of a completed read. */
  record(diskId: DiskId, lengthBytes: number, elapsedMs: number): void {
    const window = this.#windowOf(lengthBytes);
    const ratio = elapsedMs / Math.max(1, window.medianMs);
    const pace = this.#disks.get(diskId);
    const keep = pace === undefined ? 0 : 1 - SMOOTHING;
    this.#disks.set(diskId, {
      elapsedMs: elapsedMs * (1 - keep) + (pace?.elapsedMs ?? 0) * keep,
      ratio: ratio * (1 - keep) + (pace?.ratio ?? 0) * keep,
      probedMs: pace?.probedMs ?? this.#clock.monotonicMs(),
    });
    window.record(elapsedMs);
  }

  /** True while reads of this disk take much longer than the median read. */
  isSlow(diskId: DiskId): boolean {
    const pace = this.#disks.get(diskId);
    return pace !== undefined && this.#isPaceSlow(pace);
  }

  #isPaceSlow({ ratio, elapsedMs }: DiskPace): boolean {
    return ratio >= SLOW_FACTOR && elapsedMs >= SLOW_MS_MIN;
  }

  #windowOf(lengthBytes: number): LatencyWindow {
    return lengthBytes <= SMALL_BYTES_MAX ? this.#small : this.#large;
  }
}
