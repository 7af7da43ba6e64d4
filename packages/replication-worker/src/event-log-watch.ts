import { readEventLogs } from '@azimuth/cluster-client';
import type { MetadataClient } from '@azimuth/cluster-client';
import { AssertionError, StoreError } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';
import { REPLICATION_CONSUMER } from '@azimuth/records';

import { Wakeup } from './wakeup';

/** Poll intervals when busy, and when idle. */
const PAUSE_MS_MIN = 100;
const PAUSE_MS_MAX = 500;

/** The place of a consumer in a log. */
interface EventPlace {
  readonly bucketId: string;
  readonly consumer: string;
  /** Position of the next event that it has not read. */
  readonly position: number;
}

interface WatchOptions {
  readonly metadata: Pick<MetadataClient, 'queryIndex'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Waiter extends EventPlace {
  readonly event: Wakeup;
  isRegistered: boolean;
}

/**
 * Tells streams when an index group has new events of their bucket. One look covers all buckets, so
 * a bucket without changes costs almost nothing.
 */
export class EventLogWatch {
  readonly #group: string;
  readonly #options: WatchOptions;
  readonly #waiters = new Set<Waiter>();
  readonly #arrival = new Wakeup();

  constructor(group: string, options: WatchOptions) {
    this.#group = group;
    this.#options = options;
  }

  /**
   * Resolves when a later look finds an event at `position` or after it, or when `signal` aborts.
   *
   * @throws StoreError NOT_FOUND when somebody has removed the consumer
   */
  async changed(place: EventPlace, signal: AbortSignal): Promise<void> {
    const waiter: Waiter = { ...place, event: new Wakeup(), isRegistered: true };
    const isWoken = waiter.event.wait(signal);
    this.#waiters.add(waiter);
    this.#arrival.notify();
    await isWoken;
    this.#waiters.delete(waiter);
    if (!waiter.isRegistered) throw new StoreError('NOT_FOUND', { consumer: place.consumer });
  }

  /** Looks until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    let pauseMs = PAUSE_MS_MIN;
    while (!signal.aborted) {
      if (this.#waiters.size === 0) await this.#arrival.wait(signal);
      await this.#options.clock.sleep(pauseMs, signal).catch(() => undefined);
      try {
        const isNew = await this.#look(signal);
        pauseMs = isNew ? PAUSE_MS_MIN : Math.min(PAUSE_MS_MAX, 1.5 * pauseMs);
      } catch (error) {
        if (error instanceof AssertionError) throw error;
        this.#options.logger.debug({ group: this.#group, error }, 'cannot read the event logs');
      }
    }
  }

  /** Returns true when it has woken somebody. */
  async #look(signal: AbortSignal): Promise<boolean> {
    // A waiter that comes during the look may already have read what the look finds.
    const waiters = [...this.#waiters];
    const found = await readEventLogs(this.#options.metadata, this.#group, signal, {
      consumerPrefix: REPLICATION_CONSUMER,
    });
    const logs = new Map(found.map((log) => [log.bucketId, log]));
    const woken = waiters.filter((waiter) => {
      const log = logs.get(waiter.bucketId);
      waiter.isRegistered = log?.consumers.some(({ name }) => name === waiter.consumer) ?? false;
      return !waiter.isRegistered || (log?.next ?? 0) > waiter.position;
    });
    for (const { event } of woken) event.notify();
    return woken.length > 0;
  }
}
