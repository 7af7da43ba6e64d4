import { StoreError } from '@azimuth/common';
import type { VersionEvent } from '@azimuth/records';

import type { CallOptions, MetadataClient } from '../metadata/metadata-client';

const BATCH_EVENTS = 500;

type IndexClient = Pick<MetadataClient, 'index' | 'queryIndex'>;
type CursorKey = Readonly<Record<'group' | 'bucketId' | 'consumer', string>>;

interface EventSource {
  readonly indexGroups: readonly string[];
  readonly bucketId: string;
  readonly name: string;
  /** The account whose event quota the log counts against. Needed only to register a consumer. */
  readonly owner?: string;
}

/** The callbacks of an event consumer. They must be idempotent: a failure repeats the call. */
export interface EventHandler {
  /**
   * Handles changes to versions, oldest first. An event only says what has changed: read the
   * version for its present state, which may be newer.
   */
  handle(events: readonly VersionEvent[]): Promise<void>;
  /**
   * Called when the event log has dropped unhandled events. Must find the missed changes by
   * scanning all versions of the bucket, or durably schedule such a scan. New events keep arriving.
   */
  compareAll(): Promise<void>;
}

/**
 * Follows the changes to the versions of a bucket for one consumer, for example a replication rule.
 *
 * F1 Every change is handled at least once. Each index group stores the position of the consumer,
 *    which advances only after the handler has finished.
 * F2 The changes of a key are handled in their order, because all of them are in one index group.
 *    The groups are independent: a group without a leader does not stop the others.
 * F3 Only one process may run a consumer at a time. The caller holds a lease for this.
 */
export class EventConsumer {
  readonly #metadata: IndexClient;
  readonly #source: EventSource;

  constructor(metadata: IndexClient, source: EventSource) {
    this.#metadata = metadata;
    this.#source = source;
  }

  /** Registers the consumer for all changes from now on. Later calls change nothing. */
  async register(options: CallOptions = {}): Promise<void> {
    for (const group of this.#source.indexGroups) await this.#setActive(group, true, options);
  }

  /** Removes the consumer, and the events that only this consumer needed. */
  async remove(options: CallOptions = {}): Promise<void> {
    for (const group of this.#source.indexGroups) {
      let leftover: number;
      do leftover = await this.#setActive(group, false, options);
      while (leftover > 0);
    }
  }

  /**
   * Handles all changes up to now, and returns their number. When an index group fails, the others
   * still finish. The next call continues after the last batch that was handled.
   *
   * @throws StoreError NOT_FOUND when the consumer is not registered; the errors of the metadata
   *   client and of the handler
   */
  async catchUp(handler: EventHandler, options: CallOptions = {}): Promise<number> {
    let handled = 0;
    const gaps: string[] = [];
    const outcomes = await Promise.allSettled(
      this.#source.indexGroups.map(async (group) => {
        const count = await this.#catchUpIn(group, handler, options);
        if (count === null) gaps.push(group);
        else handled += count;
      }),
    );
    if (gaps.length > 0) await this.#closeGaps(gaps, handler, options);
    for (const outcome of outcomes) {
      if (outcome.status === 'rejected') throw outcome.reason as Error;
    }
    return handled;
  }

  /**
   * Opens a cursor at the consumer's first unhandled event in an index group.
   *
   * @throws StoreError NOT_FOUND when the consumer is not registered
   */
  async open(group: string, options: CallOptions = {}): Promise<EventCursor> {
    const { bucketId, name: consumer } = this.#source;
    const log = await this.#metadata.queryIndex(group, 'GetEventLog', { bucketId }, options);
    const position = log?.consumers.find(({ name }) => name === consumer)?.position;
    if (log === null || position === undefined) {
      throw new StoreError('NOT_FOUND', { consumer, group });
    }
    return new EventCursor(this.#metadata, { group, bucketId, consumer }, position, log.next);
  }

  /** Returns the number of events handled, or null if the log was trimmed past our position. */
  async #catchUpIn(
    group: string,
    handler: EventHandler,
    options: CallOptions,
  ): Promise<number | null> {
    const cursor = await this.open(group, options);
    const start = cursor.position;
    while (cursor.position < cursor.end) {
      const { events, isGap } = await cursor.read(options);
      if (isGap) return null;
      if (events.length === 0) break;
      await handler.handle(events.filter(({ isMoved }) => !isMoved));
      await cursor.advance(cursor.position, options);
    }
    return cursor.position - start;
  }

  /** Recovers from dropped events: the handler rescans everything, then the cursors skip ahead. */
  async #closeGaps(
    groups: readonly string[],
    handler: EventHandler,
    options: CallOptions,
  ): Promise<void> {
    const ends = new Map<EventCursor, number>();
    const cursors = await Promise.all(groups.map((group) => this.open(group, options)));
    // Note each log's end, and skip only that far: `compareAll` may miss later changes.
    // `advance(0)` moves nothing, but returns an end whose changes all later listings show.
    for (const cursor of cursors) ends.set(cursor, await cursor.advance(0, options));
    await handler.compareAll();
    for (const [cursor, end] of ends) await cursor.advance(end, options);
  }

  async #setActive(group: string, isActive: boolean, options: CallOptions): Promise<number> {
    const { bucketId, name: consumer, owner } = this.#source;
    const args = { bucketId, consumer, isActive, owner };
    const { leftover } = await this.#metadata.index(group, 'SetEventConsumer', args, options);
    return leftover;
  }
}

