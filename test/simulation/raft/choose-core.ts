import type { Random } from '@azimuth/common';

import { configurationOf } from '../../../packages/raft/src/core/configuration-entry';
import type { ConfigurationRecord } from '../../../packages/raft/src/core/message';
import { isQuorum } from '../../../packages/raft/src/core/quorum';

/**
 * Chooses a minimal set of nodes that is a quorum of every configuration that any node uses. This
 * includes uncommitted configurations, because each of them may become the valid one.
 */
export function chooseCore(
  ids: readonly string[],
  records: readonly ConfigurationRecord[],
  random: Random,
): readonly string[] {
  const configurations = records.map(configurationOf);
  const candidates = [...ids];
  let core = new Set(ids);
  while (candidates.length > 0) {
    const [id] = candidates.splice(random.below(candidates.length), 1);
    const without = new Set([...core].filter((each) => each !== id));
    if (configurations.every((each) => isQuorum(each, (voter) => without.has(voter)))) {
      core = without;
    }
  }
  return [...core];
}
