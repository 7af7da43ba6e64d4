import { hasCode, StoreError } from '@azimuth/common';
import type { RegionState } from '@azimuth/placement';

import type { Call } from '../operation';

/** Changes in a region that have not arrived in another one. */
export interface Backlog {
  readonly versions: number;
  readonly bytes: number;
  /** Time of the oldest unreplicated change; null if there is none, or it is unknown. */
  readonly sinceMs: number | null;
  /** Versions that will not arrive by themselves, because their copy failed permanently. */
  readonly failedVersions: number;
  /** Buckets of which nothing is copied to the other region. */
  readonly bucketsWithoutCopy: readonly string[];
}

export interface RecoveryPoint {
  readonly bucket: string;
  readonly from: string;
  /** Every change that region `from` acknowledged before this time has arrived. 0 if unknown. */
  readonly completeMs: number;
}

/** Admin access to one region. Calls reject with UNAVAILABLE or TIMEOUT while it is down. */
export interface RegionAccess {
  readonly name: string;
  /** Returns the region's mode and epoch, or null if it does not respond. */
  state(): Promise<RegionState | null>;
  /** Makes the region active or passive, and waits until all writes obey the new mode. */
  setMode(mode: RegionState['mode']): Promise<void>;
  backlog(to: string): Promise<Backlog>;
  /** Returns, per bucket, the time up to which all writes of region `from` have arrived here. */
  recoveryPoints(from: string): Promise<readonly RecoveryPoint[]>;
}

/** The state of a region that a failover or switchover has switched away from. */
export interface FormerRegion {
  readonly name: string;
  /** The region's unreplicated changes. Null if it is unreachable, and so was not fenced. */
  readonly backlog: Backlog | null;
}

export interface SwitchReport {
  readonly active: string;
  readonly former: readonly FormerRegion[];
  /** Per bucket, the time up to which each unreachable region's writes were replicated. */
  readonly recoveryPoints: readonly RecoveryPoint[];
}

/** A switchover progress step: a region whose replication backlog it is waiting for. */
export interface AwaitedCopies {
  readonly waitsFor: string;
  readonly backlog: Backlog;
}

type SwitchTools = Pick<Call<AwaitedCopies>, 'clock' | 'report'>;

/** Replication lag below which a switchover stops writes and drains the backlog. */
const CAUGHT_UP_MS = 10_000;
const POLL_MS = 1_000;

/**
 * Makes `to` the active region without waiting for replication. First stops writes in the other
 * regions that respond. Reports the writes that they have not yet replicated to `to`.
 *
 * @throws StoreError NOT_FOUND; UNAVAILABLE when `to` does not respond. Nothing has changed then.
 *   Other errors may leave no region active, and say so.
 */
export async function failOver(
  regions: readonly RegionAccess[],
  to: string,
): Promise<SwitchReport> {
  const { target, others } = await chooseTarget(regions, to);
  try {
    const former = await Promise.all(others.map((region) => fence(region, to)));
    const recoveryPoints: RecoveryPoint[] = [];
    for (const { name, backlog } of former) {
      if (backlog === null) recoveryPoints.push(...(await target.recoveryPoints(name)));
    }
    await target.setMode('active');
    return { active: to, former, recoveryPoints };
  } catch (error) {
    throw interrupted(error);
  }
}

/**
 * Makes `to` the only writable region, without data loss: waits until replication has almost caught
 * up, stops writes, waits for the rest, and enables writes in `to`.
 *
 * @throws StoreError NOT_FOUND; UNAVAILABLE when a region does not respond; TIMEOUT when
 *   replication takes too long. On failure, regions other than `to` become writable again if they
 *   were before. If that rollback fails, the error says so.
 */
export async function switchOver(
  regions: readonly RegionAccess[],
  { to, timeLimitMs }: { readonly to: string; readonly timeLimitMs: number },
  tools: SwitchTools,
): Promise<SwitchReport> {
  const { target, others } = await chooseTarget(regions, to);
  const deadlineMs = tools.clock.monotonicMs() + timeLimitMs;
  const active: RegionAccess[] = [];
  for (const region of others) {
    const state = await region.state();
    if (state === null) throw unresponsive(region.name);
    if (state.mode === 'active') active.push(region);
  }
  // The target may still accept writes, if it missed an earlier failover. It must not while another
  // region does, so make it passive until it has caught up.
  if (active.length > 0) await target.setMode('passive');
  const { clock } = tools;
  const isCaughtUp = ({ versions, sinceMs }: Backlog): boolean =>
    versions === 0 || (sinceMs !== null && clock.wallMs() - sinceMs < CAUGHT_UP_MS);
  const isEmpty = ({ versions }: Backlog): boolean => versions === 0;
  await waitForCopies(others, { to, deadlineMs, isEnough: isCaughtUp }, tools);
  // The regions that a rollback makes passive first. The target is added only once it may be
  // active: it may be what has failed, and must not block the rollback needlessly.
  const toFence: RegionAccess[] = [];
  try {
    for (const region of others) await region.setMode('passive');
    const former = await waitForCopies(others, { to, deadlineMs, isEnough: isEmpty }, tools);
    if (active.length > 0) toFence.push(target);
    await target.setMode('active');
    return { active: to, former, recoveryPoints: [] };
  } catch (error) {
    await rollBack(toFence, active);
    throw error;
  }
}

