import { nextSweep } from '@azimuth/catalog';
import type { IndexCommandSet, RootCommandSet } from '@azimuth/catalog';
import { hasCode } from '@azimuth/common';
import type { Clock, Logger, StoreError } from '@azimuth/common';

import type { GroupEndpoint } from '../group-endpoint';

/** The post-split sweep pauses this many times as long as each step took, to yield under load. */
const PAUSE_FACTOR = 3;
const PAUSE_MS_MAX = 250;

export interface SweepOptions {
  readonly root: GroupEndpoint<RootCommandSet>;
  readonly indexes: ReadonlyMap<string, GroupEndpoint<IndexCommandSet>>;
  /** Called when a read found a corrupt record. */
  readonly onCorrupt: (group: string, error: StoreError) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Deletes, from the groups that this node leads, the records that a split has given to another
 * group. It waits until `root` has recorded the split, because a majority has the child by then.
 *
 * @throws StoreError as `GroupEndpoint.propose`. The next call goes on where this one stopped.
 */
export async function sweepGroups(options: SweepOptions, signal: AbortSignal): Promise<void> {
  const { root, indexes, clock, logger } = options;
  for (const endpoint of indexes.values()) {
    const { state } = endpoint.commands;
    const isRecorded = (): boolean =>
      state.slots.split <= (root.commands.state.settings()?.indexGroups ?? 0);
    while (state.slots.last?.sweepFrom != null && endpoint.isLeader && isRecorded()) {
      const startedMs = clock.monotonicMs();
      await endpoint.confirm();
      endpoint.requireReadable();
      const step = await nextSweep(state).catch((error: unknown) => {
        if (hasCode(error, 'STATE_CORRUPT')) options.onCorrupt(endpoint.name, error);
        throw error;
      });
      if (step === null) break;
      await endpoint.propose('SweepGroup', step);
      if (step.next === null) logger.info({ group: endpoint.name }, 'swept an index group');
      const pauseMs = PAUSE_FACTOR * (clock.monotonicMs() - startedMs);
      await clock.sleep(Math.min(PAUSE_MS_MAX, pauseMs), signal);
    }
  }
}