/**
 * Reads one index group's event log in order. Reading does not move the consumer's stored position,
 * so a consumer can work on many events at once, and acknowledge them later with `advance`.
 */
export class EventCursor {
  readonly #metadata: IndexClient;
  readonly #key: CursorKey;
  #position: number;
  /** Position after the last event of the log when the cursor was opened. */
  readonly end: number;

  constructor(metadata: IndexClient, key: CursorKey, position: number, end: number) {
    this.#metadata = metadata;
    this.#key = key;
    this.#position = position;
    this.end = end;
  }

  get position(): number {
    return this.#position;
  }

  /**
   * Returns up to {@link BATCH_EVENTS} events; none at the end of the log. `isGap` is true if the
   * log has dropped unread events before them. Callers must skip events with `isMoved`: after a
   * split, their keys belong to another index group, whose log has them too.
   */
  async read(options: CallOptions = {}) {
    const { group, bucketId } = this.#key;
    const args = { bucketId, position: this.#position, limit: BATCH_EVENTS };
    const events = await this.#metadata.queryIndex(group, 'ReadEvents', args, options);
    const [first] = events;
    const isGap = first !== undefined && first.position > this.#position;
    this.#position = (events.at(-1)?.position ?? this.#position - 1) + 1;
    return { events, isGap };
  }

  /**
   * Records that every event before `position` is handled. Returns the position after the last
   * event of the log.
   *
   * @throws StoreError NOT_FOUND when the consumer was removed
   */
  async advance(position: number, options: CallOptions = {}): Promise<number> {
    const { group, bucketId, consumer } = this.#key;
    const args = { bucketId, consumer, position };
    const { next } = await this.#metadata.index(group, 'AdvanceEventConsumer', args, options);
    return next;
  }
}

/** How far a consumer is behind, in all index groups together. */
export interface EventLag {
  readonly name: string;
  /** Number of events that the consumer has not handled yet. */
  readonly waiting: number;
  /** True when the log has dropped events that the consumer had not handled. */
  readonly hasMissedEvents: boolean;
}

/** Lists a bucket's event consumers with their lag, sorted by name. */
export async function listEventConsumers(
  metadata: Pick<MetadataClient, 'queryIndex'>,
  { indexGroups, bucketId }: Omit<EventSource, 'name'>,
  options: CallOptions = {},
): Promise<readonly EventLag[]> {
  const lags = new Map<string, EventLag>();
  for (const group of indexGroups) {
    const log = await metadata.queryIndex(group, 'GetEventLog', { bucketId }, options);
    for (const { name, position } of log?.consumers ?? []) {
      const others = lags.get(name);
      const waiting = (others?.waiting ?? 0) + (log?.next ?? 0) - position;
      const hasMissedEvents = others?.hasMissedEvents === true || position < (log?.first ?? 0);
      lags.set(name, { name, waiting, hasMissedEvents });
    }
  }
  return [...lags.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}
