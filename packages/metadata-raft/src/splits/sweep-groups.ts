import { nextSweep } from '@azimuth/catalog';
import type { IndexCommandSet, RootCommandSet } from '@azimuth/catalog';
import { hasCode } from '@azimuth/common';
import type { Clock, Logger, StoreError } from '@azimuth/common';

import type { GroupEndpoint } from '../group-endpoint';

/** Cleanup after an index group split pauses this many times as long as each step took. */
const PAUSE_FACTOR = 3;
const PAUSE_MS_MAX = 250;

export interface SweepOptions {
  readonly root: GroupEndpoint<RootCommandSet>;
  readonly indexes: ReadonlyMap<string, GroupEndpoint<IndexCommandSet>>;
  readonly onCorrupt: (group: string, error: StoreError) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * In the index groups that this node leads, deletes the records that a split moved to a new group.
 * Skips a split until the root Raft group records it, which means a majority has the new group.
 *
 * @throws StoreError as `GroupEndpoint.propose`. The next call resumes the work.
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
