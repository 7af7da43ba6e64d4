import {
  conversionObstacle,
  hasWholeGroup,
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

/** A group with a blob that cannot move is listed again after this time. */
const RETRY_MS = 60_000;
/** An upload that began before its group was sealed may commit hours later. */
const RECHECK_MS = 3_600_000;

/**
 * Converts stored blobs to the profile that the cluster has now: it copies them out of the groups
 * of former profiles. The map records each finished group, so the next curator goes on with the
 * others. `retireGroups` removes a group when it is empty.
 */
export class Conversion {
  readonly #unfinished: RetrySchedule;
  readonly #finished: RetrySchedule;
  /** By group, when a pass began that left no blob in it. */
  readonly #clearedMs = new Map<number, number>();
  #obstacle: string | null = null;

  constructor(clock: Clock) {
    this.#unfinished = new RetrySchedule(clock, RETRY_MS);
    this.#finished = new RetrySchedule(clock, RECHECK_MS);
  }

  /** @param retries the blobs that could not be moved lately */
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
      // In an outage the blobs have nowhere to go, and the operator may have changed back.
      if (!hasWholeGroup(mapOfClass(view.map(), undefined), 'erasure')) return;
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

  /** Backups may hold the old shards for weeks. Only young blobs can be committed after a pass. */
  #spanOf({ settings }: CuratorContext, { pgId, isConverted }: PlacementGroup): BlobSpan {
    const clearedMs = isConverted === true ? (this.#clearedMs.get(pgId) ?? 0) : 0;
    return { ...ALL_BLOBS, fromMs: Math.max(0, Math.floor(clearedMs - settings.sealedAgeMinMs)) };
  }

  #mustWait({ view, logger }: CuratorContext): boolean {
    const reason = conversionObstacle(view.map());
    if (reason !== null && reason !== this.#obstacle)
      logger.warn({ reason }, 'the conversion waits for room');
    this.#obstacle = reason;
    return reason !== null;
  }
}
