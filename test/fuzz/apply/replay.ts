import { strictEqual } from 'node:assert';

import { GroupStateMachine, IndexCommandSet, RootCommandSet } from '@azimuth/catalog';
import type { CommandSetFactory } from '@azimuth/catalog';
import type { Random } from '@azimuth/common';
import type { AppliedEntry } from '@azimuth/testkit';

import { snapshotOf, TableStore } from '../../../packages/catalog/test/table-store';

type Machine = GroupStateMachine<RootCommandSet | IndexCommandSet>;

const COMMAND_SETS: Record<AppliedEntry['kind'], CommandSetFactory<Machine['commands']>> = {
  root: (records, counters) => new RootCommandSet(records, counters),
  index: (records, counters) => new IndexCommandSet(records, counters),
};

/**
 * Replays the log of one group on two replicas. One stays warm. The other takes batches, and
 * between them it restarts or hands its snapshot to a new replica.
 *
 * @throws when an entry throws, a response differs from the original, or the states differ
 */
export async function replay(
  kind: AppliedEntry['kind'],
  log: readonly AppliedEntry[],
  random: Random,
): Promise<void> {
  const open = (store: TableStore): Promise<Machine> =>
    GroupStateMachine.open(store, COMMAND_SETS[kind]);
  const entries = log.map(({ data }, position) => ({ index: position + 1, term: 1, data }));
  const warm = await open(new TableStore());
  for (const entry of entries) await warm.apply([entry]);
  let store = new TableStore();
  let cold = await open(store);
  while (cold.lastApplied() < log.length) {
    const from = cold.lastApplied();
    const responses = await cold.apply(entries.slice(from, from + 1 + random.below(16)));
    for (const [offset, response] of responses.entries()) {
      const first = log[from + offset]!;
      strictEqual(
        response?.toString('latin1'),
        first.response.toString('latin1'),
        `a different response to ${JSON.stringify(first.command)}`,
      );
    }
    const snapshot = random.below(8) === 0 ? await snapshotOf(cold) : null;
    if (snapshot !== null) store = new TableStore();
    cold = await open(store);
    if (snapshot !== null) await cold.restore(snapshot);
  }
  strictEqual(await cold.stateHash(), await warm.stateHash(), `the replicas of ${kind} differ`);
}
