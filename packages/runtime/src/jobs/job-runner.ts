import type { ClusterView } from '@azimuth/cluster-client';
import {
  AssertionError,
  FairSemaphore,
  hasCode,
  isBug,
  onAbort,
  StoreError,
  untilBeatMs,
} from '@azimuth/common';
import type { Clock, LogFields, Logger } from '@azimuth/common';

import type { Job, Partition, PartitionedJob } from './job';
import type { JobMetrics } from './job-metrics';
import { isPaused } from './paused-jobs';

const RETRY_MS = 5_000;
/** Tolerance for early timers, when an idle cluster limits each job to one run per interval. */
const QUIESCED_SLACK_MS = 10;
const REST_MS_MAX = 500;
const CHANGE_WAIT_MS = 60_000;

export interface JobHost {
  readonly clock: Clock;
  readonly logger: Logger;
  /** If set, jobs wait for the first cluster map, wake when it changes, and can be paused. */
  readonly view?: ClusterView;
  readonly jobMetrics?: JobMetrics;
  /** Jobs wake on multiples of this interval, which batches their wake-ups and network messages. */
  readonly beatMs?: number;
  /** While the cluster is idle, a job runs at most once per `intervalMs`, unless triggered. */
  readonly quiescence?: { readonly isQuiesced: () => boolean; readonly intervalMs: number };
  /** Handles a failed run. The default logs it, and crashes the process on a failed assertion. */
  readonly onFailure?: (error: unknown, fields: LogFields) => void;
}

/**
 * Runs the background jobs of a process. A job may be divided into partitions, such as one per
 * bucket, that run independently. See "Background work" in ARCHITECTURE.md.
 *
 * J1 The runs of one job never overlap, nor do those of one partition.
 * J2 A failed run stops neither its job nor any other.
 * J3 The signal of a run aborts when the runner closes, when an operator pauses the job, and when
 *    another process becomes the owner of the partition.
 */
export class JobRunner {
  readonly #host: JobHost;
  readonly #loops: readonly JobLoop[];
  readonly #stop = new AbortController();

  constructor(jobs: readonly Job[], host: JobHost) {
    this.#host = host;
    this.#loops = jobs.map((job) => new JobLoop(job, host));
  }

  get isClosed(): boolean {
    return this.#stop.signal.aborted;
  }

