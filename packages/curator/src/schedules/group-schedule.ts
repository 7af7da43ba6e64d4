import { isDiskReadable, isDiskWritable } from '@azimuth/placement';
import type { PlacementGroup } from '@azimuth/placement';

import type { CuratorContext } from '../curator-context';

/**
 * Decides which placement groups are due for a scan: groups with a disk that has returned (its node
 * is up again, or has restarted), and every group once per interval. The state belongs to one
 * curator. For a new curator, all groups are due.
 */
export class GroupSchedule {
  readonly #intervalMs: number;
  readonly #seen = new Map<string, string>();
  readonly #dueMs = new Map<number, number>();

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /** Groups that are due now. The group that has been due longest comes first. */
  due(context: CuratorContext): readonly PlacementGroup[] {
    const map = context.view.map();
    const nowMs = context.clock.monotonicMs();
    const returned = this.#returnedDisks(context);
    for (const { pgId, slots } of map.groups.values()) {
      if (slots.some((diskId) => returned.has(diskId))) this.#dueMs.set(pgId, nowMs);
    }
    return [...map.groups.values()]
      .filter(({ pgId }) => (this.#dueMs.get(pgId) ?? nowMs) <= nowMs)
      .sort((a, b) => (this.#dueMs.get(a.pgId) ?? 0) - (this.#dueMs.get(b.pgId) ?? 0));
  }

  done(context: CuratorContext, pgId: number): void {
    this.#dueMs.set(pgId, context.clock.monotonicMs() + this.#intervalMs);
  }

  /**
   * Disks that are readable now, but were not at the last call, or had another state or
   * incarnation.
   */
  #returnedDisks(context: CuratorContext): ReadonlySet<string> {
    const map = context.view.map();
    const returned = new Set<string>();
    for (const { diskId, nodeId } of map.disks.values()) {
      const isHere = isDiskReadable(map, diskId);
      const incarnation = map.nodes.get(nodeId)?.incarnation ?? '';
      const state = isHere ? `${incarnation} ${isDiskWritable(map, diskId) ? 'w' : 'r'}` : 'out';
      if (isHere && this.#seen.get(diskId) !== state) returned.add(diskId);
      this.#seen.set(diskId, state);
    }
    return returned;
  }
}
