import { EventConsumer, indexGroupsOf, readEventLogs } from '@azimuth/clients';
import type { ClusterView, MetadataClient } from '@azimuth/clients';
import { isBug } from '@azimuth/common';
import type { Logger } from '@azimuth/common';
import { DETAILED_CONSUMER } from '@azimuth/proto';
import type { EventLogSummary, VersionEvent } from '@azimuth/proto';

/**
 * Each reader holds one batch of events. A dead target takes only its own readers, and an account
 * gets its first reader of a target however many the other accounts hold.
 */
const READERS_OF_ACCOUNT_MAX = 8;
const READERS_OF_TARGET_MAX = 32;
/** Stands for all blocked subscriptions. Tenants choose their names, so those are no labels. */
const BLOCKED = `${DETAILED_CONSUMER}:blocked`;

/** A consumer of the events of one bucket. */
export interface Subscription {
  readonly bucketId: string;
  /** The owner of the bucket. */
  readonly owner: string;
  readonly consumer: string;
  /** True while the target is missing, or not for this account. The events wait in the log. */
  readonly isBlocked: boolean;
  /** Resolves when all events are handled. A batch may come again after a failure. */
  handle(events: readonly VersionEvent[], signal: AbortSignal): Promise<void>;
  /** Called when the log has dropped events that this consumer had not handled. */
  onGap(): void;
}

interface DispatcherOptions {
  readonly metadata: MetadataClient;
  readonly view: Pick<ClusterView, 'map'>;
  /** The subscriptions of the present configurations. */
  readonly subscriptions: () => readonly Subscription[];
  readonly logger: Logger;
  /** Hears of a bug that ended the round of a reader. */
  readonly onBug: (error: Error) => void;
}

interface Reader {
  readonly subscription: Subscription;
  readonly abort: AbortController;
  readonly ended: Promise<void>;
}

const idOf = ({ bucketId, consumer }: Pick<Subscription, 'bucketId' | 'consumer'>): string =>
  `${bucketId} ${consumer}`;

const targetOf = ({ consumer, isBlocked }: Subscription): string =>
  isBlocked ? BLOCKED : consumer;

/** Hands the event logs to their subscriptions (N-5). One process of a cluster runs it. */
export class Dispatcher {
  /** The events that wait, by consumer or `BLOCKED`, as of the last round. */
  backlog: ReadonlyMap<string, number> = new Map();
  readonly #options: DispatcherOptions;
  readonly #readers = new Map<string, Reader>();
  /** The number of readers by target, and by target and owner. */
  readonly #counts = new Map<string, number>();
  /** For each log with a backlog, the round in which it last had a reader. */
  #servedRounds = new Map<string, number>();
  #round = 0;

  constructor(options: DispatcherOptions) {
    this.#options = options;
  }

