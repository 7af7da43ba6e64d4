import { EventConsumer, indexGroupsOf, readEventLogs } from '@azimuth/cluster-client';
import type { ClusterView, MetadataClient } from '@azimuth/cluster-client';
import { addTo, groupBy, isBug, Tally } from '@azimuth/common';
import type { Logger } from '@azimuth/common';
import { DETAILED_CONSUMER, isListenerConsumer } from '@azimuth/records';
import type { EventLogSummary, VersionEvent } from '@azimuth/records';

/** Most concurrent event log readers per account and target. Each delivers one batch. */
const READERS_OF_ACCOUNT_MAX = 8;
const READERS_OF_TARGET_MAX = 32;
/** Paces full scans for undelivered events: mean subscriptions checked per dispatch round. */
const SCANNED_PER_ROUND = 500;
/**
 * Other gateways start to help with delivery when the event backlog exceeds `alone`, and stop when
 * it falls to `shared`. The gap is wide because moving work between gateways duplicates events.
 */
const BEHIND_EVENTS = { alone: 2_000, shared: 20 };
/** One metric label for all missing or forbidden targets, since tenants can invent any names. */
const BLOCKED = `${DETAILED_CONSUMER}:blocked`;

/** A consumer of the events of one bucket. */
export interface Subscription {
  readonly bucketId: string;
  readonly owner: string;
  readonly consumer: string;
  /** True while the notification target is missing or forbidden to `owner`. Events stay queued. */
  readonly isBlocked: boolean;
  /** Resolves when all events are handled. A batch may come again after a failure. */
  handle(events: readonly VersionEvent[], signal: AbortSignal): Promise<void>;
  /** Called when the log has dropped events that this consumer had not handled. */
  onGap(): void;
}

interface DispatcherOptions {
  readonly metadata: MetadataClient;
  readonly view: Pick<ClusterView, 'map'>;
  /** Returns all event subscriptions. The array is the same object until they change. */
  readonly subscriptions: () => readonly Subscription[];
  readonly logger: Logger;
  readonly onBug: (error: Error) => void;
  /** Called when a healthy notification target has a backlog, to ask other gateways for help. */
  readonly onBehind: () => void;
}

interface Reader {
  readonly group: string;
  readonly subscription: Subscription;
  readonly abort: AbortController;
  readonly ended: Promise<void>;
}

interface Subscribed {
  readonly all: readonly Subscription[];
  readonly byBucket: ReadonlyMap<string, readonly Subscription[]>;
  /** One subscription from each set that shares a concurrency limit (same account and target). */
  readonly pools: readonly Subscription[];
}

/** How far a notification subscription lags behind the event log of one Raft group. */
interface Backlog {
  readonly group: string;
  readonly subscription: Subscription;
  /** The number of undelivered events; null if the consumer is not registered. */
  readonly waiting: number | null;
}

const targetOf = ({ consumer, isBlocked }: Subscription): string =>
  isBlocked ? BLOCKED : consumer;

/** Feeds the event logs to their subscriptions (N-5). Gateways divide the work by index group. */
export class Dispatcher {
  /** Undelivered event counts by target. Missing or forbidden targets are summed as `BLOCKED`. */
  backlog: ReadonlyMap<string, number> = new Map();
  readonly #options: DispatcherOptions;
  readonly #readers = new Map<string, Reader>();
  /** Counts the running event log readers per notification target, in total and by account. */
  readonly #counts = new Tally();
  /** For each event log with undelivered events, the last dispatch round in which it was read. */
  #servedRounds = new Map<string, number>();
  #round = 0;
  #behindEvents = Infinity;
  #scanRound = -Infinity;
  #lastSubscribed = indexSubscriptions([]);

  constructor(options: DispatcherOptions) {
    this.#options = options;
  }

