import { Documents } from '@azimuth/cluster-client';
import { mapLimited } from '@azimuth/common';
import type { PlacementGroup } from '@azimuth/placement';
import type { DocumentKind, StuckMove } from '@azimuth/records';
import type { Partition } from '@azimuth/runtime';

import { ownsGroup } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { backfillGroup, groupsToBackfill, hasFailed } from './backfill';

/** Most concurrent backfills. Urgent ones get half: enough for all slots of one failed disk. */
export const BACKFILL_CONCURRENCY = 160;
/** Maximum concurrent non-urgent backfills. Their data passes through the curator's memory. */
const COPIES_IN_PARALLEL = 8;
/** A backfill counts as stuck after this many attempts in a row that did not finish it. */
const ATTEMPTS_MAX = 3;

interface Failure extends Pick<StuckMove, 'blobs'> {
  readonly attempts: number;
}

/** The type of metadata record in which curators report backfills that keep failing. */
const STUCK_MOVE: DocumentKind<Failure> = 'stuck-move';

/**
 * Runs backfills, which move a placement group's shards to a new disk. One that keeps failing is
 * marked as stuck and retried by a separate job, so that other moves can start.
 */
export class Backfills {
  /** Consecutive failures of each backfill, by `idOf`. */
  readonly #failures = new Map<string, Failure>();
  #documents: Documents<Failure> | undefined;

  /** The backfills that have failed at least `ATTEMPTS_MAX` times in a row. */
  stuck(context: CuratorContext): readonly StuckMove[] {
    const reported = this.#reported(context).all();
    return groupsToBackfill(context).flatMap((group) => {
      const id = idOf(group);
      const { attempts = 0, blobs = 0 } = reported.get(id) ?? this.#failures.get(id) ?? {};
      return attempts < ATTEMPTS_MAX ? [] : [{ pgId: group.pgId, blobs }];
    });
  }

  /**
   * Returns one task per runnable backfill. They run independently: a backfill takes hours, and the
   * rebuild of a disk that is lost meanwhile must not wait for it.
   */
  due(context: CuratorContext): readonly Partition[] {
    const map = context.view.map();
    const groups = groupsToBackfill(context);
    const ids = new Set(groups.map(idOf));
    for (const id of this.#failures.keys()) if (!ids.has(id)) this.#failures.delete(id);
    const stuck = new Set(this.stuck(context).map(({ pgId }) => pgId));
    const fresh = groups.filter((group) => !stuck.has(group.pgId) && ownsGroup(context, group));
    const isOut = (diskId = ''): boolean => hasFailed(map, diskId);
    const isUrgent = ({ slots, backfill }: PlacementGroup) => isOut(slots[backfill?.slot ?? 0]);
    // A placement group runs one backfill at a time, so a non-urgent one can block the rebuild of a
    // failed disk in the same group. Run such backfills first.
    const isInTheWay = ({ slots }: PlacementGroup) => Number(slots.some(isOut));
    const others = fresh
      .filter((group) => !isUrgent(group))
      .sort((a, b) => isInTheWay(b) - isInTheWay(a))
      .slice(0, COPIES_IN_PARALLEL);
    return [...fresh.filter(isUrgent), ...others].map((group) => ({
      id: String(group.pgId),
      account: isUrgent(group) ? 'urgent' : 'voluntary',
      run: (signal) => this.#attempt({ ...context, signal }, group.pgId),
    }));
  }

  /** Tries each repeatedly failing backfill once more. A failure does not stop the others. */
  async retryStuck(context: CuratorContext): Promise<void> {
    const reported = this.#reported(context);
    const ids = new Set(groupsToBackfill(context).map(idOf));
    for (const id of reported.all().keys())
      if (context.share.isLeader && !ids.has(id)) await reported.update(id, () => null);
    const ours = this.stuck(context).filter((move) => ownsGroup(context, move));
    await mapLimited(ours, COPIES_IN_PARALLEL, ({ pgId }) => this.#attempt(context, pgId));
  }

  #reported(context: CuratorContext): Documents<Failure> {
    return (this.#documents ??= new Documents(context, STUCK_MOVE));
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
    const failure = { blobs: blobs ?? 0, attempts };
    this.#failures.set(idOf(group), failure);
    if (attempts === ATTEMPTS_MAX) context.logger.warn({ pgId, blobs }, 'move of a slot is stuck');
    if (attempts >= ATTEMPTS_MAX && !context.share.isLeader)
      await this.#reported(context).update(idOf(group), (known) => known ?? failure);
  }
}

function idOf({ pgId, backfill }: PlacementGroup): string {
  return [pgId, backfill?.slot, backfill?.targetDiskId].join('/');
}
