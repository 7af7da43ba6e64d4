import { backoffMs, groupBy, mapLimited, required } from '@azimuth/common';
import type { Clock, Logger, Random } from '@azimuth/common';
import { DETAILED_CONSUMER } from '@azimuth/records';
import type { BucketRecord, VersionEvent } from '@azimuth/records';
import { notificationOf, notificationTargetsOf } from '@azimuth/s3-protocol';

import { describeFailure, MessageRefused } from './brokers/broker';
import type { Message } from './brokers/broker';
import type { Subscription } from './dispatcher';
import { messageOf } from './messages';
import type { EventSource } from './messages';
import type { TargetRecord, Targets } from './targets';

const KEYS_IN_PARALLEL = 16;
const BACKOFF = { baseMs: 100, maxMs: 10_000 };
const WARNING_INTERVAL_MS = 60_000;

export type Outcome = 'delivered' | 'retried' | 'dead-lettered' | 'gap';

export interface NotifierOptions {
  readonly targets: Targets;
  readonly writeDeadLetter: (
    bucket: Pick<BucketRecord, 'name' | 'bucketId'>,
    key: string,
    body: string,
  ) => Promise<void>;
  readonly count: (target: string, outcome: Outcome) => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export function notificationConsumer(target: string): string {
  return DETAILED_CONSUMER + target;
}

/** Delivers events at least once, and in order for each key. */
export class Notifier {
  readonly #options: NotifierOptions;
  /** The targets whose last attempt has failed. */
  readonly #failures = new Map<string, { readonly atMs: number; readonly reason: string }>();
  readonly #warnedMs = new Map<string, number>();

  constructor(options: NotifierOptions) {
    this.#options = options;
  }

  subscriptionsOf(source: EventSource): Subscription[] {
    const { bucket } = source;
    return notificationTargetsOf(notificationOf(bucket)).map((target) => ({
      bucketId: bucket.bucketId,
      owner: bucket.owner,
      consumer: notificationConsumer(target),
      isBlocked: this.#options.targets.find(target, source.accountId) === null,
      handle: async (events, signal) => {
        const byKey = groupBy(events, ({ key }) => key);
        await mapLimited([...byKey.values()], KEYS_IN_PARALLEL, async (ofKey) => {
          for (const event of ofKey) await this.#deliver(source, event, target, signal);
        });
      },
      onGap: () => {
        this.#options.count(target, 'gap');
        this.#options.logger.error(
          { bucket: bucket.name, target },
          'notifications lost: the event log was full',
        );
      },
    }));
  }

  /** Retries an event until it is delivered or dead-lettered. Rejects only if `signal` aborts. */
  async #deliver(
    source: EventSource,
    event: VersionEvent,
    name: string,
    signal: AbortSignal,
  ): Promise<void> {
    const { targets, count, clock, random, logger } = this.#options;
    for (let attempt = 0; ; attempt += 1) {
      signal.throwIfAborted();
      const target = targets.find(name, source.accountId);
      const message = messageOf(source, event, name, target?.format ?? 's3');
      if (message === null) return;
      try {
        if (target === null)
          throw new Error('the target does not exist, or is not for this account');
        count(name, await this.#attempt(name, target, message, event.timeMs));
        return;
      } catch (error) {
        count(name, 'retried');
        if (clock.monotonicMs() - (this.#warnedMs.get(name) ?? -Infinity) > WARNING_INTERVAL_MS) {
          this.#warnedMs.set(name, clock.monotonicMs());
          logger.warn(
            { bucket: source.bucket.name, target: name, reason: describeFailure(error) },
            'cannot deliver a notification; will retry',
          );
        }
      }
      await clock.sleep(backoffMs(attempt, BACKOFF, random), signal);
    }
  }

  #recentFailure(name: string): string | null {
    const { atMs = -Infinity, reason = null } = this.#failures.get(name) ?? {};
    return this.#options.clock.monotonicMs() - atMs < BACKOFF.maxMs ? reason : null;
  }

  async #attempt(
    name: string,
    target: TargetRecord,
    message: Message,
    eventMs: number,
  ): Promise<Outcome> {
    const { targets, writeDeadLetter, clock } = this.#options;
    // Writing a dead letter raises an event itself. Never dead-letter that one, or it would loop.
    const isOwnLetter = message.key.startsWith(`${target.deadLetters?.name ?? ''}/`);
    const deadLetters = isOwnLetter ? undefined : target.deadLetters;
    const isOverdue = clock.wallMs() - eventMs >= (deadLetters?.afterMs ?? Infinity);
    // If the target just failed, dead-letter old events at once instead of timing out on each.
    let reason = isOverdue ? this.#recentFailure(name) : null;
    if (reason === null) {
      try {
        await targets.publish(name, target, message);
        this.#failures.delete(name);
        return 'delivered';
      } catch (error) {
        reason = describeFailure(error);
        const isRefused = error instanceof MessageRefused;
        if (!isRefused) this.#failures.set(name, { atMs: clock.monotonicMs(), reason });
        if (deadLetters === undefined || !(isOverdue || isRefused)) throw error;
      }
    }
    const key = `${name}/${new Date(eventMs).toISOString()}-${message.id}.json`;
    await writeDeadLetter(
      required(deadLetters, 'dead-letter bucket'),
      key,
      JSON.stringify({ target: name, reason, message: JSON.parse(message.body) as unknown }),
    );
    return 'dead-lettered';
  }
}
