/** Opens and deletes the replicas of this node. See docs/decisions/0039-hosts-of-groups.md. */
import type { MetadataAdministration } from '@azimuth/cluster-client';
import { groupsOfSplit, indexGroupNames } from '@azimuth/placement';
import type { LogPosition, MetadataDriver } from '@azimuth/raft';
import { holdsGroup } from '@azimuth/records';

import type { SweepOptions } from '../splits/sweep-groups';
import { hostsOf, viewsOf } from './group-view';
import type { GroupView } from './group-view';

export interface KeepReplicasOptions extends Pick<SweepOptions, 'root' | 'indexes'> {
  readonly nodeId: string;
  readonly driver: Pick<MetadataDriver, 'openGroup' | 'logs'>;
  readonly client: Pick<MetadataAdministration, 'statusOf'>;
  /** False until it is ruled out that this node's metadata was restored from an old copy. */
  readonly isTrusted: () => boolean;
  /** Stops the local replica at once, and then deletes it. It may decline to do so for now. */
  readonly dropReplica: (group: string) => Promise<void>;
}

/**
 * Opens the Raft replicas assigned to this node, and deletes those that have moved away.
 * K1 A newly assigned group starts as an empty replica, unless it is about to be split off from a
 *    group on this node, which creates the replica.
 * K2 Our copy of the assignments may be stale, so the group's leader must confirm a deletion.
 */
export async function keepReplicas(options: KeepReplicasOptions): Promise<void> {
  const { nodeId, root, indexes, driver, client } = options;
  const { leader, lastApplied, commitIndex } = root.group.status();
  const settings = root.commands.state.settings();
  const self = root.commands.state.get('metadata', nodeId);
  const isCurrent = leader !== null && lastApplied >= commitIndex;
  if (settings === null || self === null || !isCurrent || !options.isTrusted()) return;
  const names = indexGroupNames(settings.indexGroups);
  const isVoterOf = (group: string): boolean =>
    indexes.get(group)?.voters.includes(nodeId) === true;
  const willSplitOff = (group: string): boolean => {
    const split = names.indexOf(group) + 1;
    if (split <= (settings.foundedIndexGroups ?? settings.indexGroups)) return false;
    const { parent } = groupsOfSplit(split);
    const slots = indexes.get(parent)?.commands.state.slots;
    return slots === undefined ? willSplitOff(parent) : slots.split < split && isVoterOf(parent);
  };
  for (const group of names.filter((each) => holdsGroup(self, each))) {
    if (!indexes.has(group) && !willSplitOff(group)) await driver.openGroup(group);
  }

  const isServing = (group: string): boolean =>
    isVoterOf(group) && indexes.get(group)?.group.leader() !== null;
  const spare = [...indexes.keys()].filter((each) => !holdsGroup(self, each) && !isServing(each));
  if (spare.length === 0) return;
  const hosts = spare.flatMap((group) => hostsOf(root.commands.state.metadataNodes(), group));
  for (const view of viewsOf(await client.statusOf(hosts)).filter(({ group }) =>
    spare.includes(group),
  )) {
    const log = driver.logs().find(({ group }) => group === view.group);
    if (log !== undefined && isUnneeded(nodeId, log.last, view))
      await options.dropReplica(view.group);
  }
}

/**
 * True if a local replica whose log ends at `last` may be deleted: its leader reports a committed
 * configuration without this node, and the replica has no later entry that could re-add it. Pure.
 */
export function isUnneeded(nodeId: string, last: LogPosition, view: GroupView): boolean {
  const { isSettled, voters, learners } = view.membership;
  return (
    isSettled &&
    ![...voters, ...learners].includes(nodeId) &&
    view.term >= last.term &&
    view.commitIndex >= last.index
  );
}
