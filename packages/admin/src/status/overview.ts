import { indexGroupsOf, WATCH_AGE_MAX_MS } from '@azimuth/cluster-client';
import type { ClusterView } from '@azimuth/cluster-client';
import { getOrAdd, sumOf, withTimeout } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { replicationOf } from '@azimuth/s3-protocol';

import { readActivity } from '../gateways/gateway-operations';
import type { Call } from '../operation';
import { replicationReports } from '../regions/replication-status';
import { checkHealth } from './check-health';
import { isOnServer } from './loss-preview';

/** Cache TTL of the overview, by health level. A node failure invalidates the cache at once. */
const CACHE_TTL_MS = { healthy: 20_000, degraded: 2_000, unavailable: 2_000 };
const ACTIVITY_TTL_MS = 10_000;
/** Cache TTL of the replication lag report: `least`, plus `ofBucket` for each bucket queried. */
const LAG_TTL_MS = { least: 20_000, ofBucket: 500 };
/** Timeout for reading the replication lag, so that it cannot delay the overview. */
const LAG_WAIT_MS = 2_000;

/** Caches the result of one async read until its TTL ends or a caller passes another cache key. */
class CachedResult<Result> {
  #known: { readonly result: Promise<Result>; readonly stamp: string; untilMs: number } | undefined;

  get(clock: Clock, stamp: string, read: () => Promise<Result>, ttlMs: (result: Result) => number) {
    const { untilMs = 0 } = this.#known ?? {};
    const isCurrent = this.#known?.stamp === stamp && clock.monotonicMs() < untilMs;
    // Run only one read at a time: `untilMs` is Infinity while one is in flight.
    if (this.#known !== undefined && (isCurrent || untilMs === Infinity)) return this.#known.result;
    const known = { result: read(), stamp, untilMs: Infinity };
    known.result.then(
      (result) => (known.untilMs = clock.monotonicMs() + ttlMs(result)),
      () => (known.untilMs = 0),
    );
    this.#known = known;
    return known.result;
  }
}

const partsOfView = new WeakMap<ClusterView, ReturnType<typeof sharedParts>>();

function sharedParts() {
  return {
    state: new CachedResult<Awaited<ReturnType<typeof readState>>>(),
    activity: new CachedResult<Awaited<ReturnType<typeof readActivity>>>(),
    lag: new CachedResult<Awaited<ReturnType<typeof readLag>>>(),
  };
}

/** Returns the console overview. Cached, so any number of open consoles cost as much as one. */
export async function overviewOf(call: Call) {
  const { view, clock } = call;
  const parts = getOrAdd(partsOfView, view, sharedParts);
  const hasQuorum = view.ageMs() <= WATCH_AGE_MAX_MS;
  const lagMs = ({ buckets }: { readonly buckets: number }): number =>
    LAG_TTL_MS.least + buckets * LAG_TTL_MS.ofBucket;
  const stamp = hasQuorum ? stampOf(view) : '';
  const [state, activity, replication] = await Promise.all([
    parts.state.get(
      clock,
      stamp,
      () => readState(call),
      ({ health }) => CACHE_TTL_MS[health.level],
    ),
    parts.activity.get(
      clock,
      '',
      () => readActivity(call),
      () => ACTIVITY_TTL_MS,
    ),
    hasQuorum
      ? withTimeout(
          parts.lag.get(clock, '', () => readLag(call), lagMs),
          LAG_WAIT_MS,
          clock,
        ).catch(() => null)
      : null,
  ]);
  const hasGameDay = call.gameDayUrl !== undefined;
  return { ...state, activity, replication, hasGameDay, nowMs: clock.wallMs() };
}

function stampOf(view: ClusterView): string {
  const { nodes, disks, intents } = view.map();
  const states = [...nodes.values(), ...disks.values()].map(({ state }) => state);
  return JSON.stringify([states, [...(intents?.values() ?? [])]]);
}

async function readState(call: Call) {
  const status = await checkHealth(call);
  const { health, region, zones, storage, shardsMissing, backlog, backup } = status;
  const { shardsToDo = 0, bytesToDo = 0, bytesPerSecond = 0 } = status.repair?.report ?? {};
  const doableBytes = (1 - (backlog.waitingShare ?? 0)) * bytesToDo;
  return {
    health,
    region,
    zones,
    storage,
    metadata: status.metadata.map(({ nodeId, zone, isReachable, leads }) => {
      const server = storage.find((node) => isOnServer(nodeId, node.nodeId))?.nodeId ?? null;
      return { nodeId, zone, isReachable, leads, server };
    }),
    repair: {
      shardsMissing,
      shardsToDo,
      bytesToDo,
      blobsToRestripe: backlog.restripeEntries,
      slotsMoving: status.slots.moving,
      /** Estimated time for the repairs that are not waiting for disks; null when idle. */
      secondsLeft: doableBytes > 0 && bytesPerSecond >= 1 ? doableBytes / bytesPerSecond : null,
    },
    backup: backup && {
      asOfMs: backup.newest?.asOfMs ?? null,
      isDateSuspect: backup.newest?.isDateSuspect === true,
      everyMinutes: backup.settings.everyMinutes,
    },
  };
}

async function readLag({ metadata, view, clock }: Call) {
  const cluster = { metadata, indexGroups: indexGroupsOf(view.map()) };
  const hasRules = [...view.buckets()].some((bucket) => replicationOf(bucket) !== null);
  const reports = hasRules ? await replicationReports(cluster, undefined, clock.wallMs()) : [];
  const lags = reports.flatMap(({ oldest }) => oldest.map(({ secondsBehind }) => secondsBehind));
  return {
    buckets: reports.length,
    secondsBehind: lags.reduce((most, each) => Math.max(most, each), 0),
    pendingVersions: sumOf(
      reports.flatMap(({ rules }) => rules.map((rule) => rule.pendingVersions)),
    ),
  };
}