async function rollBack(toFence: readonly RegionAccess[], toActivate: readonly RegionAccess[]) {
  try {
    for (const region of toFence) await region.setMode('passive');
    for (const region of toActivate) await region.setMode('active');
  } catch (error) {
    throw interrupted(error);
  }
}

/** Extends an interrupted failover's error with a warning that all regions may be read-only. */
function interrupted(error: unknown): unknown {
  if (!(error instanceof StoreError)) return error;
  const detail = {
    ...error.detail,
    reason: `the switch was interrupted, and possibly no region takes writes: ${error.reason}`,
    hint: 'run `azimuth region status`, and `azimuth region failover --to` a region that responds',
  };
  return new StoreError(error.code, detail, error);
}

/** A region's state, and its replication backlog towards each other region. */
export type RegionStatus = Awaited<ReturnType<typeof statusOf>>;

export function describeRegions(regions: readonly RegionAccess[]): Promise<RegionStatus[]> {
  return Promise.all(regions.map((region) => statusOf(region, regions)));
}

/** A region's `state` (null if unresponsive) and its backlog towards each other region. */
async function statusOf(region: RegionAccess, regions: readonly RegionAccess[]) {
  const { name } = region;
  const state = await region.state();
  const others = state === null ? [] : regions.filter((other) => other !== region);
  const backlogs = await Promise.all(
    others.map(async ({ name: to }) => ({ to, backlog: await region.backlog(to) })),
  );
  return { name, state, backlogs };
}

async function chooseTarget(regions: readonly RegionAccess[], to: string) {
  const target = regions.find(({ name }) => name === to);
  if (target === undefined) {
    const known = regions.map(({ name }) => name).join(', ');
    throw new StoreError('NOT_FOUND', { region: to, hint: `the regions are ${known}` });
  }
  if ((await target.state()) === null) throw unresponsive(to);
  return { target, others: regions.filter((region) => region !== target) };
}

function unresponsive(region: string): StoreError {
  return new StoreError('UNAVAILABLE', {
    reason: `region ${region} does not respond`,
    hint: 'nothing has changed; `azimuth region status` shows the regions that respond',
  });
}

async function fence(region: RegionAccess, to: string): Promise<FormerRegion> {
  const { name } = region;
  try {
    if ((await region.state()) === null) return { name, backlog: null };
    await region.setMode('passive');
    return { name, backlog: await region.backlog(to) };
  } catch (error) {
    if (hasCode(error, 'UNAVAILABLE', 'TIMEOUT', 'OUTCOME_UNKNOWN', 'OVERLOADED'))
      return { name, backlog: null };
    throw error;
  }
}

interface Wait {
  readonly to: string;
  readonly deadlineMs: number;
  readonly isEnough: (backlog: Backlog) => boolean;
}

/** Waits until the backlog of every region is small enough, and returns it. */
async function waitForCopies(
  regions: readonly RegionAccess[],
  { to, deadlineMs, isEnough }: Wait,
  { clock, report }: SwitchTools,
): Promise<readonly (FormerRegion & { readonly backlog: Backlog })[]> {
  for (;;) {
    const found = await Promise.all(
      regions.map(async (region) => ({ name: region.name, backlog: await region.backlog(to) })),
    );
    const late = found.filter(({ backlog }) => !isEnough(backlog));
    if (late.length === 0) return found;
    await report(late.map(({ name, backlog }) => ({ waitsFor: name, backlog })));
    if (clock.monotonicMs() >= deadlineMs) {
      throw new StoreError('TIMEOUT', {
        reason: `not everything has arrived in ${to}; the other regions take the writes`,
        hint: 'see `azimuth replication status`, or allow more time with --time-limit',
      });
    }
    await clock.sleep(POLL_MS);
  }
}
