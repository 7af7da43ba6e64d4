import { isDeepStrictEqual } from 'node:util';

import { StoreError } from '@azimuth/common';
import {
  isDiskGone,
  isRemovable,
  isSuperseded,
  isToBeEmptied,
  isUnfitTarget,
  mapOfClass,
  stateAfterBackfill,
  zoneConditionProblem,
} from '@azimuth/placement';
import type { PlacementGroup } from '@azimuth/placement';

import { refused } from '../command-context';
import { withoutField } from '../without-field';
import { beginChecks, removeChecks } from './group-checks';
import type { RootHandlers, RootState } from './root-state';

export const GROUP_COMMANDS = {
  OpenGroups(state, { groups }, { nowMs }) {
    const map = state.hardware();
    for (const { profile, slots, zone } of groups) {
      const problem = zoneConditionProblem(map, profile, slots, zone);
      if (problem !== null) throw new StoreError('INVALID_ARGUMENT', { group: problem.kind });
    }
    const pgIds = groups.map((group) => {
      state.counters.lastPgId += 1;
      const pgId = state.counters.lastPgId;
      putGroup(state, { ...group, pgId, state: 'active', backfill: null });
      beginChecks(state, pgId, nowMs);
      return pgId;
    });
    return { pgIds };
  },

  SealGroup(state, { pgId, isSealed }) {
    const group = requireGroup(state, pgId);
    if (!isSealed && group.backfill !== null) {
      throw refused('the group is being backfilled', { pgId });
    }
    const wanted = isSealed ? 'sealed' : 'active';
    if (group.state !== wanted) putGroup(state, { ...group, state: wanted });
  },

  BeginBackfill(state, args) {
    const { pgId, slot, targetDiskId } = args;
    const group = requireGroup(state, pgId);
    const backfill = { slot, targetDiskId };
    if (isDeepStrictEqual(group.backfill, backfill)) return;
    const isOther = group.backfill !== null && !isRetarget(state, group, slot);
    if (isOther || group.slots[slot] === undefined) {
      throw refused('slot or backfill', { pgId, slot });
    }
    const slots = group.slots.with(slot, targetDiskId);
    const problem = zoneConditionProblem(state.hardware(), group.profile, slots, group.zone);
    if (problem !== null) throw new StoreError('INVALID_ARGUMENT', { group: problem.kind, pgId });
    putGroup(state, { ...group, state: 'sealed', backfill });
  },

  FinishBackfill(state, args) {
    const { pgId, slot, targetDiskId } = args;
    const group = requireGroup(state, pgId);
    if (group.backfill === null && group.slots[slot] === targetDiskId) return;
    if (!isDeepStrictEqual(group.backfill, { slot, targetDiskId })) {
      throw refused('another backfill or none', { pgId, slot });
    }
    const slots = group.slots.with(slot, targetDiskId);
    putGroup(state, { ...group, slots, state: stateAfterBackfill(group), backfill: null });
  },

  AcceptGroupLoss(state, { pgId, diskIds }) {
    const group = requireGroup(state, pgId);
    const map = state.hardware();
    if (!diskIds.every((diskId) => isDiskGone(map, diskId)))
      throw new StoreError('PRECONDITION_FAILED', { reason: 'a disk has returned', pgId });
    putGroup(state, { ...group, acceptedLoss: diskIds });
  },

  ConfirmEmptied(state, { pgId }) {
    const group = requireGroup(state, pgId);
    if (group.interim === undefined || !isToBeEmptied(group)) {
      throw refused('not a sealed interim group', { pgId });
    }
    if (group.interim === 'used') putGroup(state, { ...group, interim: 'emptied' });
  },

  ConfirmConverted(state, { pgId }) {
    const group = requireGroup(state, pgId);
    if (!isSuperseded(state.hardware(), group)) throw refused('not a superseded group', { pgId });
    if (group.isConverted !== true) putGroup(state, { ...group, isConverted: true });
  },

  ReportUsage(state, usage) {
    state.put('usage', '', usage);
  },

  RemoveGroup(state, { pgId }) {
    const group = state.get('group', String(pgId));
    if (group === null) return;
    if (!isRemovable(state.hardware(), group)) {
      throw refused('not a sealed group that is reduced, superseded or in one zone', { pgId });
    }
    state.delete('group', String(pgId));
    removeChecks(state, pgId);
  },
} satisfies Partial<RootHandlers>;

/** True if this shard slot is being backfilled to a disk that can no longer take it. */
function isRetarget(
  state: RootState,
  { backfill, storageClass }: PlacementGroup,
  slot: number,
): boolean {
  const map = mapOfClass(state.hardware(), storageClass);
  return backfill?.slot === slot && isUnfitTarget(map, backfill.targetDiskId);
}

/** Stores a placement group, and marks its disks as no longer drained. */
function putGroup(state: RootState, group: PlacementGroup): void {
  // An active placement group gets new blobs, so clear the flag that says all were moved out.
  const record = group.state === 'active' ? withoutField(group, 'isConverted') : group;
  state.put('group', String(group.pgId), record);
  const { slots, backfill } = group;
  for (const diskId of backfill === null ? slots : [...slots, backfill.targetDiskId]) {
    const disk = state.get('disk', diskId);
    if (disk?.drainedMs !== undefined) state.put('disk', diskId, withoutField(disk, 'drainedMs'));
  }
}

function requireGroup(state: RootState, pgId: number): PlacementGroup {
  const group = state.get('group', String(pgId));
  if (group === null) throw new StoreError('NOT_FOUND', { pgId });
  return group;
}