  /**
   * Starts background readers for the bucket event logs that have undelivered events. Most rounds
   * fetch only logs that can get a reader, so idle or stuck subscriptions cost almost nothing.
   *
   * @param owns true for the index groups of this process
   */
  async dispatch(owns: (group: string) => boolean, signal: AbortSignal): Promise<void> {
    const { metadata, view } = this.#options;
    const allGroups = indexGroupsOf(view.map());
    const groups = allGroups.filter(owns);
    if (allGroups.length > 1)
      this.#behindEvents = BEHIND_EVENTS[groups.length < allGroups.length ? 'shared' : 'alone'];
    const { all, pools } = this.#subscribed();
    this.#round += 1;
    const isScan = (this.#round - this.#scanRound) * SCANNED_PER_ROUND >= all.length;
    const waitingFor = isScan
      ? undefined
      : pools
          .filter((each) => this.#hasCapacity(each))
          .map(({ owner, consumer }) => [owner, consumer] as const);
    // An index group without a leader must not stop the others.
    const logs = await Promise.all(
      groups.map((group) =>
        readEventLogs(metadata, group, signal, { waitingFor }).catch(() => null),
      ),
    );
    signal.throwIfAborted();
    for (const { group, subscription, abort } of this.#readers.values()) {
      const isChanged = this.#present(subscription)?.isBlocked !== subscription.isBlocked;
      if (isChanged || !groups.includes(group)) abort.abort();
    }
    const backlogs = groups.flatMap((group, index) =>
      logs[index] == null ? [] : this.#backlogsIn(group, logs[index], isScan),
    );
    const due = backlogs
      .filter(
        ({ subscription, waiting }) => waiting === null || (waiting > 0 && !subscription.isBlocked),
      )
      .map((entry) => {
        const name = `${entry.group} ${entry.subscription.bucketId} ${entry.subscription.consumer}`;
        return { ...entry, name, round: this.#servedRounds.get(name) ?? 0 };
      });
    if (isScan) {
      this.#scanRound = this.#round;
      this.backlog = backlogOf(backlogs);
      this.#servedRounds = new Map(due.map(({ name, round }) => [name, round]));
    }
    for (const { name, group, subscription, waiting } of due.sort((a, b) => a.round - b.round))
      this.#start(name, group, subscription, waiting !== null);
  }

  async stop(): Promise<void> {
    const readers = [...this.#readers.values()];
    for (const { abort } of readers) abort.abort();
    this.backlog = new Map();
    this.#scanRound = -Infinity;
    await Promise.all(readers.map(({ ended }) => ended));
  }

  /** True if `consumer`, a cursor in the bucket's event log, has outlived its subscription. */
  isAbandoned(bucketId: string, consumer: string): boolean {
    if (isListenerConsumer(consumer)) return false;
    return consumer.startsWith(DETAILED_CONSUMER) && !this.#present({ bucketId, consumer });
  }

  #subscribed(): Subscribed {
    const all = this.#options.subscriptions();
    if (all !== this.#lastSubscribed.all) this.#lastSubscribed = indexSubscriptions(all);
    return this.#lastSubscribed;
  }

  #present({
    bucketId,
    consumer,
  }: Pick<Subscription, 'bucketId' | 'consumer'>): Subscription | undefined {
    return this.#subscribed()
      .byBucket.get(bucketId)
      ?.find((each) => each.consumer === consumer);
  }

  /** Counts each subscription's unread events. Skips buckets absent from `logs` unless `isScan`. */
  #backlogsIn(group: string, logs: readonly EventLogSummary[], isScan: boolean): Backlog[] {
    const { byBucket } = this.#subscribed();
    const logOf = new Map(logs.map((log) => [log.bucketId, log]));
    return [...(isScan ? byBucket : logOf).keys()].flatMap((bucketId) => {
      const { next = 0, consumers = [] } = logOf.get(bucketId) ?? {};
      return (byBucket.get(bucketId) ?? []).map((subscription) => {
        const position = consumers.find(({ name }) => name === subscription.consumer)?.position;
        return { group, subscription, waiting: position === undefined ? null : next - position };
      });
    });
  }

  #start(name: string, group: string, subscription: Subscription, isRegistered: boolean): void {
    const { bucketId, owner, consumer } = subscription;
    if (this.#readers.has(name) || !this.#hasCapacity(subscription)) return;
    this.#count(subscription, 1);
    const abort = new AbortController();
    const { signal } = abort;
    const log = new EventConsumer(this.#options.metadata, {
      indexGroups: [group],
      bucketId,
      owner,
      name: consumer,
    });
    const ended = (
      isRegistered ? this.#readBatch(log, group, subscription, signal) : log.register({ signal })
    )
      .catch((error: unknown) => {
        if (isBug(error)) this.#options.onBug(error);
        else if (!signal.aborted)
          this.#options.logger.info(
            { bucketId, consumer, error },
            'cannot read events; will retry',
          );
      })
      .finally(() => {
        this.#readers.delete(name);
        this.#count(subscription, -1);
      });
    this.#readers.set(name, { group, subscription, abort, ended });
    this.#servedRounds.set(name, this.#round);
  }

  #hasCapacity(subscription: Subscription): boolean {
    const [ofTarget = 0, ofAccount = 0] = poolsOf(subscription).map((pool) =>
      this.#counts.of(pool),
    );
    return (
      ofAccount === 0 || (ofAccount < READERS_OF_ACCOUNT_MAX && ofTarget < READERS_OF_TARGET_MAX)
    );
  }

  #count(subscription: Subscription, change: 1 | -1): void {
    for (const pool of poolsOf(subscription)) this.#counts.add(pool, change);
  }

  async #readBatch(
    log: EventConsumer,
    group: string,
    started: Subscription,
    signal: AbortSignal,
  ): Promise<void> {
    const cursor = await log.open(group, { signal });
    const waiting = cursor.end - cursor.position;
    const { events, isGap } = await cursor.read({ signal });
    // Reload the subscription after the read: stale filters could drop events that new ones want.
    const subscription = this.#present(started);
    if (subscription === undefined || subscription.isBlocked) return;
    if (isGap) subscription.onGap();
    await subscription.handle(
      events.filter(({ isMoved }) => !isMoved),
      signal,
    );
    await cursor.advance(cursor.position, { signal });
    if (waiting >= this.#behindEvents) this.#options.onBehind();
  }
}

function poolsOf(subscription: Subscription): readonly [ofTarget: string, ofAccount: string] {
  const target = targetOf(subscription);
  return [target, `${target} ${subscription.owner}`];
}

function indexSubscriptions(all: readonly Subscription[]): Subscribed {
  const usable = all.filter(({ isBlocked }) => !isBlocked);
  const pools = new Map(usable.map((each) => [poolsOf(each)[1], each]));
  return { all, byBucket: groupBy(all, ({ bucketId }) => bucketId), pools: [...pools.values()] };
}

function backlogOf(backlogs: readonly Backlog[]): ReadonlyMap<string, number> {
  const backlog = new Map<string, number>();
  for (const entry of backlogs) addTo(backlog, targetOf(entry.subscription), entry.waiting ?? 0);
  return backlog;
}