  start(): void {
    const { view } = this.#host;
    for (const loop of this.#loops) loop.start();
    if (view !== undefined) void this.#watch(view);
  }

  /** Runs the jobs until `signal` aborts, and resolves when they have ended. */
  async run(signal: AbortSignal): Promise<void> {
    this.start();
    await new Promise<void>((resolve) => onAbort(signal, resolve));
    await this.close();
  }

  /** Runs a job now, or right after its current run. */
  wake(name: string): void {
    for (const loop of this.#loops) if (loop.job.name === name) loop.wake();
  }

  /** Aborts all jobs, and resolves when they have stopped. */
  async close(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#loops.map((loop) => loop.close()));
  }

  async #watch(view: ClusterView): Promise<void> {
    while (!this.isClosed) {
      await view.waitForChange(CHANGE_WAIT_MS, this.#stop.signal);
      for (const loop of this.#loops) loop.onChange();
    }
  }
}

interface PartitionRun {
  readonly abort: AbortController;
  readonly ended: Promise<void>;
}

class JobLoop {
  readonly job: Job;
  readonly #host: JobHost;
  readonly #slots: FairSemaphore;
  readonly #partitions = new Map<string, PartitionRun>();
  /** Shared by all runs of the job, so it also cancels async work that outlives its run. */
  #abort = new AbortController();
  #running: Promise<void> | null = null;
  #isWoken = false;
  /** Monotonic time of the last successful run; null if even an idle cluster must run it next. */
  #doneMs: number | null = null;
  #isClosed = false;
  #cancelTimer: () => void = () => undefined;

  constructor(job: Job, host: JobHost) {
    this.job = job;
    this.#host = host;
    this.#slots = new FairSemaphore({ permits: 'slots' in job ? job.slots : 1 });
  }

  start(): void {
    this.#schedule(this.job.isDelayed === true ? this.job.intervalMs : 0);
  }

  wake(): void {
    this.#doneMs = null;
    if (this.#running === null) this.#schedule(0);
    else this.#isWoken = true;
  }

  onChange(): void {
    if (this.#isPaused()) this.#abortAll();
    else if (this.job.wakesOnChange === true) this.wake();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelTimer();
    this.#abortAll();
    await this.#running;
    await Promise.all([...this.#partitions.values()].map(({ ended }) => ended));
  }

  #abortAll(): void {
    cancel(this.#abort);
    for (const { abort } of this.#partitions.values()) cancel(abort);
  }

  #isPaused(): boolean {
    const { view, clock } = this.#host;
    return view !== undefined && isPaused(view, this.job.name, clock.wallMs());
  }

  #schedule(delayMs: number): void {
    if (this.#isClosed) return;
    this.#cancelTimer();
    this.#cancelTimer = this.#host.clock.schedule(delayMs, () => {
      if (this.#mayRest()) {
        // Align an idle job's wakeup with the other periodic timers of this process, to save CPU.
        this.#schedule(Math.max(this.#delayAfter(true), untilBeatMs(this.#host.clock)));
        return;
      }
      if (this.#abort.signal.aborted) this.#abort = new AbortController();
      const { signal } = this.#abort;
      this.#isWoken = false;
      // Start in a microtask, so that `#running` is already set if the job calls `wake`.
      this.#running = Promise.resolve().then(async () => {
        const isDone = await this.#runOnce(signal);
        this.#running = null;
        this.#doneMs = isDone && !this.#isWoken ? this.#host.clock.monotonicMs() : null;
        this.#schedule(this.#isWoken ? 0 : this.#delayAfter(isDone));
      });
    });
  }

  #mayRest(): boolean {
    const { clock, quiescence } = this.#host;
    if (quiescence === undefined || this.#doneMs === null || !quiescence.isQuiesced()) return false;
    const untilMs = untilBeatMs(clock, quiescence.intervalMs);
    return (
      clock.monotonicMs() - this.#doneMs + untilMs <= quiescence.intervalMs + QUIESCED_SLACK_MS
    );
  }

  #delayAfter(isDone: boolean): number {
    const { intervalMs, retryMs = Math.min(intervalMs, RETRY_MS) } = this.job;
    const { clock, beatMs } = this.#host;
    const delayMs = isDone ? intervalMs : retryMs;
    if (beatMs === undefined) return delayMs;
    const periodMs = Math.min(delayMs, beatMs);
    return delayMs - periodMs + untilBeatMs(clock, periodMs);
  }

  async #runOnce(signal: AbortSignal): Promise<boolean> {
    const { job } = this;
    if (this.#host.view?.ageMs() === Infinity) return false;
    if (this.#isPaused()) {
      this.#count('paused');
      return false;
    }
    return this.#attempt({}, signal, () =>
      'run' in job ? job.run(signal) : this.#offer(job, signal),
    );
  }

  async #offer(job: PartitionedJob, signal: AbortSignal): Promise<void> {
    const isOurs = (id: string): boolean => job.owner?.owns(id) ?? true;
    for (const [id, { abort }] of this.#partitions) if (!isOurs(id)) cancel(abort);
    // Note what is running before asking what is due, or work that ends in between would run again.
    const busy = new Set(this.#partitions.keys());
    const due = await job.partitions(signal);
    signal.throwIfAborted();
    for (const each of due) if (!busy.has(each.id) && isOurs(each.id)) this.#begin(job, each);
  }

  #begin({ slots, tranquility = 0, onBusy }: PartitionedJob, partition: Partition): void {
    const { clock } = this.#host;
    const { id, account } = partition;
    const abort = new AbortController();
    const { signal } = abort;
    const gauge = this.#host.jobMetrics?.partitions.labels(this.job.name);
    const ended = this.#slots.acquire(account).then(async (release) => {
      const startMs = clock.monotonicMs();
      await this.#attempt({ partition: id }, signal, () => partition.run(signal));
      const restMs = Math.min(tranquility * (clock.monotonicMs() - startMs), REST_MS_MAX);
      if (restMs > 0 && this.#partitions.size > slots)
        await clock.sleep(restMs, signal).catch(() => null);
      cancel(abort);
      this.#partitions.delete(id);
      if (this.#partitions.size === 0) onBusy?.(false);
      gauge?.dec();
      release();
    });
    this.#partitions.set(id, { abort, ended });
    if (this.#partitions.size === 1) onBusy?.(true);
    gauge?.inc();
  }

  /** Runs `work`, counts its outcome, and returns false if it failed or was aborted. */
  async #attempt(fields: LogFields, signal: AbortSignal, work: () => unknown): Promise<boolean> {
    try {
      signal.throwIfAborted();
      await work();
      this.#count('done');
      return true;
    } catch (error) {
      if (signal.aborted && !isBug(error)) return false;
      this.#count('failed');
      const { logger, onFailure = logJobFailure.bind(null, logger) } = this.#host;
      onFailure(error, { job: this.job.name, ...fields });
      return false;
    }
  }

  #count(outcome: 'done' | 'failed' | 'paused'): void {
    this.#host.jobMetrics?.runs.inc({ name: this.job.name, outcome });
  }
}

function cancel(abort: AbortController): void {
  if (!abort.signal.aborted) abort.abort(new StoreError('CANCELLED'));
}

/** The default of `JobHost.onFailure`. It rethrows a failed assertion. */
export function logJobFailure(logger: Logger, error: unknown, fields: LogFields): void {
  if (error instanceof AssertionError) throw error;
  const isExpected = hasCode(
    error,
    'UNAVAILABLE',
    'TIMEOUT',
    'NOT_LEADER',
    'OVERLOADED',
    'WRONG_GROUP',
  );
  if (isExpected) logger.info({ ...fields, error }, 'job interrupted; will retry');
  else logger.error({ ...fields, error }, 'job failed; will retry');
}
