import { isResourceExhaustion } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';
import { isFutureDated } from '@azimuth/records';

import type { Disk } from '../disk/disk';
import { loadPosition, savePosition } from './scrub-position';
import type { ScrubPosition } from './scrub-position';
import { ScrubRun } from './scrub-run';
import type { ScrubLimits, ScrubSegment } from './scrub-run';

/** The data that a scrubber reads. The source itself reports and handles corruption. */
export interface ScrubSource {
  readonly diskId: string;
  scrubSegments(): readonly ScrubSegment[];
  /** Verifies a segment's live shards. Calls `throttle` after each with the bytes read. */
  scrubSegment(number: number, throttle: (bytes: number) => Promise<void>): Promise<void>;
}

export interface ScrubberOptions {
  readonly limits: ScrubLimits;
  /** The disk on which the scrub checkpoint is stored. */
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface ScrubProgress {
  /** Wall-clock start of the current scrub; 0 before the first. */
  readonly startedMs: number;
  readonly scrubbedBytes: number;
  /** Total size of the finished and remaining segments of the scrub. */
  readonly totalBytes: number;
  /** Finished share of `totalBytes`, from 0 to 1. */
  readonly share: number;
  /** Expected end of the scrub at the current rate, or its actual end if it has ended. */
  readonly expectedEndMs: number;
  /** The scrub takes longer than its period, or will. */
  readonly isLate: boolean;
  readonly skippedSegments: number;
  /** Complete scrubs since the start of the process. */
  readonly scrubsCompleted: number;
  /** End of the last scrub without skipped segments. Null before the first. */
  readonly lastCompleteMs: number | null;
}

/** Pause after a failure, so that the scrubber does not read a broken disk in a tight loop. */
const FAILURE_PAUSE_MS = 10_000;
const REST_STEP_MS = 3_600_000;
/** Scrub checkpoint interval: about the most work that a crash makes it repeat. */
const SAVE_INTERVAL_MS = 30_000;

/**
 * Reads all live shards of a disk repeatedly in the background, at a limited rate. The position
 * survives a restart, so that scrubs also finish on a node that restarts often.
 */
export class Scrubber {
  readonly #source: ScrubSource;
  readonly #options: ScrubberOptions;
  readonly #stop = new AbortController();
  #running: Promise<void> | null = null;
  #scrub: ScrubRun | null = null;
  #startedMs = 0;
  /** Final progress of the last scrub, frozen so that segments created since do not change it. */
  #ended: Pick<ScrubProgress, 'totalBytes' | 'expectedEndMs' | 'isLate'> | null = null;
  #scrubsCompleted = 0;
  #lastCompleteMs: number | null = null;
  #savedMs = 0;
  #isSaveFailing = false;

  constructor(source: ScrubSource, options: ScrubberOptions) {
    this.#source = source;
    this.#options = options;
  }

  get progress(): ScrubProgress {
    const scrub = this.#scrub;
    // Ignore a future-dated completion time, which would hide an overdue scrub.
    const isUndated = isFutureDated(this.#lastCompleteMs ?? 0, this.#options.clock.wallMs());
    return {
      startedMs: this.#startedMs,
      scrubbedBytes: scrub?.scrubbedBytes ?? 0,
      skippedSegments: scrub?.passed.skippedSegments ?? 0,
      scrubsCompleted: this.#scrubsCompleted,
      lastCompleteMs: isUndated ? null : this.#lastCompleteMs,
      ...(this.#ended === null ? this.#expectation() : { ...this.#ended, share: 1 }),
    };
  }

  start(): void {
    this.#running ??= this.#run();
  }

  async stop(): Promise<void> {
    this.#stop.abort(new Error('scrubber stops'));
    await this.#running;
  }

  /** Runs one whole scrub, or the rest of a scrub that a restart interrupted. */
  async scrubOnce(): Promise<void> {
    const scrub = await this.#begin();
    const { clock } = this.#options;
    for (;;) {
      const segment = scrub.next(this.#source.scrubSegments(), clock.monotonicMs());
      if (segment === null) break;
      const isRead = await this.#scrubSegment(scrub, segment);
      scrub.pass(!isRead);
      if (clock.monotonicMs() - this.#savedMs >= SAVE_INTERVAL_MS) await this.#save();
    }
    await this.#end(scrub);
  }

  async #begin(): Promise<ScrubRun> {
    const { clock, limits } = this.#options;
    const nowMs = clock.monotonicMs();
    const found = await this.#load();
    const isLeft = found !== null && !found.hasEnded;
    this.#lastCompleteMs ??= found?.lastCompleteMs ?? null;
    const wallMs = clock.wallMs();
    this.#startedMs = isLeft ? found.startedMs : wallMs;
    // If the wall clock was set back, the elapsed time must not become negative.
    const elapsedMs = Math.max(0, wallMs - this.#startedMs);
    const scrub = new ScrubRun(limits, nowMs, isLeft ? found : null, elapsedMs);
    this.#scrub = scrub;
    this.#ended = null;
    this.#warnWhenLate(scrub, 'scrub cannot keep its period at the highest rate allowed');
    await this.#save();
    return scrub;
  }

  /** Scrubs one segment. Returns false if it cannot be read, so that the scrub skips it. */
  async #scrubSegment(scrub: ScrubRun, segment: number): Promise<boolean> {
    const { clock, logger } = this.#options;
    const { diskId } = this.#source;
    try {
      await this.#source.scrubSegment(segment, async (bytes) => {
        scrub.add(bytes, clock.monotonicMs());
        await this.#sleep(scrub.delayMs(clock.monotonicMs()));
      });
      return true;
    } catch (error) {
      if (this.#isStopping()) throw error;
      logger.error({ diskId, segment, error }, 'cannot scrub a segment');
      await this.#sleep(FAILURE_PAUSE_MS);
      return isResourceExhaustion(error) && this.#scrubSegment(scrub, segment);
    }
  }

  async #end(scrub: ScrubRun): Promise<void> {
    const wallMs = this.#options.clock.wallMs();
    this.#warnWhenLate(scrub, 'scrub was late');
    const { totalBytes, isLate } = this.#expectation();
    this.#ended = { totalBytes, isLate, expectedEndMs: wallMs };
    this.#scrubsCompleted += 1;
    if (scrub.passed.skippedSegments === 0) this.#lastCompleteMs = wallMs;
    await this.#save();
  }

  #expectation(): Pick<ScrubProgress, 'totalBytes' | 'share' | 'expectedEndMs' | 'isLate'> {
    const scrub = this.#scrub;
    if (scrub === null) return { totalBytes: 0, share: 0, expectedEndMs: 0, isLate: false };
    const { clock } = this.#options;
    const segments = this.#source.scrubSegments();
    const nowMs = clock.monotonicMs();
    const totalBytes = scrub.sizeBytes(segments);
    return {
      totalBytes,
      share: totalBytes === 0 ? 1 : 1 - scrub.leftBytes(segments) / totalBytes,
      expectedEndMs: clock.wallMs() + scrub.remainingMs(segments, nowMs),
      isLate: scrub.isLate(segments, nowMs),
    };
  }

