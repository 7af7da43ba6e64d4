import { getOrAdd, invalidArgument, StoreError } from '@azimuth/common';
import {
  forecastInOneZone,
  forecastLayout,
  layoutProblem,
  profileInOneZone,
  SHARDS_PER_BLOB_MAX,
} from '@azimuth/placement';
import type {
  ClusterMap,
  Hardware,
  LayoutForecast,
  OperatingConditions,
  Profile,
} from '@azimuth/placement';
import type { MetadataStatus } from '@azimuth/records';

/** The output of `azimuth cluster plan --json`. */
export type LayoutPlan = ReturnType<typeof planLayouts>;
export type OneZoneForecast = LayoutPlan['oneZone'][number];

export const DEFAULT_HARDWARE: Hardware = {
  zones: 3,
  nodesPerZone: 3,
  disksPerNode: 4,
  diskBytes: 16e12,
  fill: 0.7,
  voters: 3,
};

/** Conservative values, based on the sources in docs/durability-model.md. */
export const DEFAULT_CONDITIONS: OperatingConditions = {
  diskAfr: 0.02,
  nodeLossesPerYear: 0.01,
  nodeOutagesPerYear: 12,
  nodeOutageHours: 0.25,
  zoneLossesPerYear: 0.001,
  zoneOutagesPerYear: 0.5,
  zoneOutageHours: 4,
  lostInOutage: 0.01,
  badPagesPerTerabyteYear: 1,
  scrubDays: 14,
  repairBytesPerSecond: 100e6,
  replaceHours: 24,
  zoneReplaceHours: 7 * 24,
  detectHours: 1,
  objectBytes: 64 * 1024 * 1024,
  groups: null,
};

/** The erasure codes compared by default. Those that do not fit the hardware are skipped. */
const CANDIDATES: readonly Profile[] = [
  { k: 1, m: 2 },
  { k: 2, m: 1 },
  { k: 2, m: 2 },
  { k: 4, m: 2 },
  { k: 5, m: 4 },
  { k: 6, m: 3 },
  { k: 8, m: 4 },
  { k: 9, m: 6 },
  { k: 12, m: 4 },
];

export interface PlanRequest {
  readonly hardware: Hardware;
  readonly conditions: OperatingConditions;
  readonly repairSpeedFrom: 'assumed' | 'given' | 'measured';
  /** The k+m profiles to compare. If empty, all built-in ones that `hardware` can support. */
  readonly profiles: readonly Profile[];
}

/** Forecasts each erasure profile's durability and availability, cheapest profile first. */
export function planLayouts(request: PlanRequest) {
  const { hardware, conditions, repairSpeedFrom, profiles } = request;
  const wanted = profiles.length === 0 ? CANDIDATES : profiles;
  const checked = wanted.map((profile) => ({ profile, problem: layoutProblem(profile, hardware) }));
  const placed = checked.filter(({ problem }) => problem === null).map(({ profile }) => profile);
  return {
    hardware,
    conditions,
    repairSpeedFrom,
    layouts: placed
      .map((profile) => forecastLayout(profile, hardware, conditions))
      .sort(cheapestFirst),
    oneZone: forecastOneZone(placed, request),
    /** The requested erasure profiles (k+m) that the given hardware cannot support, and why. */
    refused: checked.flatMap(({ profile, problem }) =>
      problem === null || profiles.length === 0 ? [] : [{ profile: nameOf(profile), problem }],
    ),
  };
}

/**
 * Forecasts the durability of single-zone storage, whose k+m scheme is derived from a multi-zone
 * scheme in `profiles`. Each result's `beside` field names the schemes that it was derived from.
 */
function forecastOneZone(profiles: readonly Profile[], { hardware, conditions }: PlanRequest) {
  const found = new Map<string, { readonly profile: Profile; readonly beside: string[] }>();
  for (const normal of profiles) {
    const profile = profileInOneZone(normal, hardware);
    if (profile === null) continue;
    const known = getOrAdd(found, nameOf(profile), () => ({ profile, beside: [] }));
    known.beside.push(nameOf(normal));
  }
  return [...found.values()]
    .map(({ profile, beside }) => ({ ...forecastInOneZone(profile, hardware, conditions), beside }))
    .sort(cheapestFirst);
}

