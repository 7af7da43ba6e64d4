import { isFutureDated } from '@azimuth/records';
import type { OutboxEntry } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import { outboxPages } from '../outbox';

/** Most `Watermark`s kept per deletion queue. Dropping one only delays deletions. */
const WATERMARKS_MAX = 32;

/** When the deletion queue was seen to reach `lastId`, on both our clock and the leader's. */
interface Watermark {
  readonly lastId: string;
  readonly monotonicMs: number;
  readonly leaderMs: number;
}

/**
 * Computes how long blobs have been queued for deletion. An entry dated in the future is aged by
 * this process's monotonic clock, or it would block the entries behind it until that date.
 */
export class GarbageAges {
  readonly #watermarks = new Map<string, readonly Watermark[]>();

  /** Returns the leading `entries` past their deletion grace period, with `createdMs` corrected. */
  async due(
    context: CuratorContext,
    group: string,
    entries: readonly OutboxEntry[],
  ): Promise<readonly OutboxEntry[]> {
    const [trustedMs, monotonicMs] = [context.trustedNowMs(), context.clock.monotonicMs()];
    const due: OutboxEntry[] = [];
    for (const entry of entries) {
      const { id, createdMs } = entry;
      const mark = this.#watermarks.get(group)?.find(({ lastId }) => id <= lastId);
      const ageMs = Math.max(trustedMs - createdMs, monotonicMs - (mark?.monotonicMs ?? Infinity));
      if (ageMs < context.settings.garbageGraceMs) {
        if (mark === undefined && isFutureDated(createdMs, trustedMs))
          await this.#markEnd(context, group, id);
        break;
      }
      due.push({ ...entry, createdMs: Math.min(createdMs, mark?.leaderMs ?? Infinity) });
    }
    return due;
  }

  async #markEnd(context: CuratorContext, group: string, fromId: string): Promise<void> {
    let lastId = fromId;
    for await (const page of outboxPages(context, group, 'garbage', fromId))
      lastId = page.at(-1)?.id ?? lastId;
    const mark = {
      lastId,
      monotonicMs: context.clock.monotonicMs(),
      leaderMs: context.leaderNowMs(),
    };
    const marks = [...(this.#watermarks.get(group) ?? []), mark];
    this.#watermarks.set(group, marks.slice(-WATERMARKS_MAX));
  }
}
