/** Decides when an index group splits. Pure. See docs/decisions/0038-groups-that-split.md. */
import { counted, invalidArgument } from '@azimuth/common';
import { groupsOfSplit, INDEX_GROUPS_MAX, splitsBetween } from '@azimuth/placement';
import type { ClusterSettings } from '@azimuth/placement';
import { isChanging } from '@azimuth/records';

import { isAtRest, isCaughtUp } from '../membership/group-view';
import type { GroupView, MetadataPlanInput } from '../membership/group-view';

export interface SplitPlanInput extends Pick<MetadataPlanInput, 'nodes' | 'short' | 'groups'> {
  readonly settings: Pick<
    ClusterSettings,
    'indexGroups' | 'foundedIndexGroups' | 'wantedIndexGroups'
  >;
  /** The replicas that have lost log entries or have a corrupt file. */
  readonly unsound: readonly { readonly nodeId: string; readonly group: string }[];
  /** An index group with more object versions than this splits automatically. */
  readonly versionsMax: number;
}

/** `split`: split an index group. `record`: note a finished split in the root group. */
export type SplitStep =
  | { readonly kind: 'split' | 'record'; readonly split: number }
  | { readonly kind: 'wait'; readonly reason: string };

/**
 * Plans the next step of splitting index groups; null when there are enough of them. In a split,
 * each replica of a Raft group (the parent) clones its state into a new group (the child).
 *
 * P1 One group splits at a time, and only while all its replicas can clone it.
 * P2 Every split is eventually recorded in the `root` Raft group. A recorded split is repeated if
 *    disaster recovery has lost it from the parent's log.
 * P3 No group splits while an empty group, left by release 1.0.0, has its child's name. The empty
 *    group would take over half of the keys, and report their blobs as unreferenced.
 */
export function planSplit(input: SplitPlanInput): SplitStep | null {
  const { indexGroups, foundedIndexGroups = indexGroups, wantedIndexGroups = 0 } = input.settings;
  const parentOf = (split: number): GroupView | undefined =>
    input.groups.find(({ group }) => group === groupsOfSplit(split).parent);
  const lost = splitsBetween(foundedIndexGroups, indexGroups).find(
    (split) => (parentOf(split)?.slots?.split ?? Infinity) < split,
  );
  if (lost !== undefined) return { kind: 'split', split: lost };
  const split = indexGroups + 1;
  if (split > INDEX_GROUPS_MAX) return null;
  const parent = parentOf(split);
  if (parent?.slots?.split === split) return { kind: 'record', split };
  const isLarge = (parent?.slots?.versions ?? 0) > input.versionsMax;
  if (!isLarge && split > wantedIndexGroups) return null;
  const reason = strangerOf(input, split) ?? obstacleOf(input, parent);
  return reason === null ? { kind: 'split', split } : { kind: 'wait', reason };
}

/**
 * Returns a reason to wait if the index group that this split would create already exists (P3),
 * else null. Release 1.0.0 left such groups, empty, when the setting `indexGroups` was raised.
 */
function strangerOf({ groups }: SplitPlanInput, split: number): string | null {
  const { child } = groupsOfSplit(split);
  const isTaken = groups.some(({ group, slots }) => group === child && slots?.split === 0);
  return isTaken ? `an empty group ${child} exists already` : null;
}

function obstacleOf(input: SplitPlanInput, parent: GroupView | undefined): string | null {
  const { nodes, short, groups, settings } = input;
  if (parent === undefined || groups.length <= settings.indexGroups) return 'a group has no leader';
  if (nodes.some(isChanging) || !parent.membership.isSettled)
    return 'the metadata nodes are changing';
  if (!isAtRest(nodes, parent)) return `${parent.group} moves to other nodes`;
  const { voters } = parent.membership;
  const behind = voters.find((nodeId) => !isCaughtUp(parent, nodeId));
  if (behind !== undefined) return `${behind} is down or behind`;
  const unsound = input.unsound.find(({ group }) => group === parent.group);
  if (unsound !== undefined) return `${unsound.nodeId} has a damaged replica of ${parent.group}`;
  const full = voters.find((nodeId) => short.has(nodeId));
  if (full !== undefined) return `the volume of ${full} has too little free space`;
  return parent.slots?.isSweeping === true
    ? `${parent.group} still deletes the records that it gave away`
    : null;
}

/** Describes the next split towards `wanted` index groups. @throws StoreError INVALID_ARGUMENT */
export function describeSplits(input: SplitPlanInput, wanted: number): string[] {
  const { indexGroups } = input.settings;
  const now = `the cluster has ${counted(indexGroups, 'index group')}`;
  if (wanted < indexGroups) throw invalidArgument(`${now}, and groups never merge`);
  if (wanted === indexGroups) return [now];
  const { parent, child } = groupsOfSplit(indexGroups + 1);
  const step = planSplit({ ...input, settings: { ...input.settings, wantedIndexGroups: wanted } });
  const waits = step?.kind === 'wait' ? [`the split waits, because ${step.reason}`] : [];
  return [`${now} of ${wanted}; next, ${parent} gives half of its keys to ${child}`, ...waits];
}
