import { TIME_MS_MAX } from '@azimuth/records';
import type {
  BucketRecord,
  EventHold,
  LockPeriod,
  DefaultRetention,
  LegalHold,
  Retention,
  VersionLock,
} from '@azimuth/records';

import { DAY_MS } from './lifecycle/days';
import { storedConfiguration } from './stored-configuration';

/**
 * A bucket's Object Lock configuration. Once set, it cannot be removed (O-2).
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/object-lock.html
 */
export interface ObjectLockConfiguration {
  /** The default retention; null for none. */
  readonly rule: {
    readonly mode: Retention['mode'];
    /** The default retention period is `count` of this unit. Absent if there is no fixed period. */
    readonly unit?: LockPeriod['unit'];
    readonly count?: number;
    readonly eventHold?: LockPeriod;
  } | null;
}

/** Days per retention period unit. A year always counts as 365 days (O-10). */
export const DAYS_OF_UNIT = { Days: 1, Years: 365 } as const;

export function periodMsOf({ unit, count }: LockPeriod): number {
  return count * DAYS_OF_UNIT[unit] * DAY_MS;
}

export function objectLockOf(bucket: BucketRecord): ObjectLockConfiguration | null {
  return storedConfiguration(bucket, 'object-lock') as ObjectLockConfiguration | null;
}

export function defaultRetentionOf(bucket: BucketRecord): DefaultRetention | null {
  const rule = objectLockOf(bucket)?.rule;
  if (rule == null) return null;
  const { mode, unit = 'Days', count = 0, eventHold } = rule;
  return { mode, periodMs: periodMsOf({ unit, count }), ...(eventHold && { eventHold }) };
}

/** O-10: the retention of a version that was created at `nowMs` without one of its own. */
export function retentionByDefault(
  { mode, periodMs, eventHold }: DefaultRetention,
  nowMs: number,
): Retention {
  return {
    mode,
    untilMs: periodMs === 0 && eventHold !== undefined ? 0 : nowMs + periodMs,
    ...(eventHold && { eventHold: { ...eventHold, isOn: true, changedMs: nowMs } }),
  };
}

/** Returns the event hold, if on. It locks a version until a set period after its release. */
export function activeEventHold(retention: Retention | undefined): EventHold | undefined {
  return retention?.eventHold?.isOn === true ? retention.eventHold : undefined;
}

/**
 * Returns when an Object Lock retention ends (O-29). An event hold locks a version until someone
 * releases it, and for a set period afterwards. If one is still on, assumes a release at `nowMs`.
 */
export function retainUntilMs(retention: Retention, nowMs: number): number {
  const hold = activeEventHold(retention);
  return Math.max(retention.untilMs, hold === undefined ? 0 : nowMs + periodMsOf(hold));
}

/**
 * Computes the retention after a client's change. {@link mayChangeRetention} validates the result.
 * An event hold locks a version until a client releases it, and then for a set period more.
 * @param wanted the request. If `untilMs` is 0 or `eventHold` absent, the old value stays (O-30).
 * @param isRelease true if the request releases the event hold
 */
export function changeRetention(
  old: Retention | undefined,
  wanted: Retention | undefined,
  isRelease: boolean,
  nowMs: number,
): Retention | undefined {
  const { mode } = wanted ?? old ?? {};
  const { untilMs: presentMs = 0, eventHold: present } = old ?? {};
  const untilMs = wanted !== undefined && wanted.untilMs > 0 ? wanted.untilMs : presentMs;
  const changedMs = nextChangeMs(present, nowMs);
  const placed = activeEventHold(wanted);
  const eventHold = placed === undefined ? present : { ...placed, changedMs };
  if (mode === undefined || (untilMs === 0 && eventHold === undefined)) return undefined;
  const kept = { mode, untilMs, ...(eventHold && { eventHold }) };
  if (!isRelease || eventHold?.isOn !== true) return kept;
  const released = { ...eventHold, isOn: false, changedMs };
  return { mode, untilMs: Math.max(presentMs, retainUntilMs(kept, nowMs)), eventHold: released };
}

