import { readEventLogs } from '@azimuth/cluster-client';
import type { MetadataClient } from '@azimuth/cluster-client';
import { AssertionError, StoreError } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';
import { REPLICATION_CONSUMER } from '@azimuth/records';

import { Wakeup } from './wakeup';

/** Event log poll interval while events arrive. It backs off to `PAUSE_MS_MAX` when idle. */
const PAUSE_MS_MIN = 100;
const PAUSE_MS_MAX = 500;

interface ConsumerPosition {
  readonly bucketId: string;
  readonly consumer: string;
  /** Position of the consumer's next unread event. */
  readonly position: number;
}

interface WatchOptions {
  readonly metadata: Pick<MetadataClient, 'queryIndex'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Waiter extends ConsumerPosition {
  readonly event: Wakeup;
  isRegistered: boolean;
}

/**
 * Wakes replication streams when an index group has new events for their bucket. One poll covers
 * all buckets, so an idle bucket costs almost nothing.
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
   * Resolves when a later poll finds an event at or after `position`, or when `signal` aborts.
   *
   * @throws StoreError NOT_FOUND when the consumer was removed
   */
  async changed(cursor: ConsumerPosition, signal: AbortSignal): Promise<void> {
    const waiter: Waiter = { ...cursor, event: new Wakeup(), isRegistered: true };
    const isWoken = waiter.event.wait(signal);
    this.#waiters.add(waiter);
    this.#arrival.notify();
    await isWoken;
    this.#waiters.delete(waiter);
    if (!waiter.isRegistered) throw new StoreError('NOT_FOUND', { consumer: cursor.consumer });
  }

  async run(signal: AbortSignal): Promise<void> {
    let pauseMs = PAUSE_MS_MIN;
    while (!signal.aborted) {
      if (this.#waiters.size === 0) await this.#arrival.wait(signal);
      await this.#options.clock.sleep(pauseMs, signal).catch(() => undefined);
      try {
        const isNew = await this.#poll(signal);
        pauseMs = isNew ? PAUSE_MS_MIN : Math.min(PAUSE_MS_MAX, 1.5 * pauseMs);
      } catch (error) {
        if (error instanceof AssertionError) throw error;
        this.#options.logger.debug({ group: this.#group, error }, 'cannot read the event logs');
      }
    }
  }

  /** Polls the event logs once. Returns true if it woke a caller that waits for events. */
  async #poll(signal: AbortSignal): Promise<boolean> {
    // Serve only the current waiters: the poll's result may be too old for one that arrives later.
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