  /** Starts readers for the logs with new events. It does not wait for them. */
  async dispatch(signal: AbortSignal): Promise<void> {
    const { metadata, view, subscriptions } = this.#options;
    const groups = indexGroupsOf(view.map());
    // A group without a leader must not stop the others.
    const logs = await Promise.all(
      groups.map((group) => readEventLogs(metadata, group, signal).catch(() => null)),
    );
    signal.throwIfAborted();
    const wanted = new Map(subscriptions().map((each) => [idOf(each), each]));
    for (const { subscription, abort } of this.#readers.values())
      if (wanted.get(idOf(subscription))?.isBlocked !== subscription.isBlocked) abort.abort();
    const backlog = new Map<string, number>();
    const due = groups.flatMap((group, index) => {
      if (logs[index] == null) return [];
      const waiting = waitingEvents(logs[index]);
      return [...wanted].flatMap(([id, subscription]) => {
        const target = targetOf(subscription);
        backlog.set(target, (backlog.get(target) ?? 0) + (waiting.get(id) ?? 0));
        const name = `${group} ${id}`;
        return waiting.get(id) === 0 || (subscription.isBlocked && waiting.has(id))
          ? []
          : [
              {
                name,
                group,
                subscription,
                isRegistered: waiting.has(id),
                round: this.#servedRounds.get(name) ?? 0,
              },
            ];
      });
    });
    this.backlog = backlog;
    this.#round += 1;
    this.#servedRounds = new Map(due.map(({ name, round }) => [name, round]));
    for (const { name, group, subscription, isRegistered } of due.sort((a, b) => a.round - b.round))
      this.#start(name, group, subscription, isRegistered);
  }

  async stop(): Promise<void> {
    const readers = [...this.#readers.values()];
    for (const { abort } of readers) abort.abort();
    this.backlog = new Map();
    await Promise.all(readers.map(({ ended }) => ended));
  }

  #start(name: string, group: string, subscription: Subscription, isRegistered: boolean): void {
    const { bucketId, owner, consumer } = subscription;
    if (this.#readers.has(name) || !this.#hasRoom(subscription)) return;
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
    this.#readers.set(name, { subscription, abort, ended });
    this.#servedRounds.set(name, this.#round);
  }

  #hasRoom(subscription: Subscription): boolean {
    const [ofTarget = 0, ofAccount = 0] = poolsOf(subscription).map((pool) =>
      this.#counts.get(pool),
    );
    return (
      ofAccount === 0 || (ofAccount < READERS_OF_ACCOUNT_MAX && ofTarget < READERS_OF_TARGET_MAX)
    );
  }

  #count(subscription: Subscription, change: 1 | -1): void {
    for (const pool of poolsOf(subscription)) {
      const count = (this.#counts.get(pool) ?? 0) + change;
      if (count === 0) this.#counts.delete(pool);
      else this.#counts.set(pool, count);
    }
  }

  async #readBatch(
    log: EventConsumer,
    group: string,
    { bucketId, consumer }: Subscription,
    signal: AbortSignal,
  ): Promise<void> {
    const cursor = await log.open(group, { signal });
    const { events, isGap } = await cursor.read({ signal });
    // After the read: older rules could drop an event that a new rule asks for.
    const subscription = this.#options
      .subscriptions()
      .find((each) => each.bucketId === bucketId && each.consumer === consumer);
    if (subscription === undefined || subscription.isBlocked) return;
    if (isGap) subscription.onGap();
    await subscription.handle(events, signal);
    await cursor.advance(cursor.position, { signal });
  }
}

function poolsOf(subscription: Subscription): readonly [ofTarget: string, ofAccount: string] {
  const target = targetOf(subscription);
  return [target, `${target} ${subscription.owner}`];
}

function waitingEvents(logs: readonly EventLogSummary[]): ReadonlyMap<string, number> {
  return new Map(
    logs.flatMap(({ bucketId, next, consumers }) =>
      consumers.map(
        ({ name, position }) => [idOf({ bucketId, consumer: name }), next - position] as const,
      ),
    ),
  );
}

/**
 * Removes the consumers that have no subscription now and had none at the call before: a consumer
 * is registered shortly before its configuration. Returns the suspects for the next call.
 */
export async function removeAbandonedConsumers(
  { metadata, view, subscriptions }: Omit<DispatcherOptions, 'onBug'>,
  suspects: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<ReadonlySet<string>> {
  const found = new Set<string>();
  for (const group of indexGroupsOf(view.map())) {
    const logs = await readEventLogs(metadata, group, signal);
    const wanted = new Set(subscriptions().map(idOf));
    for (const { bucketId, consumers } of logs) {
      for (const { name } of consumers) {
        const id = idOf({ bucketId, consumer: name });
        if (!name.startsWith(DETAILED_CONSUMER) || wanted.has(id)) continue;
        if (suspects.has(id))
          await new EventConsumer(metadata, { indexGroups: [group], bucketId, name }).remove({
            signal,
          });
        else found.add(id);
      }
    }
  }
  return found;
}
