import {
  EventConsumer,
  findScan,
  neededHorizons,
  readReplicationBacklog,
  recoveryPointOf,
} from '@azimuth/cluster-client';
import type { CallOptions, EventCursor, MetadataClient } from '@azimuth/cluster-client';
import { AssertionError, backoffMs, hasCode, isNoQuorum } from '@azimuth/common';
import type { Clock, FairSemaphore, Logger, Random } from '@azimuth/common';
import { isFutureDated, REPLICATION_CONSUMER } from '@azimuth/records';
import type { ReplicationRule } from '@azimuth/s3-protocol';

import { CongestionWindow } from './congestion-window';
import { CopyQueue } from './copy-queue';
import type { CopyTask } from './copy-queue';
import { copyVersion, markFailed, markOverdue } from './copy-version';
import type { CopyContext } from './copy-version';
import { DestinationError } from './destination/destination';
import type { Destination, VersionContent } from './destination/destination';
import type { EventLogWatch } from './event-log-watch';
import type { ReplicationMetrics } from './replication-metrics';
import type { ContentRequest } from './version-content';
import { Wakeup } from './wakeup';

/** Maximum events that a stream buffers per index group. */
const EVENTS_MAX = 10_000;
/** Interval at which a busy stream checkpoints its event log position. */
const PROGRESS_MS = 500;
const RETRY = { baseMs: 200, maxMs: 30_000 };
const PROBE = { baseMs: 1_000, maxMs: 60_000 };
/** The only threshold that S3 Replication Time Control has. */
const THRESHOLD_MS = 15 * 60_000;
const THRESHOLD_CHECK_MS = 30_000;
const HORIZON_CHECK_MS = 30_000;

export interface StreamSource {
  readonly bucket: string;
  readonly bucketId: string;
  /** The bucket's owner account. The replication worker shares its capacity fairly among owners. */
  readonly owner: string;
  /** Name of the destination bucket. */
  readonly name: string;
  readonly rules: readonly ReplicationRule[];
}

export interface StreamContext {
  readonly metadata: MetadataClient;
  readonly indexGroups: readonly string[];
  /** A poller for new object events in each index group whose keys this process replicates. */
  readonly logs: ReadonlyMap<string, EventLogWatch>;
  readonly contentOf: (
    bucket: string,
    version: Omit<ContentRequest, 'bucket'>,
  ) => Promise<VersionContent>;
  /** Limits the body memory, in bytes, of all streams together. */
  readonly memory: FairSemaphore;
  readonly copies: FairSemaphore;
  /** Maximum concurrent copies from one bucket to one destination, across all workers. */
  readonly copiesMax: number;
  readonly metrics: ReplicationMetrics;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/**
 * Replicates a bucket's versions to one destination, until `close`. Replication workers partition a
 * stream by index group. A key has one index group, so its versions keep their order.
 *
 * S1 The stored event log position never passes an unhandled event, so a worker that takes over
 *    loses nothing. Two workers on the same partition only duplicate work.
 * S2 After a temporary failure, the version stays PENDING and is retried indefinitely.
 * S3 When an operator must fix the destination, the queued versions become FAILED with the reason.
 *    They stay queued, and are copied when the destination accepts copies again.
 * S4 A version that the fixed destination still rejects leaves the queue as FAILED, so that it does
 *    not block the others.
 * S5 If the destination rejects a version as future-dated, it is retried once that date is allowed.
 */
export class ReplicationStream {
  readonly #source: StreamSource;
  readonly #context: StreamContext;
  readonly #copying: CopyContext;
  readonly #ending = new AbortController();
  readonly #consumer: EventConsumer;
  readonly #cursors = new Map<string, EventCursor>();
  readonly #stored = new Map<string, number>();
  readonly #queue = new CopyQueue(EVENTS_MAX);
  /** The fraction of the index groups whose changes this process replicates. */
  readonly #share: number;
  readonly #window: CongestionWindow;
  readonly #queueShrunk = new Wakeup();
  readonly #running = new Set<Promise<void>>();
  /**
   * Copies that failed with an error that seemed to affect the whole destination bucket. If one
   * fails again once the bucket is healthy, we give up on it, so it cannot block the others (S4).
   */
  readonly #refused = new WeakSet<CopyTask>();
  /** Running backoff timers, which block new copies. Not a deadline, as timers can fire early. */
  #pauses = 0;
  /** Why the destination takes no copies; null while it does. */
  #obstacle: string | null = null;
  /** Copy tasks that wait until the destination is fixed. */
  #parked: CopyTask[] = [];
  /** Number of health checks of the destination since a version was last copied to it. */
  #probes = 0;
  /** Whether our replication progress is saved, being saved, or has changed since a save began. */
  #progress: 'stored' | 'storing' | 'outdated' = 'stored';
  #completeMs = 0;
  #revokedMs = 0;
  /** Counts the versions that have left the queue as FAILED. */
  #failures = 0;
  #nextBacklogMs = -Infinity;
  readonly #overdue = new WeakSet<CopyTask>();