  #warnWhenLate(scrub: ScrubRun, text: string): void {
    const { clock, logger, limits } = this.#options;
    const nowMs = clock.monotonicMs();
    const segments = this.#source.scrubSegments();
    if (!scrub.isLate(segments, nowMs)) return;
    const { diskId } = this.#source;
    const leftBytes = scrub.leftBytes(segments);
    logger.warn({ diskId, elapsedMs: scrub.elapsedMs(nowMs), leftBytes, ...limits }, text);
  }

  async #run(): Promise<void> {
    await this.#resumeRest().catch(() => undefined);
    while (!this.#isStopping()) {
      try {
        await this.scrubOnce();
        await this.#rest();
      } catch (error) {
        if (this.#isStopping()) break;
        this.#options.logger.error({ diskId: this.#source.diskId, error }, 'scrub failed');
        await this.#sleep(FAILURE_PAUSE_MS).catch(() => undefined);
      }
    }
    if (this.#scrub !== null) await this.#save();
  }

  /** At startup: if the last scrub had finished, sleeps until the next one is due. */
  async #resumeRest(): Promise<void> {
    const found = await this.#load();
    if (found?.hasEnded !== true) return;
    const { clock, limits } = this.#options;
    const elapsedMs = Math.max(0, clock.wallMs() - found.startedMs);
    this.#startedMs = found.startedMs;
    this.#lastCompleteMs = found.lastCompleteMs;
    this.#scrub = new ScrubRun(limits, clock.monotonicMs(), found, elapsedMs);
    const expectedEndMs = found.lastCompleteMs ?? found.startedMs;
    this.#ended = { totalBytes: found.passedBytes, isLate: false, expectedEndMs };
    await this.#rest();
  }

  async #load(): Promise<ScrubPosition | null> {
    try {
      return await loadPosition(this.#options.disk);
    } catch (error) {
      if (isResourceExhaustion(error)) throw error;
      const { diskId } = this.#source;
      this.#options.logger.warn({ diskId, error }, 'cannot read the scrub position');
      return null;
    }
  }

  /** Checkpoints the scrub. A failure is only logged: a restart merely repeats more work. */
  async #save(): Promise<void> {
    if (this.#scrub === null) return;
    const { disk, clock, logger } = this.#options;
    this.#savedMs = clock.monotonicMs();
    try {
      await savePosition(disk, {
        startedMs: this.#startedMs,
        ...this.#scrub.passed,
        hasEnded: this.#ended !== null,
        lastCompleteMs: this.#lastCompleteMs,
      });
      this.#isSaveFailing = false;
    } catch (error) {
      const { diskId } = this.#source;
      if (!this.#isSaveFailing) logger.warn({ diskId, error }, 'cannot save the scrub position');
      this.#isSaveFailing = true;
    }
  }

  #isStopping(): boolean {
    return this.#stop.signal.aborted;
  }

  /** Waits until the next scrub is due, in steps, because a timer is limited to 24 days. */
  async #rest(): Promise<void> {
    for (;;) {
      const restMs = this.#scrub?.restMs(this.#options.clock.monotonicMs()) ?? 0;
      if (restMs === 0) return;
      await this.#sleep(Math.min(restMs, REST_STEP_MS));
    }
  }

  async #sleep(delayMs: number): Promise<void> {
    if (this.#stop.signal.aborted) throw this.#stop.signal.reason;
    if (delayMs > 0) await this.#options.clock.sleep(delayMs, this.#stop.signal);
  }
}
