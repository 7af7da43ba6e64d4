import { isDeepStrictEqual } from 'node:util';

import { lookUp, StoreError } from '@azimuth/common';
import { checkDecision, COPY_IDS_MAX, HOLD_REGIONS_MAX } from '@azimuth/records';
import type {
  AttributeChange,
  IndexCommands,
  LockDecision,
  ReplicationState,
  ReplicationUpdate,
  VersionEventKind,
  VersionHead,
  VersionLock,
} from '@azimuth/records';
import {
  activeEventHold,
  changeHold,
  changeRetention,
  inheritsIntoMode,
  isHeld as hasHold,
  lockOf,
  mayChangeRetention,
  mergeLocks,
} from '@azimuth/s3-protocol';

import { refused } from '../../command-context';
import type { CommandContext } from '../../command-context';
import { addressOf } from '../index-state';
import type { IndexState } from '../index-state';
import type { StoredVersion } from '../record-codec';
import type { KeyAddress, VersionStore } from '../versions/version-store';

type Args = IndexCommands['UpdateVersion']['args'];

/** Updates a version's tags, ACL, Object Lock or replication states. */
export function updateVersion(
  { versions, usage, events, region, locks, imports }: IndexState,
  args: Args,
  context: CommandContext,
): { readonly versionId: string } {
  usage.checkOpen(args.bucketId);
  // A passive (standby) region accepts only replicated changes, for which `change` is an object.
  if (changesAttributes(args) && typeof args.change !== 'object') region.check(undefined);
  const at = addressOf(args);
  const version = findVersion(versions, at, args);
  const { head } = version;
  const { versionId } = head;
  // On a delete marker, reject every update except that of its replication status.
  if (head.isDeleteMarker && (changesAttributes(args) || args.replication === undefined)) {
    throw new StoreError('DELETE_MARKER', { versionId });
  }
  const lock = decideLock(head, args, context);
  if (lock !== null) {
    if (!isRelease(head, lock.after)) locks.requireAllowance(context);
    locks.enforce(at, { versionId, action: 'change', before: head, ...lock }, context);
  }
  const updated = withStates(withAttributes(head, args, lock?.after, context), args.replication);
  if (updated === head) return { versionId };
  versions.replaceHead(at, version, updated);
  if (head.isImported === true && changesAttributes(args)) imports.seal(at, context.nowMs);
  const kinds = new Set([...changesIn(args), ...copyOutcomes(head, updated)]);
  if (lock !== null) kinds.add('lock-changed');
  for (const kind of kinds) events.append(kind, at, updated, context);
  return { versionId };
}

function findVersion(versions: VersionStore, at: KeyAddress, args: Args): StoredVersion {
  const version = versions.findOrCurrent(at, args.versionId);
  checkDecision(args, version?.head ?? null);
  const isSame =
    args.sequence === undefined ||
    version?.head.sequence === args.sequence ||
    // An update from another region carries the version's sequence number in that region.
    version?.head.replica?.sequence === args.sequence;
  if (version === null || !isSame) throw new StoreError('KEY_NOT_FOUND');
  return version;
}

function isRelease(before: VersionLock, after: VersionLock): boolean {
  const hasEventHold = ({ retention }: VersionLock) => activeEventHold(retention) !== undefined;
  const steps = [hasHold, hasEventHold].map((isOn) => Number(isOn(after)) - Number(isOn(before)));
  return steps.includes(-1) && !steps.includes(1);
}

function changesAttributes({ tags, acl, retention, releasesEventHold, isHeld }: Args): boolean {
  return [tags, acl, retention, releasesEventHold, isHeld].some((value) => value !== undefined);
}

/** Returns the requested Object Lock state and whether it is allowed; null for no change. */
function decideLock(
  head: VersionHead,
  { retention, releasesEventHold, isHeld, remoteLock, change }: Args,
  { nowMs, trustedMs, actor }: CommandContext,
): Pick<LockDecision, 'after' | 'isAllowed'> | null {
  if (remoteLock !== undefined) {
    const after = mergeLocks(head, remoteLock, nowMs, trustedMs);
    if (isDeepStrictEqual(after, lockOf(head))) return null;
    // `legalHold` keeps an entry for each region that ever placed a hold, so bound its size.
    if (Object.keys(after.legalHold ?? {}).length > HOLD_REGIONS_MAX) {
      throw new StoreError('PRECONDITION_FAILED', { condition: 'replica: too many legal holds' });
    }
    return { after, isAllowed: true };
  }
  if ([retention, releasesEventHold, isHeld].every((value) => value === undefined)) return null;
  if (typeof change !== 'string') {
    throw refused('a change of a lock names its region');
  }
  const after = {
    retention:
      retention === null
        ? undefined
        : changeRetention(head.retention, retention, releasesEventHold === true, nowMs),
    legalHold: isHeld === undefined ? head.legalHold : changeHold(head, change, isHeld),
  };
  const isAllowed = mayChangeRetention(head, after, trustedMs, actor?.bypassesGovernance === true);
  return { after, isAllowed: isAllowed && !inheritsIntoMode(head.retention, retention, trustedMs) };
}

/**
 * Applies the tag and ACL changes in `args`, unless they come from another region and are older
 * than ours. The new Object Lock state `lock` is applied in either case.
 */