/**
 * True if `wanted` changes the retention mode, but leaves the duration of the protection to be
 * inherited from `old`. Policy conditions that limit this duration see only the values in the
 * request, so such a request could evade them (O-33).
 */
export function inheritsIntoMode(
  old: Retention | undefined,
  wanted: Retention | null | undefined,
  nowMs: number,
): boolean {
  if (old === undefined || wanted == null || wanted.mode === old.mode) return false;
  const keepsHold = activeEventHold(old) !== undefined && activeEventHold(wanted) === undefined;
  return keepsHold || (wanted.untilMs === 0 && old.untilMs > nowMs);
}

/** Timestamps a change to an Object Lock hold: after its last change, even if the clock lags. */
function nextChangeMs(hold: EventHold | undefined, nowMs: number): number {
  return Math.min(TIME_MS_MAX, Math.max(nowMs, (hold?.changedMs ?? 0) + 1));
}

/** The lock attributes of a version, without its other fields. */
export function lockOf({ retention, legalHold }: VersionLock): VersionLock {
  return { retention, legalHold };
}

/** True when the version has a lock attribute, also one that no longer protects it. */
export function hasLock({ retention, legalHold }: VersionLock): boolean {
  return retention !== undefined || legalHold !== undefined;
}

export function isHeld({ legalHold }: VersionLock): boolean {
  return legalHold !== undefined && Object.values(legalHold).some((count) => count % 2 === 1);
}

/** True when nobody may remove the version now (O-15, O-18). */
export function isLocked(version: VersionLock, nowMs: number, bypassesGovernance = false): boolean {
  return isHeld(version) || isBinding(version.retention, nowMs, bypassesGovernance);
}

/** Sentinel end time for a lock that lasts until it is released, such as a legal hold. */
export const HELD_UNTIL_MS = Number.MAX_SAFE_INTEGER;

/** When a version's lock expires: 0 without a lock, `HELD_UNTIL_MS` while a hold is on. */
export function lockEndMs(version: VersionLock): number {
  const isOpen = isHeld(version) || activeEventHold(version.retention) !== undefined;
  return isOpen ? HELD_UNTIL_MS : (version.retention?.untilMs ?? 0);
}

/**
 * Whether a retention change is allowed. An unexpired retention can only be extended, unless its
 * mode is GOVERNANCE and `bypassesGovernance` is set (O-11 to O-13).
 */
export function mayChangeRetention(
  { retention: old }: VersionLock,
  { retention: wanted }: VersionLock,
  nowMs: number,
  bypassesGovernance: boolean,
): boolean {
  if (old === undefined || !isBinding(old, nowMs, bypassesGovernance)) return true;
  return wanted?.mode === old.mode && coversRetention(wanted, old, nowMs);
}

function isBinding(
  retention: Retention | undefined,
  nowMs: number,
  bypassesGovernance: boolean,
): boolean {
  if (retention === undefined || retainUntilMs(retention, nowMs) <= nowMs) return false;
  return retention.mode === 'COMPLIANCE' || !bypassesGovernance;
}

/**
 * True when `retention` protects at least as long and as strictly as `other`. Either may include an
 * event hold, which locks a version until the hold is released, and for a fixed period after that.
 *
 * @param releasedMs the time at which active holds are assumed to be released. 0 allows no release:
 *   if `other` has an active hold, `retention` must have one too.
 */
export function coversRetention(
  retention: Retention | undefined,
  other: Retention | undefined,
  releasedMs = 0,
): boolean {
  if (other === undefined) return true;
  if (retention === undefined) return false;
  if (retention.mode === 'GOVERNANCE' && other.mode === 'COMPLIANCE') return false;
  const isLongEnough = retainUntilMs(retention, releasedMs) >= retainUntilMs(other, releasedMs);
  const [ours, theirs] = [retention.eventHold, activeEventHold(other)];
  if (theirs === undefined) return isLongEnough;
  if (ours === undefined) return false;
  if (ours.isOn) return isLongEnough && periodMsOf(ours) >= periodMsOf(theirs);
  return isLongEnough && releasedMs > 0 && ours.changedMs >= theirs.changedMs;
}

