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
/** A consumer lives for two periods. That must be less than the time between two sweeps (T3). */
const PERIOD_MS = 10_000;
/** All that a slow listener holds in memory. */
const BATCH_EVENTS = 100;

type IndexClient = Pick<MetadataClient, 'index' | 'queryIndex'>;
/** By index group and bucket id. Null for a group that has not answered. */
type Logs = readonly (readonly [group: string, ReadonlyMap<string, EventLogSummary> | null])[];

interface TailParts {
  readonly metadata: IndexClient;
  readonly view: Pick<ClusterView, 'map' | 'waitForChange'>;
  readonly clock: Clock;
}

/** Where a listener is in the log of one index group. */
interface Place {
  /** Position of the next event to read. */
  position: number;
  /** The consumers of listeners that the log had at the last look. */
  consumers: readonly string[];
}

/**
 * Follows the changes to buckets from now on, for listeners that may vanish at any moment.
 *
 * T1 A listener stores no position. All listeners of a bucket, in all gateways, register the same
 *    consumer, which has the present period in its name, and remove those before the last period.
 *    So the log keeps one or two periods, however many listeners there are, and however slow.
 * T2 A listener gets each event once, in the order of its key, or it gets an error.
 * T3 Nobody knows who is the last listener. The curator removes a consumer that it finds twice.
 * T4 One query to each index group tells all listeners of a process what is new.
 */
export class EventTails {
  readonly #parts: TailParts;
  #nextLogs: Promise<Logs> | null = null;

  constructor(parts: TailParts) {
    this.#parts = parts;
  }

  /**
   * Yields an empty batch when it has begun: each change after that will follow. Then it yields at
   * least once for each poll, and never returns.
   *
   * @param metadata for the calls that only this listener needs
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

  /** The queries begin after this call, so they show what the caller has registered before. */
  #poll(): Promise<Logs> {
    const { metadata, view, clock } = this.#parts;
    return (this.#nextLogs ??= clock.sleep(POLL_MS).then(() => {
      this.#nextLogs = null;
      const { signal } = new AbortController();
      const read = async (group: string) => {
        const filter = { consumerPrefix: LISTENER_CONSUMER };
        const logs = await readEventLogs(metadata, group, signal, filter).catch(nullIfPassing);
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
  /** By the name of the Raft group. */
  readonly #places = new Map<string, Place>();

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
        const place = { position: log.next, consumers: consumersOf(log) };
        this.#places.set(parseIndexGroup(group).group, place);
        // Else listeners that leave at once would fill the bucket with consumers.
        await this.#removeExpired(group, place);
      }
    });
  }

  /** A child begins with the log of its parent, which has refused us since the split. */
  followSplits(groupCount: number): void {
    for (const split of splitsBetween(this.#places.size, groupCount)) {
      const { parent, child } = groupsOfSplit(split);
      this.#places.set(child, { ...required(this.#places.get(parent), 'parent group') });
    }
  }

  /** Yields the events up to the end of `log`. After a passing failure, the next call goes on. */
  async *read(group: string, log?: EventLogSummary): AsyncGenerator<readonly VersionEvent[]> {
    const place = required(this.#places.get(parseIndexGroup(group).group), 'place in the log');
    const consumers = log === undefined ? [] : consumersOf(log);
    // Without a consumer in common, the log may have ended and begun again with other positions.
    const isSameLog = consumers.some((name) => place.consumers.includes(name));
    if (log === undefined || !isSameLog || log.first > place.position) throw eventsLost();
    place.consumers = consumers;
    const present = this.#consumerOf(0);
    if (!consumers.includes(present)) {
      if ((await this.#set(group, present, true).catch(nullIfPassing)) === null) return;
      place.consumers = [...consumers, present];
    }
    while (place.position < log.next) {
      const args = { bucketId: log.bucketId, position: place.position, limit: BATCH_EVENTS };
      const events = await this.#parts.metadata
        .queryIndex(group, 'ReadEvents', args, this.#options)
        .catch(nullIfPassing);
      // The last commits may still be in progress.
      if (events?.[0] === undefined) return;
      if (events[0].position > place.position) throw eventsLost();
      place.position += events.length;
      yield events.filter(({ isMoved }) => !isMoved);
    }
    await this.#removeExpired(group, place).catch(nullIfPassing);
  }

  async #removeExpired(group: string, { consumers }: Place): Promise<void> {
    const oldestKept = this.#consumerOf(-1);
    // Without a newer consumer, the log would end.
    if (consumers.every((name) => name < oldestKept)) return;
    for (const name of consumers) if (name < oldestKept) await this.#set(group, name, false);
  }

  /** Later periods have greater names. */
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

/** A listener outlasts an election or a split. */
function nullIfPassing(error: unknown): null {
  if (error instanceof StoreError && error.isRetryable) return null;
  throw error;
}

function eventsLost(): StoreError {
  return new StoreError('UNAVAILABLE', { reason: 'the listener is too far behind the event log' });
}
