import { required, StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { groupsOfSplit, splitsBetween } from '@azimuth/placement';
import { isListenerConsumer, LISTENER_CONSUMER } from '@azimuth/records';
import type { BucketRecord, EventLogSummary, VersionEvent } from '@azimuth/records';

import type { MetadataClient } from '../metadata/metadata-client';
import type { ClusterView } from '../view/cluster-view';
import { indexGroupsOf, overIndexGroups, parseIndexGroup } from '../view/index-groups';
import { readEventLogs } from './read-event-logs';

const POLL_MS = 250;
/**
 * The event log retains events from the position of its oldest registered consumer. So listeners
 * register a fresh consumer this often, and keep only the last two. Must be under half the interval
 * of the cleanup job, which removes any consumer that it sees twice (T3).
 */
const PERIOD_MS = 10_000;
/** Events per read, which bounds the memory that a slow listener holds. */
const BATCH_EVENTS = 100;

type IndexClient = Pick<MetadataClient, 'index' | 'queryIndex'>;
/** Event log summaries by index group and bucket id; null for a group that did not respond. */
type Logs = readonly (readonly [group: string, ReadonlyMap<string, EventLogSummary> | null])[];

interface TailParts {
  readonly metadata: IndexClient;
  readonly view: Pick<ClusterView, 'map' | 'waitForChange'>;
  readonly clock: Clock;
}

/** A streaming client's read position in one index group's log of bucket events. */
interface TailCursor {
  /** Position of the next event to read. */
  position: number;
  /** The event log consumers registered on behalf of streaming clients, as of the last poll. */
  consumers: readonly string[];
}

/**
 * Streams bucket events to listeners, which may disconnect at any moment without cleaning up.
 *
 * T1 The event log retains events only for registered consumers. A bucket's listeners register a
 *    new shared consumer every `PERIOD_MS` and remove all but the last two. So the log retains only
 *    the last two periods' events for them.
 * T2 A listener gets each event once, in order per key, or it gets an error.
 * T3 A cleanup job removes leftover consumers: those that it sees in two consecutive runs.
 * T4 All listeners of a process share one poll of each index group.
 */
export class EventTails {
  readonly #parts: TailParts;
  #nextLogs: Promise<Logs> | null = null;

  constructor(parts: TailParts) {
    this.#parts = parts;
  }

  /**
   * Streams a bucket's events forever. The first batch is empty and marks the start: every later
   * change is delivered. Yields at least once per poll.
   *
   * @param metadata the client for calls that are not shared with other listeners
   * @throws StoreError UNAVAILABLE when events were lost; the errors of the metadata client
   */
  async *follow(
    bucket: Pick<BucketRecord, 'bucketId' | 'owner'>,
    metadata: IndexClient,
    signal: AbortSignal,
  ): AsyncGenerator<readonly VersionEvent[], never> {
    const tail = new BucketTail(bucket, { ...this.#parts, metadata }, signal);
    await tail.begin();
    for (;;) {
      yield [];
      const logs = await this.#poll();
      signal.throwIfAborted();
      tail.followSplits(logs.length);
      for (const [group, ofGroup] of logs) {
        if (ofGroup !== null) yield* tail.read(group, ofGroup.get(bucket.bucketId));
      }
    }
  }

  /** Joins the next shared poll. It starts after this call, so it sees the caller's consumers. */
  #poll(): Promise<Logs> {
    const { metadata, view, clock } = this.#parts;
    return (this.#nextLogs ??= clock.sleep(POLL_MS).then(() => {
      this.#nextLogs = null;
      const { signal } = new AbortController();
      const read = async (group: string) => {
        const filter = { consumerPrefix: LISTENER_CONSUMER };
        const logs = await readEventLogs(metadata, group, signal, filter).catch(nullIfTransient);
        return [group, logs && new Map(logs.map((log) => [log.bucketId, log]))] as const;
      };
      return Promise.all(indexGroupsOf(view.map()).map(read));
    }));
  }
}

class BucketTail {
  readonly #bucket: Pick<BucketRecord, 'bucketId' | 'owner'>;
  readonly #parts: TailParts;
  readonly #options: { readonly signal: AbortSignal };
  /** The read position in this bucket's event log in each index group, by group name. */
  readonly #cursors = new Map<string, TailCursor>();

