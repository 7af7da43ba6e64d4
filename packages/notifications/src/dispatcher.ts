import { EventConsumer, indexGroupsOf, readEventLogs } from '@azimuth/clients';
import type { ClusterView, MetadataClient } from '@azimuth/clients';
import { isBug } from '@azimuth/common';
import type { Logger } from '@azimuth/common';
import { DETAILED_CONSUMER } from '@azimuth/proto';
import type { EventLogSummary, VersionEvent } from '@azimuth/proto';

/** Each reader holds one batch of events. A dead target takes only its own readers. */
const READERS_PER_CONSUMER_MAX = 8;

/** A consumer of the events of one bucket. */
export interface Subscription {
  readonly bucketId: string;
  readonly consumer: string;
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

/** Hands the event logs to their subscriptions (N-5). One process of a cluster runs it. */
export class Dispatcher {
  /** The events that wait, by consumer, as of the last round. */
  backlog: ReadonlyMap<string, number> = new Map();
  readonly #options: DispatcherOptions;
  readonly #readers = new Map<string, Reader>();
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
      if (!wanted.has(idOf(subscription))) abort.abort();
    const backlog = new Map<string, number>();
    const due = groups.flatMap((group, index) => {
      if (logs[index] == null) return [];
      const waiting = waitingEvents(logs[index]);
      return [...wanted].flatMap(([id, subscription]) => {
        backlog.set(
          subscription.consumer,
          (backlog.get(subscription.consumer) ?? 0) + (waiting.get(id) ?? 0),
        );
        const name = `${group} ${id}`;
        return waiting.get(id) === 0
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
    const { bucketId, consumer } = subscription;
    const peers = [...this.#readers.values()].filter(
      (reader) => reader.subscription.consumer === consumer,
    );
    if (this.#readers.has(name) || peers.length >= READERS_PER_CONSUMER_MAX) return;
    const abort = new AbortController();
    const { signal } = abort;
    const log = new EventConsumer(this.#options.metadata, {
      indexGroups: [group],
      bucketId,
      name: consumer,
    });
    const ended = (
      isRegistered
        ? this.#readBatch(log, group, idOf(subscription), signal)
        : log.register({ signal })
    )
      .catch((error: unknown) => {
        if (isBug(error)) this.#options.onBug(error);
        else if (!signal.aborted)
          this.#options.logger.info(
            { bucketId, consumer, error },
            'cannot read events; will retry',
          );
      })
      .finally(() => this.#readers.delete(name));
    this.#readers.set(name, { subscription, abort, ended });
    this.#servedRounds.set(name, this.#round);
  }

  async #readBatch(
    log: EventConsumer,
    group: string,
    id: string,
    signal: AbortSignal,
  ): Promise<void> {
    const cursor = await log.open(group, { signal });
    const { events, isGap } = await cursor.read({ signal });
    // After the read: older rules could drop an event that a new rule asks for.
    const subscription = this.#options.subscriptions().find((each) => idOf(each) === id);
    if (subscription === undefined) return;
    if (isGap) subscription.onGap();
    await subscription.handle(events, signal);
    await cursor.advance(cursor.position, { signal });
  }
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