function cheapestFirst(a: LayoutForecast, b: LayoutForecast): number {
  return a.overhead - b.overhead || b.durability.nines - a.durability.nines;
}

function nameOf({ k, m }: Profile): string {
  return `${k}+${m}`;
}

/**
 * Describes the machines of a running cluster for the durability model. The model assumes equal
 * machines, so we use the smallest counts and disks. `voters` is the number in a Raft group.
 */
export function hardwareOf(
  map: ClusterMap,
  statuses: readonly MetadataStatus[],
  voters: number,
): Hardware {
  const disks = [...map.disks.values()].filter(({ state }) => state !== 'lost');
  if (disks.length === 0) throw new StoreError('NOT_FOUND', { reason: 'the cluster has no disks' });
  const zones = [...new Set(disks.map(({ zone }) => zone))];
  const nodesOf = (zone: string): number =>
    new Set(disks.filter((disk) => disk.zone === zone).map(({ nodeId }) => nodeId)).size;
  const nodes = [...new Set(disks.map(({ nodeId }) => nodeId))];
  const heard = statuses.flatMap(({ storage }) => storage.flatMap((node) => node.disks));
  const capacityBytes = heard.reduce((sum, disk) => sum + disk.capacityBytes, 0);
  const usedBytes = heard.reduce((sum, disk) => sum + disk.usedBytes, 0);
  return {
    zones: zones.length,
    nodesPerZone: Math.min(...zones.map(nodesOf)),
    disksPerNode: Math.min(
      ...nodes.map((node) => disks.filter(({ nodeId }) => nodeId === node).length),
    ),
    diskBytes: Math.min(...disks.map((disk) => disk.capacityBytes)),
    fill: capacityBytes === 0 ? DEFAULT_HARDWARE.fill : usedBytes / capacityBytes,
    voters,
  };
}

/** Parses an erasure profile such as `4+2`. @throws StoreError INVALID_ARGUMENT */
export function parseProfile(text: string): Profile {
  const [, k = 0, m = 0] = (/^(\d+)\+(\d+)$/.exec(text) ?? []).map(Number);
  if (k < 1 || m < 1 || k + m > SHARDS_PER_BLOB_MAX) {
    throw invalidArgument(
      `${text} is not a profile`,
      'write the data shards and the parity shards as 4+2',
    );
  }
  return { k, m };
}

/** Overrides fields of `conditions` from `name=value` texts. @throws StoreError INVALID_ARGUMENT */
export function withSettings(
  conditions: OperatingConditions,
  settings: readonly string[],
): OperatingConditions {
  const changed: Record<string, number | null> = { ...conditions };
  for (const setting of settings) {
    const [name = '', text = ''] = setting.split('=', 2);
    const value = Number(text);
    if (!Object.hasOwn(changed, name) || text === '' || !Number.isFinite(value) || value < 0) {
      const known = Object.keys(conditions).join(', ');
      throw invalidArgument(
        `${setting} is not a known condition with a number`,
        `write name=number; the names are ${known}`,
      );
    }
    if (MUST_BE_POSITIVE.has(name) && value === 0) {
      throw invalidArgument(`${name} must be more than 0`);
    }
    if (MUST_BE_PART.has(name) && value >= 1) {
      throw invalidArgument(`${name} must be less than 1`);
    }
    changed[name] = value;
  }
  return changed as unknown as OperatingConditions;
}

const MUST_BE_POSITIVE: ReadonlySet<string> = new Set([
  'repairBytesPerSecond',
  'scrubDays',
  'objectBytes',
  'detectHours',
  'diskAfr',
]);
const MUST_BE_PART: ReadonlySet<string> = new Set(['diskAfr', 'lostInOutage']);
