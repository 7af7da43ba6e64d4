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

/** Delay before retrying a placement group in which a blob could not be converted. */
const RETRY_MS = 60_000;
/** Rescan interval of a placement group emptied by a profile change: uploads may commit late. */
const RECHECK_MS = 3_600_000;

/**
 * Converts blobs to the cluster's current erasure profile by copying them out of superseded
 * placement groups. The map records each finished group, so the next curator can resume.
 * `retireGroups` removes a group when it is empty.
 */
export class Conversion {
  readonly #unfinished: RetrySchedule;
  readonly #finished: RetrySchedule;
  /** By `pgId`, the start of the last pass that left the placement group without live blobs. */
  readonly #clearedMs = new Map<number, number>();
  #obstacle: string | null = null;

  constructor(clock: Clock) {
    this.#unfinished = new RetrySchedule(clock, RETRY_MS);
    this.#finished = new RetrySchedule(clock, RECHECK_MS);
  }

  /** Runs one conversion pass. `retries` delays the blobs that recently failed to move. */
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
      // Stop if no placement group can take the blobs. The operator may also revert the profile.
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
   * Returns the range of blob creation times to list. In a placement group that is already
   * re-encoded, only recent blobs can need work, so this skips old shards retained for backups.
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