  constructor(
    bucket: Pick<BucketRecord, 'bucketId' | 'owner'>,
    parts: TailParts,
    signal: AbortSignal,
  ) {
    this.#bucket = bucket;
    this.#parts = parts;
    this.#options = { signal };
  }

  begin(): Promise<void> {
    const { metadata, view } = this.#parts;
    const { bucketId } = this.#bucket;
    return overIndexGroups(view, async (groups) => {
      for (const group of groups) {
        await this.#set(group, this.#consumerOf(0), true);
        const log = await metadata.queryIndex(group, 'GetEventLog', { bucketId }, this.#options);
        if (log === null) throw eventsLost();
        const cursor = { position: log.next, consumers: consumersOf(log) };
        this.#cursors.set(parseIndexGroup(group).group, cursor);
        await this.#removeExpired(group, cursor);
      }
    });
  }

  /** Gives each index group created by a split a copy of its parent's event log cursor. */
  followSplits(groupCount: number): void {
    for (const split of splitsBetween(this.#cursors.size, groupCount)) {
      const { parent, child } = groupsOfSplit(split);
      this.#cursors.set(child, { ...required(this.#cursors.get(parent), 'parent group') });
    }
  }

  /** Yields a bucket's unread events from one index group. Throws if any were lost. */
  async *read(group: string, log?: EventLogSummary): AsyncGenerator<readonly VersionEvent[]> {
    const cursor = required(this.#cursors.get(parseIndexGroup(group).group), 'log cursor');
    const consumers = log === undefined ? [] : consumersOf(log);
    // An event log is deleted when its last consumer leaves, and may be recreated later. If a
    // consumer from our previous read is still registered, that has not happened.
    const isSameLog = consumers.some((name) => cursor.consumers.includes(name));
    if (log === undefined || !isSameLog || log.first > cursor.position) throw eventsLost();
    cursor.consumers = consumers;
    const present = this.#consumerOf(0);
    if (!consumers.includes(present)) {
      if ((await this.#set(group, present, true).catch(nullIfTransient)) === null) return;
      cursor.consumers = [...consumers, present];
    }
    while (cursor.position < log.next) {
      const args = { bucketId: log.bucketId, position: cursor.position, limit: BATCH_EVENTS };
      const events = await this.#parts.metadata
        .queryIndex(group, 'ReadEvents', args, this.#options)
        .catch(nullIfTransient);
      if (events?.[0] === undefined) return;
      if (events[0].position > cursor.position) throw eventsLost();
      cursor.position += events.length;
      yield events.filter(({ isMoved }) => !isMoved);
    }
    await this.#removeExpired(group, cursor).catch(nullIfTransient);
  }

  async #removeExpired(group: string, { consumers }: TailCursor): Promise<void> {
    const oldestKept = this.#consumerOf(-1);
    // If all consumers have expired, keep them: removing the last one would delete the event log.
    if (consumers.every((name) => name < oldestKept)) return;
    for (const name of consumers) if (name < oldestKept) await this.#set(group, name, false);
  }

  /** Names the event log consumer that listeners share for one period (T1). Names sort by time. */
  #consumerOf(periodsFromNow: number): string {
    const period = Math.floor(this.#parts.clock.wallMs() / PERIOD_MS) + periodsFromNow;
    return LISTENER_CONSUMER + String(period).padStart(10, '0');
  }

  #set(group: string, consumer: string, isActive: boolean): Promise<unknown> {
    const { bucketId, owner } = this.#bucket;
    const args = { bucketId, owner, consumer, isActive };
    return this.#parts.metadata.index(group, 'SetEventConsumer', args, this.#options);
  }
}

function consumersOf({ consumers }: EventLogSummary): readonly string[] {
  return consumers.map(({ name }) => name).filter(isListenerConsumer);
}

function nullIfTransient(error: unknown): null {
  if (error instanceof StoreError && error.isRetryable) return null;
  throw error;
}

function eventsLost(): StoreError {
  return new StoreError('UNAVAILABLE', { reason: 'the listener is too far behind the event log' });
}
