import { mapLimited } from '@azimuth/common';
import type { Partition } from '@azimuth/jobs';
import { isDiskReadable } from '@azimuth/placement';
import type { PlacementGroup } from '@azimuth/placement';
import type { StuckMove } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import { backfillGroup, groupsToBackfill } from './backfill';

/** Urgent moves get half of these: one for each slot of a lost disk. Their targets do the work. */
export const BACKFILL_SLOTS = 160;
/** The bytes of a copy pass through the curator, so more of them would only take its memory. */
const COPIES_IN_PARALLEL = 8;
/** A move counts as stuck after this many attempts in a row that did not finish it. */
const ATTEMPTS_MAX = 3;

interface Failure extends Pick<StuckMove, 'blobs'> {
  readonly attempts: number;
}

/**
 * Runs the moves of slots. A move that keeps failing is set aside as stuck, for example because one
 * of its blobs has too few shards left. It is still tried, but by a task of its own, and the
 * planner starts other moves in its place.
 */
export class Backfills {
  /** By `idOf`. */
  readonly #failures = new Map<string, Failure>();

  /** The moves that are stuck now. */
  stuck(context: CuratorContext): readonly StuckMove[] {
    return groupsToBackfill(context).flatMap((group) => {
      const { attempts = 0, blobs = 0 } = this.#failures.get(idOf(group)) ?? {};
      return attempts < ATTEMPTS_MAX ? [] : [{ pgId: group.pgId, blobs }];
    });
  }

  /**
   * The moves that are not stuck. Each runs by itself: a move takes hours, and the rebuild of a disk
   * that is lost meanwhile must not wait for it.
   */
  due(context: CuratorContext): readonly Partition[] {
    const map = context.view.map();
    const groups = groupsToBackfill(context);
    const ids = new Set(groups.map(idOf));
    for (const id of this.#failures.keys()) if (!ids.has(id)) this.#failures.delete(id);
    const stuck = new Set(this.stuck(context).map(({ pgId }) => pgId));
    const fresh = groups.filter(({ pgId }) => !stuck.has(pgId));
    const isUrgent = ({ slots, backfill }: PlacementGroup): boolean => {
      const from = slots[backfill?.slot ?? 0] ?? '';
      return !isDiskReadable(map, from) || map.disks.get(from)?.state === 'fenced';
    };
    const others = fresh.filter((group) => !isUrgent(group)).slice(0, COPIES_IN_PARALLEL);
    return [...fresh.filter(isUrgent), ...others].map((group) => ({
      id: String(group.pgId),
      account: isUrgent(group) ? 'urgent' : 'voluntary',
      run: (signal) => this.#attempt({ ...context, signal }, group.pgId),
    }));
  }

  /** Tries each stuck move once. A failed move does not stop the others. */
  async retryStuck(context: CuratorContext): Promise<void> {
    await mapLimited(this.stuck(context), COPIES_IN_PARALLEL, ({ pgId }) =>
      this.#attempt(context, pgId),
    );
  }

  async #attempt(context: CuratorContext, pgId: number): Promise<void> {
    const group = context.view.map().groups.get(pgId);
    if (group === undefined) return;
    const blobs = await backfillGroup(context, group).catch((error: unknown) => {
      context.signal.throwIfAborted();
      context.logger.info({ pgId, error }, 'cannot move a slot yet; will retry');
      return null;
    });
    if (blobs === 0) return;
    const attempts = 1 + (this.#failures.get(idOf(group))?.attempts ?? 0);
    this.#failures.set(idOf(group), { blobs: blobs ?? 0, attempts });
    if (attempts === ATTEMPTS_MAX) context.logger.warn({ pgId, blobs }, 'move of a slot is stuck');
  }
}

function idOf({ pgId, backfill }: PlacementGroup): string {
  return [pgId, backfill?.slot, backfill?.targetDiskId].join('/');
}