function withAttributes(
  head: VersionHead,
  args: Args,
  lock: VersionLock | undefined,
  context: CommandContext,
): VersionHead {
  const locked = lock === undefined ? head : { ...head, ...lock };
  const last = head.changed;
  if (last === undefined || typeof args.change !== 'object' || isLater(args.change, last)) {
    return withChange(locked, args, context);
  }
  if (lock === undefined || head.replica !== undefined) return locked;
  // Another region changed this version's Object Lock, so replicate the version again. Bump
  // `changed`, so that a transfer of the old state, if still in flight, is seen as outdated and
  // cannot mark replication COMPLETED.
  const changed = { ...last, timeMs: last.timeMs + 1 };
  return { ...locked, ...pendingAgain(head.replication), changed };
}

function changesIn({ tags, acl, replication }: Args): readonly VersionEventKind[] {
  const kinds: VersionEventKind[] = [];
  if (tags !== undefined) kinds.push('tags-changed');
  if (acl !== undefined) kinds.push('acl-changed');
  const states = Object.values(replication?.states ?? {});
  if (states.some(isRequest)) kinds.push('copy-requested');
  return kinds;
}

function isRequest({ status, isOverdue }: ReplicationState): boolean {
  return status === 'PENDING' && isOverdue !== true;
}

/** Returns the events for replications that just failed, became overdue or ended late. */
function copyOutcomes(before: VersionHead, after: VersionHead): readonly VersionEventKind[] {
  return Object.entries(after.replication ?? {}).flatMap(([name, state]): VersionEventKind[] => {
    const old = lookUp(before.replication, name);
    if (state.status === 'FAILED' && old?.status !== 'FAILED') return ['copy-failed'];
    if (old?.isOverdue === true) return state.status === 'COMPLETED' ? ['copy-arrived-late'] : [];
    return state.isOverdue === true ? ['copy-overdue'] : [];
  });
}

function withChange(head: VersionHead, args: Args, { nowMs }: CommandContext): VersionHead {
  if (!changesAttributes(args)) return head;
  const { tags = head.tags, acl = head.acl, change } = args;
  const changed = { ...head, tags, acl };
  if (change === undefined) return changed;
  // An object-valued `change` came from another region. If the version was first written here,
  // relay the change to all destinations. The other region's update may have reached one of them
  // before the version itself did, which would leave the old tags there.
  if (typeof change === 'object') {
    const copies = head.replica === undefined ? head.replication : undefined;
    return { ...changed, ...pendingAgain(copies), changed: change };
  }
  // Between regions the latest change wins, so date this one after the last, even on a slow clock.
  const timeMs = Math.max(nowMs, (head.changed?.timeMs ?? 0) + 1);
  const copies = head.replica === undefined ? head.replication : args.replicaCopies;
  return { ...changed, ...pendingAgain(copies), changed: { timeMs, region: change } };
}

/** Resets a version to PENDING for all destinations, so its new attributes replicate (V-23). */
function pendingAgain(states: VersionHead['replication'] = {}): Pick<VersionHead, 'replication'> {
  const pending = Object.entries(states).map(
    ([destination, { rule, copyIds, isRepair }]): [string, ReplicationState] => [
      destination,
      { rule, status: 'PENDING', ...(copyIds && { copyIds }), ...(isRepair && { isRepair }) },
    ],
  );
  return pending.length === 0 ? {} : { replication: Object.fromEntries(pending) };
}

/** Last-writer-wins order of attribute changes. The region name breaks ties. */
function isLater(change: AttributeChange, last: AttributeChange): boolean {
  if (change.timeMs > last.timeMs) return true;
  return change.timeMs === last.timeMs && change.region > last.region;
}

function withStates(head: VersionHead, update: ReplicationUpdate | undefined): VersionHead {
  if (update === undefined) return head;
  const { changedMs, changedRegion = head.changed?.region } = update;
  const isCopied =
    changedMs === (head.changed?.timeMs ?? 0) && changedRegion === head.changed?.region;
  const accepted = Object.entries(update.states).flatMap(([destination, state]) => {
    const old = lookUp(head.replication, destination);
    if (isRequest(state) || (isCopied && mayFollow(state, old))) {
      const isRepair = state.status !== 'COMPLETED' && old?.isRepair === true;
      const next = isRepair ? { ...state, isRepair } : state;
      return [[destination, withCopyIds(next, old, state)] as const];
    }
    // Ignore a stale replication status, but keep its `copyIds`: the version ids at the
    // destination, which are needed to replicate later changes of this version.
    return old && state.copyIds ? [[destination, withCopyIds(old, old, state)] as const] : [];
  });
  if (accepted.length === 0) return head;
  return { ...head, replication: { ...head.replication, ...Object.fromEntries(accepted) } };
}

function withCopyIds(
  state: ReplicationState,
  old: ReplicationState | undefined,
  { copyIds: added = [] }: ReplicationState,
): ReplicationState {
  const kept = (old?.copyIds ?? []).filter((id) => !added.includes(id));
  const copyIds = [...kept, ...added].slice(-COPY_IDS_MAX);
  return copyIds.length === 0 ? state : { ...state, copyIds };
}

/** True if `state` may replace `old`. A late or duplicate result never changes COMPLETED. */
function mayFollow(state: ReplicationState, old: ReplicationState | undefined): boolean {
  return old?.status === 'PENDING' || (old?.status === 'FAILED' && state.isOverdue !== true);
}
