import type { ScrubPosition } from './scrub-position';

type ScrubCounts = Record<
  'lastSegment' | 'passedBytes' | 'scrubbedBytes' | 'skippedSegments',
  number
>;

export interface ScrubLimits {
  /** Time for one scrub, which reads everything once. */
  readonly periodMs: number;
  /** Minimum rate. A nearly empty disk therefore finishes its scrub early. */
  readonly floorBytesPerSecond: number;
  /** Maximum rate, even if the scrub then takes longer than its period. */
  readonly capBytesPerSecond: number;
}

export interface ScrubSegment {
  readonly number: number;
  readonly sizeBytes: number;
}

/** Fraction of its period in which a scrub aims to finish, since timers tend to fire late. */
const AIM_FACTOR = 0.95;
/** A scrub is late when it takes longer than its period times this factor. */
const LATE_FACTOR = 1.1;
/** Burst allowance: how much lost time a scrub may make up at once, as timers fire late. */
const BURST_MS = 1_000;

/**
 * A scrub's progress and rate limit. Pure: callers pass the monotonic time. A scrub visits segments
 * by ascending number. New segments below the current position belong to the next scrub.
 *
 * T1 The scrub exceeds `capBytesPerSecond` by at most `BURST_MS` worth of bytes, plus one read.
 * T2 The rate is the remaining bytes divided by the remaining time. So a scrub that was delayed by
 *    a restart or a slow disk catches up, as far as T1 allows.
 */
export class ScrubRun {
  readonly #limits: ScrubLimits;
  readonly #startedMs: number;
  #bytesPerMs = 0;
  /** When the rate limit has caught up with the bytes read so far, and allows the next read. */
  #paidUntilMs: number;
  #current: ScrubSegment | null = null;
  #currentBytes = 0;
  readonly #done: ScrubCounts;

  /** Resumes a scrub that began `elapsedMs` ago, or starts a new one if `from` is null. */
  constructor(
    limits: ScrubLimits,
    nowMs: number,
    from: ScrubPosition | null = null,
    elapsedMs = 0,
  ) {
    this.#limits = limits;
    this.#startedMs = nowMs - elapsedMs;
    this.#paidUntilMs = nowMs;
    const { lastSegment = 0, passedBytes = 0, scrubbedBytes = 0, skippedSegments = 0 } = from ?? {};
    this.#done = { lastSegment, passedBytes, scrubbedBytes, skippedSegments };
  }

  get scrubbedBytes(): number {
    return this.#done.scrubbedBytes;
  }

  /** The scrub's progress to checkpoint. It excludes the segment that is being read. */
  get passed(): ScrubCounts {
    return { ...this.#done, scrubbedBytes: this.#done.scrubbedBytes - this.#currentBytes };
  }

  /** Returns the next segment to scrub, or null at the end. Call `pass` when it is done. */
  next(segments: readonly ScrubSegment[], nowMs: number): number | null {
    const next = segments.find(({ number }) => number > this.#done.lastSegment);
    if (next === undefined) return null;
    this.#current = { number: next.number, sizeBytes: next.sizeBytes };
    this.#currentBytes = 0;
    this.#bytesPerMs = this.#rate(this.leftBytes(segments), nowMs);
    return next.number;
  }

  /** Finishes the current segment. `isSkipped` means that it could not be read. */
  pass(isSkipped: boolean): void {
    if (this.#current === null) return;
    this.#done.lastSegment = this.#current.number;
    this.#done.passedBytes += this.#current.sizeBytes;
    if (isSkipped) this.#done.skippedSegments += 1;
    this.#current = null;
    this.#currentBytes = 0;
  }

  add(bytes: number, nowMs: number): void {
    this.#done.scrubbedBytes += bytes;
    this.#currentBytes += bytes;
    this.#paidUntilMs = Math.max(this.#paidUntilMs, nowMs - BURST_MS) + bytes / this.#bytesPerMs;
  }

  /** How long to pause now to stay within the scrub's read rate limit. */
  delayMs(nowMs: number): number {
    return Math.max(0, this.#paidUntilMs - nowMs);
  }

  /** The time to wait after the end of this scrub until the next one. */
  restMs(nowMs: number): number {
    return Math.max(0, this.#startedMs + this.#limits.periodMs - nowMs);
  }

  elapsedMs(nowMs: number): number {
    return nowMs - this.#startedMs;
  }

  /** Total size of the remaining segments: an upper limit for the bytes still to read. */
  leftBytes(segments: readonly ScrubSegment[]): number {
    let bytes = 0;
    for (const { number, sizeBytes } of segments) {
      if (number > this.#done.lastSegment) bytes += sizeBytes;
    }
    return Math.max(0, bytes - this.#currentBytes);
  }

  /** Total size of all finished and remaining segments of the scrub. */
  sizeBytes(segments: readonly ScrubSegment[]): number {
    return this.#done.passedBytes + this.leftBytes(segments) + this.#currentBytes;
  }

  /** Time for the remaining segments at the current rate. */
  remainingMs(segments: readonly ScrubSegment[], nowMs: number): number {
    const leftBytes = this.leftBytes(segments);
    return leftBytes / this.#rate(leftBytes, nowMs);
  }

  /** True when the scrub takes longer than its period, or will even at the maximum rate. */
  isLate(segments: readonly ScrubSegment[], nowMs: number): boolean {
    const tookMs = this.elapsedMs(nowMs) + this.remainingMs(segments, nowMs);
    return tookMs > LATE_FACTOR * this.#limits.periodMs;
  }

  #rate(leftBytes: number, nowMs: number): number {
    const { periodMs, floorBytesPerSecond, capBytesPerSecond } = this.#limits;
    const leftMs = Math.max(1, AIM_FACTOR * periodMs - this.elapsedMs(nowMs));
    const bytesPerMs = Math.max(floorBytesPerSecond / 1_000, leftBytes / leftMs);
    return Math.min(bytesPerMs, capBytesPerSecond / 1_000);
  }
}
