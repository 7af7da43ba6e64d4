/**
 * Tracks which placement groups must be checked for missing or corrupt shards. The Raft commands
 * that mark a disk down or up schedule the checks, so none is missed while no curator runs.
 */

import { StoreError } from '@azimuth/common';
import { CHECK_KINDS } from '@azimuth/records';
import type { CheckKind, GroupCheck, RootQueries } from '@azimuth/records';

import type { CommandContext } from '../command-context';
import { withoutField } from '../without-field';
import type { RootHandlers, RootState } from './root-state';

/**
 * The check for missing shards after a disk outage also covers blobs created this long before the
 * outage was detected, since their writes may still have been running.
 */
const OUTAGE_MARGIN_MS = 60_000;
/** Staggers periodic checks: the multiples of this number spread evenly over [0, 1). */
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;

type Handler<Args, Result> = (state: RootState, args: Args, context: CommandContext) => Result;
type DueChecks = RootQueries['ListDueChecks'];

export const saveGroupCheck: RootHandlers['SaveGroupCheck'] = (state, check) => {
  const { pgId, kind, revision } = check;
  if (state.get('group', String(pgId)) === null || checkOf(state, pgId, kind).revision !== revision)
    throw new StoreError('PRECONDITION_FAILED', { pgId, kind });
  put(state, check);
};

export function listDueChecks(
  state: RootState,
  { kinds, periodMs, nowMs }: DueChecks['args'],
): DueChecks['result'] {
  const isDue = ({ pgId, doneMs }: GroupCheck): boolean => {
    if (doneMs === null || periodMs === null) return doneMs === null;
    const periodAt = (ms: number) => Math.floor(ms / periodMs + ((pgId * GOLDEN_RATIO) % 1));
    return periodAt(nowMs) > periodAt(doneMs);
  };
  const checks = [...(periodMs === null ? state.openChecks() : state.all('check'))]
    .filter((check) => kinds.includes(check.kind) && isDue(check))
    .sort((a, b) => (a.doneMs ?? 0) - (b.doneMs ?? 0) || a.pgId - b.pgId);
  const { verificationRequestedMs = 0 } = state.get('repair', '') ?? {};
  return { checks, verificationRequestedMs };
}

/** Marks all consistency checks of a new placement group as done, since it is still empty. */
export function beginChecks(state: RootState, pgId: number, nowMs: number): void {
  for (const kind of CHECK_KINDS) put(state, { ...checkOf(state, pgId, kind), doneMs: nowMs });
}

export function removeChecks(state: RootState, pgId: number): void {
  for (const kind of CHECK_KINDS) state.delete('check', nameOf(pgId, kind));
}

/** Schedules a verification of every shard in every placement group. */
export function verifyAll(state: RootState): void {
  for (const { pgId } of state.all('group')) verifyGroup(state, pgId);
}

function verifyGroup(state: RootState, pgId: number): void {
  scheduleCheck(state, checkOf(state, pgId, 'verify'), 0);
}

/**
 * Wraps a command handler. If the command marks disks as down or up, this schedules a verification
 * of the recent blobs in their placement groups. A returning disk may have been restored from an
 * old copy, so its placement groups are also checked for missing shards of any age.
 */
export function withChecks<Args, Result>(handler: Handler<Args, Result>): Handler<Args, Result> {
  return (state, args, context) => {
    const before = incarnations(state);
    const result = handler(state, args, context);
    const after = incarnations(state);
    const sinceMs = Math.max(0, Math.floor(context.nowMs) - OUTAGE_MARGIN_MS);
    for (const { pgId, slots, backfill } of state.all('group')) {
      const disks = backfill === null ? slots : [...slots, backfill.targetDiskId];
      const changed = disks.filter((diskId) => before.get(diskId) !== after.get(diskId));
      const call = (kind: CheckKind, fromMs: number): void =>
        scheduleCheck(
          state,
          { ...checkOf(state, pgId, kind), mapVersion: state.entryIndex },
          fromMs,
        );
      if (changed.length > 0) call('verify', sinceMs);
      if (changed.some((diskId) => after.has(diskId))) call('reconcile', 0);
    }
    revokeAcceptedLoss(state, (diskId) => after.has(diskId));
    return result;
  };
}

/**
 * Revokes an operator's acceptance of a placement group's data loss when one of its lost disks
 * returns. Otherwise the acceptance would also cover data that is written and lost later.
 */
function revokeAcceptedLoss(state: RootState, isReadable: (diskId: string) => boolean): void {
  for (const group of [...state.all('group')]) {
    if (group.acceptedLoss?.some(isReadable) !== true) continue;
    state.put('group', String(group.pgId), withoutField(group, 'acceptedLoss'));
    // A lost disk is back, so recheck the shards: blobs marked as lost may be readable again.
    verifyGroup(state, group.pgId);
  }
}

/** Maps each readable disk to its node's incarnation, an id that changes at each restart. */
function incarnations(state: RootState): ReadonlyMap<string, string> {
  const readable = new Map<string, string>();
  for (const disk of state.all('disk')) {
    const node = state.get('node', disk.nodeId);
    const isHere = disk.state !== 'lost' && disk.state !== 'down';
    if (node?.state === 'up' && isHere) readable.set(disk.diskId, node.incarnation);
  }
  return readable;
}

/** Schedules a shard check of the blobs created since `fromMs`, or widens the pending one. */
function scheduleCheck(state: RootState, check: GroupCheck, fromMs: number): void {
  put(state, {
    ...check,
    fromMs: check.doneMs === null ? Math.min(check.fromMs, fromMs) : fromMs,
    doneMs: null,
    revision: check.revision + 1,
  });
}

/** Returns the progress of a placement group's consistency check; pending if it never ran. */
function checkOf(state: RootState, pgId: number, kind: CheckKind): GroupCheck {
  const known = state.get('check', nameOf(pgId, kind));
  return known ?? { pgId, kind, fromMs: 0, doneMs: null, revision: 0, mapVersion: 0 };
}

function put(state: RootState, check: GroupCheck): void {
  state.put('check', nameOf(check.pgId, check.kind), check);
}

function nameOf(pgId: number, kind: CheckKind): string {
  return `${pgId}/${kind}`;
}