/**
 * Sets or clears a legal hold. The hold is stored as one counter per region, and is on if any
 * counter is odd. Setting it raises the counter of `region` to the next odd number; clearing it
 * rounds all counters up to even. Concurrent changes merge by taking each counter's maximum.
 */
export function changeHold(
  { legalHold = {} }: VersionLock,
  region: string,
  isOn: boolean,
): LegalHold {
  const counters = new Map(Object.entries(legalHold));
  const even = (count = 0): number => count + (count % 2);
  if (isOn) counters.set(region, even(counters.get(region)) + 1);
  else for (const [name, count] of counters) counters.set(name, even(count));
  return Object.fromEntries(counters);
}

/**
 * Merges a version's local and replicated Object Lock state. Retention never weakens (O-25).
 * @param trustedMs the time for expiry checks: surely reached, even if the clock jumped ahead
 */
export function mergeLocks(
  local: VersionLock,
  remote: VersionLock,
  nowMs: number,
  trustedMs = nowMs,
): VersionLock {
  return {
    retention: mergeRetentions([local.retention, remote.retention], nowMs, trustedMs),
    legalHold: mergeHolds(local.legalHold, remote.legalHold),
  };
}

function mergeRetentions(
  both: readonly (Retention | undefined)[],
  nowMs: number,
  trustedMs: number,
): Retention | undefined {
  const present = both.filter((retention) => retention !== undefined);
  if (present.length === 0) return undefined;
  const eventHold = mergeEventHolds(present.flatMap((each) => each.eventHold ?? []));
  // An event hold retains a version while on, and for a period after its release. If only one side
  // has seen the release, the other side's period must start too: now for the local retention
  // (`both[0]`), whose hold was in force here until now, or at the release for the remote one.
  const endOf = (each: Retention): number => {
    if (eventHold === undefined || eventHold.isOn) return each.untilMs;
    return retainUntilMs(each, each === both[0] ? nowMs : eventHold.changedMs);
  };
  const untilMs = Math.max(...present.map(endOf));
  // Keep COMPLIANCE mode only if a retention in that mode is unexpired or is the last to end.
  const isStrict = present.some(
    (each) =>
      each.mode === 'COMPLIANCE' &&
      (endOf(each) > trustedMs ||
        (eventHold?.isOn === true ? activeEventHold(each) !== undefined : endOf(each) === untilMs)),
  );
  return { mode: isStrict ? 'COMPLIANCE' : 'GOVERNANCE', untilMs, ...(eventHold && { eventHold }) };
}

/**
 * Merges the regions' states of an event hold, which locks a version until released and for a
 * period after. The latest change decides if it is on. If it is on in both, the longer period wins.
 */
function mergeEventHolds(holds: readonly EventHold[]): EventHold | undefined {
  const [last] = holds.toSorted(
    (a, b) => b.changedMs - a.changedMs || Number(b.isOn) - Number(a.isOn),
  );
  if (last?.isOn !== true) return last;
  const longest = holds.reduce((a, b) => (b.isOn && periodMsOf(b) > periodMsOf(a) ? b : a), last);
  return { ...longest, changedMs: last.changedMs };
}

function mergeHolds(
  local: LegalHold | undefined,
  remote: LegalHold | undefined,
): LegalHold | undefined {
  if (local === undefined || remote === undefined) return local ?? remote;
  const counters = new Map(Object.entries(local));
  for (const [region, count] of Object.entries(remote)) {
    counters.set(region, Math.max(count, counters.get(region) ?? 0));
  }
  return Object.fromEntries(counters);
}
