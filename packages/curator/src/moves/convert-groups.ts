import {
  conversionObstacle,
  hasWritableGroup,
  isSuperseded,
  isTooFullToConvert,
  mapOfClass,
} from '@azimuth/placement';
import type { PlacementGroup } from '@azimuth/placement';
import type { Clock } from '@azimuth/common';

import { isCurrent, ownsGroup } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { RetrySchedule } from '../schedules/retry-schedule';
import { ALL_BLOBS, readableDisks } from '../shards/group-listing';
import type { BlobSpan } from '../shards/group-listing';
import { moveBlobsOut } from './empty-groups';

/** Retry delay for a placement group whose conversion to a new erasure profile is incomplete. */
const RETRY_MS = 60_000;
/** How often an emptied placement group is rescanned for blobs whose uploads committed late. */
const RECHECK_MS = 3_600_000;

/**
 * Re-encodes blobs with the current erasure profile, by copying them out of placement groups with
 * an older one. The cluster map records each finished group, so that the work can resume.
 */
export class Conversion {
  readonly #unfinished: RetrySchedule;
  readonly #finished: RetrySchedule;
  /** By `pgId`, the start time of the last scan that moved all live blobs out of the group. */
  readonly #clearedMs = new Map<number, number>();
  #obstacle: string | null = null;

  constructor(clock: Clock) {
    this.#unfinished = new RetrySchedule(clock, RETRY_MS);
    this.#finished = new RetrySchedule(clock, RECHECK_MS);
  }

  /** Re-encodes blobs that use an old erasure profile. `retries` delays those that just failed. */
  async run(context: CuratorContext, retries: RetrySchedule): Promise<void> {
    const { view, metadata, logger, signal } = context;
    const superseded = [...view.map().groups.values()]
      .filter((group) => isSuperseded(view.map(), group))
      .sort((a, b) => Number(a.isConverted ?? false) - Number(b.isConverted ?? false));
    const mustWait = (): boolean => this.#mustWait(context);
    const isAvoided = (diskId: string): boolean => isTooFullToConvert(view.map(), diskId);
    for (const group of superseded) {
      const { pgId, slots, isConverted = false } = group;
      const id = String(pgId);
      const schedule = isConverted ? this.#finished : this.#unfinished;
      // Stop if no placement group can take the re-encoded blobs.
      if (!hasWritableGroup(mapOfClass(view.map(), undefined), 'erasure')) return;
      if (!schedule.isDue(id) || !isCurrent(context, group) || !ownsGroup(context, group)) continue;
      if (mustWait()) return;
      const readable = readableDisks(view.map(), slots);
      if (readable.length < group.profile.k) continue;
      try {
        const startMs = context.leaderNowMs();
        const departure = { readable, retries, mustWait, isAvoided };
        const left = await moveBlobsOut(context, group, departure, this.#spanOf(context, group));
        const isCleared = left === 0 && readable.length === slots.length;
        if (isCleared) this.#clearedMs.set(pgId, startMs);
        if (isCleared && !isConverted) {
          await metadata.root('ConfirmConverted', { pgId }, { signal });
          this.#finished.postpone(id);
        }
      } catch (error) {
        signal.throwIfAborted();
        logger.info({ pgId, error }, 'cannot convert a placement group yet; will retry');
      }
      schedule.postpone(id);
    }
  }

  /**
   * Returns the range of blob creation times to search for blobs to re-encode. Once a placement
   * group has been fully re-encoded, only uploads that committed later can remain. Those began at
   * most `sealedAgeMinMs` before that point, so older blobs are skipped.
   */
  #spanOf({ settings }: CuratorContext, { pgId, isConverted }: PlacementGroup): BlobSpan {
    const clearedMs = isConverted === true ? (this.#clearedMs.get(pgId) ?? 0) : 0;
    return { ...ALL_BLOBS, fromMs: Math.max(0, Math.floor(clearedMs - settings.sealedAgeMinMs)) };
  }

  #mustWait({ view, logger }: CuratorContext): boolean {
    const reason = conversionObstacle(view.map());
    if (reason !== null && reason !== this.#obstacle)
      logger.warn({ reason }, 'the conversion waits for free space');
    this.#obstacle = reason;
    return reason !== null;
  }
}
