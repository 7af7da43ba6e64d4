import { mapLimited } from '@azimuth/common';
import { DEFAULT_GROUP_PLAN_OPTIONS } from '@azimuth/placement';
import type { PlacementGroup } from '@azimuth/placement';
import type { StuckMove } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import { backfillGroup, groupsToBackfill } from './backfill';

const BACKFILLS_IN_PARALLEL = DEFAULT_GROUP_PLAN_OPTIONS.backfillsMax;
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

  /** Tries each move of this kind once. A failed move does not stop the others. */
  async run(context: CuratorContext, kind: 'fresh' | 'stuck'): Promise<void> {
    const groups = groupsToBackfill(context);
    const ids = new Set(groups.map(idOf));
    for (const id of this.#failures.keys()) if (!ids.has(id)) this.#failures.delete(id);
    const stuck = new Set(this.stuck(context).map(({ pgId }) => pgId));
    const due = groups.filter(({ pgId }) => stuck.has(pgId) === (kind === 'stuck'));
    await mapLimited(due, BACKFILLS_IN_PARALLEL, (group) => this.#attempt(context, group));
  }

  async #attempt(context: CuratorContext, group: PlacementGroup): Promise<void> {
    const { pgId } = group;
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
