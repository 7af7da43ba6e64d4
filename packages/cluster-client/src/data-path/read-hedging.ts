import type { Clock } from '@azimuth/common';
import type { DiskId } from '@azimuth/placement';

const HEDGE_DELAY_MS_MIN = 25;
const HEDGE_DELAY_MS_MAX = 750;
/** Hedged reads as a fraction of all reads. Bounds the load added to an already slow cluster. */
const HEDGE_RATIO = 0.05;
const HEDGE_TOKENS_MAX = 20;
/** Extra reads by which the budget for hedged reads may be overdrawn when reads stall or fail. */
const HEDGE_DEBT_MAX = 20;
const SAMPLES = 256;
const RECOMPUTE_EVERY = 32;
/** Size limit of small reads. Transfer time dominates larger ones, which are tracked apart. */
const SMALL_BYTES_MAX = 128 * 1024;
const SLOW_FACTOR = 4;
const SLOW_MS_MIN = 40;
/** Interval of the background reads that measure whether a slow disk has recovered. */
const PROBE_INTERVAL_MS = 1_000;
/**
 * Limits the hedge delay to this many medians. When a fifth of all reads are slow, the 95th
 * percentile is itself a slow read and would be too long.
 */
const HEDGE_MEDIANS_MAX = 6;
const SMOOTHING = 0.3;

interface DiskLatency {
  elapsedMs: number;
  ratio: number;
  probedMs: number;
}

/** Numbers of shard reads that this process has sent, for metrics. */
export interface ReadCounts {
  /** Shard reads that client requests would need even if no disk were slow or failed. */
  readonly primary: number;
  /** Number of extra shard reads sent because another read was slow. */
  readonly hedge: number;
  /** Reads sent to test whether a slow disk is still slow. */
  readonly probe: number;
  /** The number of extra reads sent because a shard was unavailable or its read failed. */
  readonly replacement: number;
}

/** Latency quantiles of the recent reads of one size class. */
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
 * Decides when to hedge (read one shard more than needed), and which disks to ask last (Dean and
 * Barroso, "The Tail at Scale"). A hedge is sent after the 95th percentile of recent latencies.
 * Extra reads have a budget, so that they do not make an overload worse.
 *
 * E1 Optional reads (hedges, latency probes, and parity reads that avoid a slow disk) are at most 5
 *    % of all reads, plus a burst of HEDGE_TOKENS_MAX + HEDGE_DEBT_MAX.
 * E2 Reads that replace an unavailable shard are always sent. They use up the same budget, so
 *    hedging stops while there are many.
 */
export class ReadHedging {
  readonly #clock: Clock;
  readonly #small = new LatencyWindow();
  readonly #large = new LatencyWindow();
  readonly #disks = new Map<DiskId, DiskLatency>();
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

  /** Credits the budget for hedged reads: HEDGE_RATIO of a token for each ordinary request. */
  earn(requests: number): void {
    this.#counts.primary += requests;
    this.#tokens = Math.min(HEDGE_TOKENS_MAX, this.#tokens + requests * HEDGE_RATIO);
  }

  /** Takes a token per hedged read, if available. A very slow read (`isStalled`) may overdraw. */
  trySpend(requests: number, isStalled = false): boolean {
    const floor = isStalled ? -HEDGE_DEBT_MAX : 0;
    if (this.#tokens - requests < floor) return false;
    this.#tokens -= requests;
    this.#counts.hedge += requests;
    return true;
  }

  /** Charges the hedge budget for reads that replace unavailable shards. Never refuses (E2). */
  replace(requests: number): void {
    this.#counts.replacement += requests;
    this.#tokens = Math.max(-HEDGE_DEBT_MAX, this.#tokens - requests);
  }

  /**
   * True when the caller should test a slow disk now. It must use a small read that no client waits
   * for, because a client's read would be delayed when the disk is still slow.
   */
  takeProbe(diskId: DiskId): boolean {
    const latency = this.#disks.get(diskId);
    const nowMs = this.#clock.monotonicMs();
    if (latency === undefined || nowMs - latency.probedMs < PROBE_INTERVAL_MS) return false;
    if (!this.#isLatencyHigh(latency) || this.#tokens < 1) return false;
    this.#tokens -= 1;
    this.#counts.probe += 1;
    latency.probedMs = nowMs;
    return true;
  }

  /** Records a test read of a disk avoided as slow. Its latency replaces the outdated average. */
  recordProbe(diskId: DiskId, lengthBytes: number, elapsedMs: number): void {
    const latency = this.#disks.get(diskId);
    if (latency === undefined) return;
    latency.elapsedMs = elapsedMs;
    latency.ratio = elapsedMs / Math.max(1, this.#windowOf(lengthBytes).medianMs);
  }

  /** Records a read aborted after `elapsedMs`: a lower bound, so it can only raise the average. */
  recordAborted(diskId: DiskId, lengthBytes: number, elapsedMs: number): void {
    const known = this.#disks.get(diskId)?.elapsedMs ?? this.#windowOf(lengthBytes).medianMs;
    if (elapsedMs > known) this.record(diskId, lengthBytes, elapsedMs);
  }

  record(diskId: DiskId, lengthBytes: number, elapsedMs: number): void {
    const window = this.#windowOf(lengthBytes);
    const ratio = elapsedMs / Math.max(1, window.medianMs);
    const latency = this.#disks.get(diskId);
    const keep = latency === undefined ? 0 : 1 - SMOOTHING;
    this.#disks.set(diskId, {
      elapsedMs: elapsedMs * (1 - keep) + (latency?.elapsedMs ?? 0) * keep,
      ratio: ratio * (1 - keep) + (latency?.ratio ?? 0) * keep,
      probedMs: latency?.probedMs ?? this.#clock.monotonicMs(),
    });
    window.record(elapsedMs);
  }

  /** True while reads of this disk take much longer than the median read. */
  isSlow(diskId: DiskId): boolean {
    const latency = this.#disks.get(diskId);
    return latency !== undefined && this.#isLatencyHigh(latency);
  }

  #isLatencyHigh({ ratio, elapsedMs }: DiskLatency): boolean {
    return ratio >= SLOW_FACTOR && elapsedMs >= SLOW_MS_MIN;
  }

  #windowOf(lengthBytes: number): LatencyWindow {
    return lengthBytes <= SMALL_BYTES_MAX ? this.#small : this.#large;
  }
}