  constructor(source: StreamSource, destination: Destination, context: StreamContext) {
    const { metadata, contentOf, memory, logs, indexGroups } = context;
    this.#source = source;
    this.#context = context;
    this.#copying = {
      ...source,
      metadata,
      destination,
      contentOf: (version) => contentOf(source.bucket, version),
      memory,
      signal: this.#signal,
      recoveryPoint: () => this.#recoveryPoint(),
    };
    this.#share = logs.size / indexGroups.length;
    this.#window = new CongestionWindow(Math.ceil(context.copiesMax * this.#share), context.random);
    const name = REPLICATION_CONSUMER + source.name;
    this.#consumer = new EventConsumer(metadata, { ...source, name, indexGroups });
  }

  get #signal(): AbortSignal {
    return this.#ending.signal;
  }

  get inFlight(): number {
    return this.#running.size;
  }

  /** Stops `run`. Running copies are aborted; the stream's next owner repeats them. */
  close(): void {
    this.#ending.abort();
  }

  /**
   * Runs until `close`.
   *
   * @param retriesFailed true to resend all versions whose replication status is FAILED
   * @throws StoreError NOT_FOUND if the stream's event log cursor was deleted; start a new stream
   */
  async run({ retriesFailed }: { readonly retriesFailed: boolean }): Promise<void> {
    try {
      await this.#retry(() => this.#register());
      if (retriesFailed) await this.#retry(() => this.#request('replication-retry'));
      const groups = [...this.#context.logs];
      await Promise.all([
        this.#watchThreshold(),
        this.#watchHorizon(),
        ...groups.map(([group, log]) => this.#follow(group, log)),
      ]);
    } finally {
      this.close();
      await Promise.all(this.#running);
      this.#copying.destination.close();
      await this.#storeProgress({ timeoutMs: PROGRESS_MS }).catch(() => undefined);
    }
  }

  /**
   * Opens the event logs, registering as their consumer if needed. Versions older than the
   * registration need a bucket scan. It is requested before registering, so that a crash cannot
   * skip it, and again after, to cover versions written in between.
   */
  async #register(): Promise<void> {
    try {
      await this.#openCursors();
    } catch (error) {
      if (!hasCode(error, 'NOT_FOUND')) throw error;
      await this.#requestAll();
      await this.#consumer.register({ signal: this.#signal });
      await this.#requestAll();
      await this.#openCursors();
    }
  }

  /** Opens a cursor on each index group's event log. Groups without a quorum are retried later. */
  async #openCursors(): Promise<void> {
    for (const group of this.#context.logs.keys()) {
      await this.#openCursor(group).catch((error: unknown) => {
        if (!isNoQuorum(error)) throw error;
      });
    }
  }

  async #openCursor(group: string): Promise<EventCursor> {
    const cursor = await this.#consumer.open(group, { signal: this.#signal });
    this.#cursors.set(group, cursor);
    return cursor;
  }

  async #requestAll(): Promise<void> {
    await this.#request('replication-pending');
    await this.#request('replication-retry');
  }

  /** Starts a curator scan that requeues the bucket's PENDING or FAILED versions. */
  async #request(purpose: 'replication-pending' | 'replication-retry'): Promise<void> {
    const { bucket, bucketId } = this.#source;
    await this.#context.metadata.root('BeginBucketScan', { bucket, bucketId, purpose });
  }

  async #follow(group: string, log: EventLogWatch): Promise<void> {
    const signal = this.#signal;
    const { bucketId, name } = this.#source;
    const cursor = this.#cursors.get(group) ?? (await this.#retry(() => this.#openCursor(group)));
    while (cursor !== null && !signal.aborted) {
      if (!this.#queue.hasCapacity(group)) {
        await this.#queueShrunk.wait(signal);
        continue;
      }
      const batch = await this.#retry(() => cursor.read({ signal }));
      if (batch === null) return;
      if (batch.isGap) await this.#retry(() => this.#requestAll());
      if (batch.events.some(({ event }) => event === 'copy-requested')) {
        await this.#retry(() => this.#noteRepair());
      }
      this.#queue.add(group, batch.events);
      this.#unpark(batch.events);
      this.#copyNext();
      if (batch.events.length > 0) {
        // Save our event log position, which has already moved past events that need no copy.
        this.#storeSoon();
        continue;
      }
      const { position } = cursor;
      await log.changed({ bucketId, consumer: REPLICATION_CONSUMER + name, position }, signal);
    }
  }

  /** Flags queued copies that are overdue, even if an outage prevents any attempt. */
  async #watchThreshold(): Promise<void> {
    while (!this.#signal.aborted) {
      for (const task of this.#queue.tasks()) await this.#retry(() => this.#checkThreshold(task));
      await this.#context.clock.sleep(THRESHOLD_CHECK_MS, this.#signal).catch(() => undefined);
    }
  }

  /** Periodically retries versions whose timestamps the destination rejected as future (S5). */
  async #watchHorizon(): Promise<void> {
    let handled = -1;
    while (!this.#signal.aborted) {
      await this.#context.clock.sleep(HORIZON_CHECK_MS, this.#signal).catch(() => undefined);
      const failures = this.#failures;
      if (failures !== handled && (await this.#retry(() => this.#retryFutureDated())) === true)
        handled = failures;
    }
  }

  /** Requeues versions rejected as ahead of the destination's clock. False if they still are. */
  async #retryFutureDated(): Promise<boolean> {
    const { metadata, indexGroups } = this.#context;
    const { destination, signal } = this.#copying;
    if (destination.acceptsTime === undefined) return true;
    const bucket = { ...this.#source, indexGroups };
    const { rules } = await readReplicationBacklog(metadata, bucket, { signal });
    const needed = neededHorizons(rules).find((each) => each.destination === bucket.name);
    if (needed === undefined) return true;
    const endMs = Date.parse(`${needed.day}T23:59:59.999Z`);
    if (!(await destination.acceptsTime(endMs, signal))) return false;
    await this.#request('replication-retry');
    return true;
  }

  async #checkThreshold(task: CopyTask): Promise<void> {
    const isInTime = this.#context.clock.wallMs() - task.sinceMs < THRESHOLD_MS;
    if (isInTime || this.#overdue.has(task)) return;
    await markOverdue(this.#copying, task);
    this.#overdue.add(task);
  }

  #copyNext(): void {
    if (this.#pauses > 0) return;
    while (this.#running.size < this.#window.size && !this.#signal.aborted) {
      const task = this.#queue.start();
      if (task === null) return;
      const running = this.#handle(task).finally(() => {
        this.#running.delete(running);
        this.#copyNext();
      });
      this.#running.add(running);
    }
  }

  async #handle(task: CopyTask): Promise<void> {
    const { round } = this.#window;
    try {
      if (this.#obstacle === null) await this.#copy(task);
      else await this.#park(task, this.#obstacle);
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      if (this.#signal.aborted) return;
      if (error instanceof DestinationError && error.scope === 'bucket') {
        this.#refused.add(task);
        this.#stopAt(error.reason);
        // Requeue the task. After `#stopAt`, it will mark its version FAILED instead of copying.
        this.#queue.postpone(task);
        this.#queue.resume(task);
      } else {
        this.#tryLater(task, round, error);
      }
    }
  }

  async #copy(task: CopyTask): Promise<void> {
    const { metrics, copies } = this.#context;
    await this.#checkThreshold(task);
    const copy = () => copyVersion(this.#copying, task, this.#refused.has(task));
    const outcome = await copies.run(copy, this.#source.owner, 1, this.#signal);
    if (outcome.kind === 'copied') {
      metrics.operations.inc();
      metrics.bytes.inc(outcome.sizeBytes);
    }
    if (outcome.kind === 'failed') {
      metrics.failures.inc({ reason: outcome.reason });
      this.#failures += 1;
    }
    // A task that sent nothing says nothing about the destination's health.
    if (outcome.kind !== 'none') {
      if (this.#window.isStalled) this.#context.logger.info(this.#names(), 'replication resumed');
      this.#window.succeed();
      this.#probes = 0;
    }
    this.#queue.finish(task);
    this.#queueShrunk.notify();
    this.#storeSoon();
  }

  /** Marks a version FAILED, but keeps its task to retry once the destination accepts copies. */
  async #park(task: CopyTask, reason: string): Promise<void> {
    await markFailed(this.#copying, task, reason);
    this.#queue.postpone(task);
    if (this.#obstacle === null) this.#queue.resume(task);
    else this.#parked.push(task);
  }

  /**
   * Reruns these keys' copy tasks that are waiting (parked) for a broken destination. The event may
   * be a retry request, which resets a version from FAILED to PENDING. Unless its task runs and
   * fails again, that status would hide the failure.
   */
  #unpark(events: readonly { readonly key: string }[]): void {
    if (this.#parked.length === 0) return;
    const keys = new Set(events.map(({ key }) => key));
    for (const task of this.#parked) if (keys.has(task.key)) this.#queue.resume(task);
    this.#parked = this.#parked.filter(({ key }) => !keys.has(key));
  }

  #tryLater(task: CopyTask, round: number, error: unknown): void {
    const { random, logger, metrics } = this.#context;
    metrics.retries.inc();
    logger.debug({ ...this.#names(), key: task.key, error }, 'cannot copy a version yet');
    const wasStalled = this.#window.isStalled;
    const pauseMs = this.#window.fail(round);
    if (this.#window.isStalled && !wasStalled) {
      logger.warn({ ...this.#names(), error }, 'replication is stalled; retrying');
    }
    if (pauseMs > 0) {
      this.#pauses += 1;
      this.#after(pauseMs, () => (this.#pauses -= 1));
    }
    this.#queue.postpone(task);
    this.#after(backoffMs(task.attempts, RETRY, random), () => this.#queue.resume(task));
  }

  #after(delayMs: number, action: () => void): void {
    this.#context.clock.sleep(delayMs, this.#signal).then(
      () => {
        action();
        this.#copyNext();
      },
      () => undefined,
    );
  }

  #stopAt(reason: string): void {
    const wasOpen = this.#obstacle === null;
    this.#obstacle = reason;
    if (!wasOpen) return;
    this.#context.logger.warn(
      { ...this.#names(), reason },
      'the destination bucket takes no copies until it is fixed',
    );
    this.#context.metrics.failures.inc({ reason });
    void this.#waitUntilFixed();
  }

  async #waitUntilFixed(): Promise<void> {
    const { clock, random, logger } = this.#context;
    const signal = this.#signal;
    while (!signal.aborted) {
      await clock.sleep(backoffMs(this.#probes, PROBE, random), signal).catch(() => undefined);
      this.#probes += 1;
      try {
        await this.#copying.destination.check(signal);
        break;
      } catch (error) {
        if (error instanceof AssertionError) throw error;
        const isObstacle = error instanceof DestinationError && error.scope === 'bucket';
        if (isObstacle) this.#obstacle = error.reason;
      }
    }
    if (signal.aborted) return;
    logger.info(this.#names(), 'the destination bucket takes copies again');
    this.#obstacle = null;
    for (const task of this.#parked.splice(0)) this.#queue.resume(task);
    this.#copyNext();
  }

  #storeSoon(): void {
    const isIdle = this.#progress === 'stored';
    this.#progress = 'outdated';
    if (!isIdle) return;
    this.#storeUntilCurrent().catch((error: unknown) => {
      // NOT_FOUND means that our event subscription was removed. Leave that to the read loop.
      if (!hasCode(error, 'NOT_FOUND')) throw error;
    });
  }

  async #storeUntilCurrent(): Promise<void> {
    const signal = this.#signal;
    while (this.#progress === 'outdated') {
      await this.#context.clock.sleep(PROGRESS_MS, signal).catch(() => undefined);
      this.#progress = 'storing';
      await this.#retry(async () => {
        await this.#storeProgress({ signal });
        await this.#advanceRecoveryPoint();
      });
    }
    this.#progress = 'stored';
  }

  /**
   * Returns the time before which all writes have reached the destination, to send with each
   * replication request. A backward clock step can leave it in the future, which the destination
   * would reject, so it is then reset to 0 (unknown).
   */
  #recoveryPoint(): ReturnType<CopyContext['recoveryPoint']> {
    const nowMs = Math.floor(this.#context.clock.wallMs());
    if (isFutureDated(this.#completeMs, nowMs)) this.#completeMs = 0;
    if (isFutureDated(this.#revokedMs, nowMs)) this.#revokedMs = nowMs;
    return { completeMs: this.#completeMs, revokedMs: this.#revokedMs };
  }

  async #advanceRecoveryPoint(): Promise<void> {
    const { metadata, indexGroups, clock } = this.#context;
    // Reading the backlog queries all index groups. To bound the total load, a worker that
    // replicates only a fraction (`#share`) of them reads it less often.
    if (clock.monotonicMs() < this.#nextBacklogMs) return;
    this.#nextBacklogMs = clock.monotonicMs() + PROGRESS_MS / this.#share - PROGRESS_MS;
    const bucket = { ...this.#source, indexGroups };
    const readMs = Math.floor(clock.wallMs());
    const backlog = await readReplicationBacklog(metadata, bucket, { signal: this.#signal });
    this.#revokedMs = Math.max(this.#revokedMs, backlog.repair?.startedMs ?? 0);
    this.#completeMs = recoveryPointOf(backlog, bucket.name, readMs) ?? this.#completeMs;
  }

  /**
   * Sets `#revokedMs` to when we last began to resend versions that the destination had lost. We
   * regularly tell the destination up to what time it has all versions. Sending `#revokedMs` too
   * tells it to distrust such reports from before the loss was found.
   */
  async #noteRepair(): Promise<void> {
    const query = { bucketId: this.#source.bucketId, purpose: 'replication-repair' } as const;
    const repair = await findScan(this.#context.metadata, query, { signal: this.#signal });
    this.#revokedMs = Math.max(this.#revokedMs, repair?.startedMs ?? 0);
  }

  /** Saves how far each index group's event log is replicated. Tries all, even if one fails. */
  async #storeProgress(options: CallOptions): Promise<void> {
    const stores = [...this.#cursors].map(async ([group, cursor]) => {
      const position = this.#queue.position(group);
      if (position === null || position === this.#stored.get(group)) return;
      await cursor.advance(position, options);
      this.#stored.set(group, position);
    });
    for (const outcome of await Promise.allSettled(stores)) {
      if (outcome.status === 'rejected') throw outcome.reason as Error;
    }
  }

  /** Retries with backoff until success. Returns null once aborted, and rethrows NOT_FOUND. */
  async #retry<T>(action: () => Promise<T>): Promise<T | null> {
    const { clock, random, logger } = this.#context;
    for (let attempt = 0; !this.#signal.aborted; attempt += 1) {
      try {
        return await action();
      } catch (error) {
        if (error instanceof AssertionError || hasCode(error, 'NOT_FOUND')) throw error;
        logger.debug({ ...this.#names(), error }, 'cannot follow the changes to a bucket yet');
        const delayMs = backoffMs(attempt, RETRY, random);
        await clock.sleep(delayMs, this.#signal).catch(() => undefined);
      }
    }
    return null;
  }

  #names(): { readonly bucket: string; readonly destination: string } {
    return { bucket: this.#source.bucket, destination: this.#source.name };
  }
}
