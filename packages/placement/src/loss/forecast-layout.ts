import { forecastAvailability, isInOneZone } from './availability-model';
import type { OutageRates } from './availability-model';
import { kindOfProfile } from '../choose-write-group';
import type { Profile } from '../cluster-map';
import { DEFAULT_GROUP_PLAN_OPTIONS, groupsToSpread } from '../group-plan';
import { forecastLoss } from './loss-model';
import type { LossRates, ObjectLayout } from './loss-model';
import { groupsWantedInZone } from '../plan-one-zone';
import { profileForCounts } from '../reduced-profile';
import { describeLosses, survivedLosses } from '../survived-losses';
import type { PlacedReplica } from '../survived-losses';

/** The hardware of a cluster. All zones are alike, and so are all nodes and all disks. */
export interface Hardware {
  readonly zones: number;
  readonly nodesPerZone: number;
  readonly disksPerNode: number;
  readonly diskBytes: number;
  /** Used fraction of the disk space, 0 to 1. */
  readonly fill: number;
  /** Metadata nodes of the whole cluster, spread over the zones. */
  readonly voters: number;
}

/** Failure rates and repair speeds. For their sources, see docs/durability-model.md. */
export interface OperatingConditions {
  /** Fraction of the disks that fail permanently in a year. */
  readonly diskAfr: number;
  readonly nodeLossesPerYear: number;
  readonly nodeOutagesPerYear: number;
  readonly nodeOutageHours: number;
  readonly zoneLossesPerYear: number;
  readonly zoneOutagesPerYear: number;
  readonly zoneOutageHours: number;
  /** Fraction of the disks in a zone that do not come back from an outage of the zone. */
  readonly lostInOutage: number;
  /** Pages that become corrupt without notice, for each 10^12 bytes of disk and year. */
  readonly badPagesPerTerabyteYear: number;
  readonly scrubDays: number;
  /** Bytes of shards that the cluster rebuilds per second. */
  readonly repairBytesPerSecond: number;
  /** Hours until a failed disk or node is replaced, when no other disks can take over. */
  readonly replaceHours: number;
  readonly zoneReplaceHours: number;
  /** Hours until an unresponsive disk, node or zone is declared lost. */
  readonly detectHours: number;
  readonly objectBytes: number;
  /** The number of placement groups; null for as many as a real cluster would create. */
  readonly groups: number | null;
}

export type LayoutForecast = ReturnType<typeof forecastPlaced>;

export type LayoutProblem =
  | { readonly kind: 'too-few-disks'; readonly disks: number; readonly needed: number }
  | { readonly kind: 'too-many-in-zone'; readonly shards: number; readonly parity: number };

/** Returns why the profile does not fit the hardware; null when it fits. */
export function layoutProblem(profile: Profile, hardware: Hardware): LayoutProblem | null {
  const needed = profile.k + profile.m;
  const disksPerZone = hardware.nodesPerZone * hardware.disksPerNode;
  const shards = Math.max(...spread(needed, hardware.zones));
  if (shards > disksPerZone) {
    return { kind: 'too-few-disks', disks: disksPerZone * hardware.zones, needed };
  }
  if (hardware.zones > 1 && shards > profile.m) {
    return { kind: 'too-many-in-zone', shards, parity: profile.m };
  }
  return null;
}

/** Forecasts a profile's durability, availability and cost. The profile must fit the hardware. */
export function forecastLayout(
  profile: Profile,
  hardware: Hardware,
  conditions: OperatingConditions,
): LayoutForecast {
  const shardsPerZone = spread(profile.k + profile.m, hardware.zones);
  return forecastPlaced({ profile, shardsPerZone }, hardware, conditions);
}

/**
 * Returns the widest erasure profile for ONEZONE_IA objects that fits the nodes of one zone, given
 * the cluster's profile `normal`. Null if they must be stored like other objects.
 */
export function profileInOneZone(normal: Profile, hardware: Hardware): Profile | null {
  const { zones, nodesPerZone, disksPerNode } = hardware;
  if (zones < 2) return null;
  const [domains, disks] = nodesPerZone === 1 ? [disksPerNode, 1] : [nodesPerZone, disksPerNode];
  const counts = { nodes: evenly(domains, 1), disks: evenly(domains, disks) };
  return (
    profileForCounts(counts, normal, kindOfProfile(normal)) ??
    // Fall back to replication if the zone has too few nodes or disks for erasure coding.
    profileForCounts(counts, { k: 1, m: normal.m }, 'replica')
  );
}

/** Like `forecastLayout`, for one-zone objects with a profile from {@link profileInOneZone}. */
export function forecastInOneZone(
  profile: Profile,
  hardware: Hardware,
  conditions: OperatingConditions,
): LayoutForecast {
  const shardsPerZone = [profile.k + profile.m, ...evenly(hardware.zones - 1, 0)];
  const disksPerZone = hardware.nodesPerZone * hardware.disksPerNode;
  const perZone = groupsWantedInZone(disksPerZone, profile, DEFAULT_GROUP_PLAN_OPTIONS);
  const ofOneZone = { ...conditions, groups: perZone * hardware.zones };
  return forecastPlaced({ profile, shardsPerZone }, hardware, ofOneZone);
}

function forecastPlaced(
  { profile, shardsPerZone }: Pick<ObjectLayout, 'profile' | 'shardsPerZone'>,
  hardware: Hardware,
  conditions: OperatingConditions,
) {
  const { zones, nodesPerZone, disksPerNode, diskBytes, fill } = hardware;
  const shardsPerNode = Math.ceil(Math.max(...shardsPerZone) / nodesPerZone);
  const layout = { profile, shardsPerZone, shardsPerNode };
  const isOneZone = isInOneZone(layout);
  const overhead = (profile.k + profile.m) / profile.k;
  const rawBytes = zones * nodesPerZone * disksPerNode * diskBytes;
  const isSelfHealing = nodesPerZone * disksPerNode > Math.max(...shardsPerZone);
  const repairHours = repairTimes(hardware, conditions, isSelfHealing);
  const rates = lossRates(layout, conditions, repairHours);
  return {
    profile: `${profile.k}+${profile.m}`,
    /** True if all of an object's shards are in a single zone of a multi-zone cluster. */
    isOneZone,
    shardsPerZone,
    survives: describeLosses(survivedLosses(placedReplicas(layout, nodesPerZone), profile.k)),
    /** Bytes on disk for each stored byte. */
    overhead,
    usableBytes: rawBytes / overhead,
    durability: forecastDurability(layout, rates, {
      objects: (rawBytes * fill) / overhead / conditions.objectBytes,
      groups:
        conditions.groups ??
        Math.max(
          GROUPS_MIN,
          groupsToSpread(zones * nodesPerZone * disksPerNode, profile, profile.k === 1),
        ),
      zones,
    }),
    availability: forecastAvailability(
      { ...layout, nodesPerZone, disksPerNode, votersPerZone: spread(hardware.voters, zones) },
      outageRates(conditions, rates),
    ),
    /** Hours to repair a lost disk, node or zone. `zone` is null for one-zone data. */
    repairHours: isOneZone ? { ...repairHours, zone: null } : repairHours,
    /** True when a lost disk is rebuilt on other disks of its zone, and waits for no new one. */
    isSelfHealing,
    crossZone: crossZoneTraffic(layout, hardware, conditions),
  };
}

const GROUPS_MIN = 12;
const HOURS_PER_YEAR = 365.25 * 24;
const READ_FAILOVER_SECONDS = 5;
const WRITE_FAILOVER_SECONDS = 10;

function spread(count: number, domains: number): number[] {
  return Array.from({ length: domains }, (_, domain) =>
    Math.max(0, Math.ceil((count - domain) / domains)),
  );
}

function evenly(domains: number, each: number): number[] {
  return Array.from({ length: domains }, () => each);
}

function placedReplicas(
  { shardsPerZone }: ObjectLayout,
  nodesPerZone: number,
): readonly PlacedReplica[] {
  return shardsPerZone.flatMap((shards, zone) =>
    Array.from({ length: shards }, (_, shard) => ({
      zone: `${zone}`,
      nodeId: `${zone}/${shard % nodesPerZone}`,
    })),
  );
}

function repairTimes(
  { nodesPerZone, disksPerNode, diskBytes, fill }: Hardware,
  conditions: OperatingConditions,
  isSelfHealing: boolean,
) {
  const { repairBytesPerSecond, detectHours, replaceHours, zoneReplaceHours } = conditions;
  const copyHours = (disks: number): number =>
    (disks * diskBytes * fill) / repairBytesPerSecond / 3_600;
  return {
    disk: detectHours + (isSelfHealing ? 0 : replaceHours) + copyHours(1),
    // The repair of a lost node waits for an operator, because the node may come back.
    node: detectHours + replaceHours + copyHours(disksPerNode),
    zone: detectHours + zoneReplaceHours + copyHours(nodesPerZone * disksPerNode),
  };
}

function lossRates(
  { profile }: ObjectLayout,
  conditions: OperatingConditions,
  repairHours: ReturnType<typeof repairTimes>,
): LossRates {
  const diskFailures = -Math.log1p(-conditions.diskAfr);
  const nodeLosses = conditions.nodeLossesPerYear;
  const meanRepairHours =
    (diskFailures * repairHours.disk + nodeLosses * repairHours.node) / (diskFailures + nodeLosses);
  const shardTerabytes = conditions.objectBytes / profile.k / 1e12;
  return {
    diskFailures,
    nodeLosses,
    zoneLosses: conditions.zoneLossesPerYear,
    zoneOutages: conditions.zoneOutagesPerYear,
    lostInOutage: conditions.lostInOutage,
    rot: conditions.badPagesPerTerabyteYear * shardTerabytes,
    repairs: HOURS_PER_YEAR / (meanRepairHours || repairHours.disk),
    zoneRebuilds: HOURS_PER_YEAR / repairHours.zone,
    rotRepairs: HOURS_PER_YEAR / ((conditions.scrubDays / 2) * 24),
  };
}

function forecastDurability(
  placed: ObjectLayout,
  rates: LossRates,
  amount: { readonly objects: number; readonly groups: number; readonly zones: number },
) {
  const { objects, groups, zones } = amount;
  const layout = { ...placed, shardsPerZone: placed.shardsPerZone.filter((shards) => shards > 0) };
  const object = forecastLoss(layout, rates);
  const withoutZoneLoss = forecastLoss(layout, { ...rates, zoneLosses: 0 });
  // If losing a zone loses data, count that once per zone, not once per placement group.
  const isLostWithZone = Math.max(...layout.shardsPerZone) > layout.profile.m;
  const [zoneLosses, single] = isLostWithZone ? [0, withoutZoneLoss] : [rates.zoneLosses, object];
  const group = forecastLoss(layout, { ...rates, zoneLosses, rot: 0 });
  // The loss rate due to bit rot alone: `single` includes bit rot, and `group` does not.
  const byRot = Math.max(0, single.lossPerYear - group.lossPerYear);
  const byZone = isLostWithZone ? zones * rates.zoneLosses : 0;
  const causes = [...object.rateByCause]
    .map(([cause, lossPerYear]) => ({ cause, lossPerYear }))
    .sort((a, b) => b.lossPerYear - a.lossPerYear);
  const [first] = causes;
  return {
    /** Probability that a given object is lost within a year. */
    lossPerYear: object.lossPerYear,
    nines: -Math.log10(object.lossPerYear),
    /** Annual loss probability of an object, assuming that no zone is ever lost permanently. */
    lossPerYearWithoutZoneLoss: withoutZoneLoss.lossPerYear,
    ninesWithoutZoneLoss: -Math.log10(withoutZoneLoss.lossPerYear),
    /** Probability that any object is lost within a year. */
    anyLossPerYear: -Math.expm1(-(byZone + groups * group.lossPerYear + objects * byRot)),
    groups,
    dominatingCause: first?.cause ?? null,
    dominatingShare: (first?.lossPerYear ?? 0) * object.meanYearsToLoss,
    causes,
  };
}

function outageRates(conditions: OperatingConditions, rates: LossRates): OutageRates {
  const { zoneOutagesPerYear, zoneOutageHours, nodeOutagesPerYear, nodeOutageHours } = conditions;
  const zoneLossHours = HOURS_PER_YEAR / rates.zoneRebuilds;
  const fraction = (hoursPerYear: number): number => hoursPerYear / (hoursPerYear + HOURS_PER_YEAR);
  return {
    nodeDown: fraction(nodeOutagesPerYear * nodeOutageHours),
    zoneDown: fraction(zoneOutagesPerYear * zoneOutageHours + rates.zoneLosses * zoneLossHours),
    diskDown: fraction(((rates.diskFailures + rates.nodeLosses) / rates.repairs) * HOURS_PER_YEAR),
    zoneOutagesPerYear,
    readFailoverSeconds: READ_FAILOVER_SECONDS,
    writeFailoverSeconds: WRITE_FAILOVER_SECONDS,
  };
}

/**
 * Returns the cross-zone bytes per byte stored, read or rebuilt. Assumes that reads and rebuilds
 * happen in the zone that has the most shards.
 */
function crossZoneTraffic(
  { profile, shardsPerZone }: ObjectLayout,
  { zones, nodesPerZone, disksPerNode, diskBytes, fill }: Hardware,
  conditions: OperatingConditions,
) {
  const { k, m } = profile;
  const [own = 0, ...others] = shardsPerZone;
  // On average, 1 / zones of an object's shards stay in the zone of the gateway that writes it. If
  // all shards go to a single zone, we assume that the gateway is in that zone too.
  const isOneZone = isInOneZone({ shardsPerZone });
  const write = isOneZone ? 0 : ((k + m) / k) * (1 - 1 / zones);
  const foreign = Math.max(0, k - (own - 1));
  const zonesNeeded = others.reduce(
    ({ left, count }, shards) =>
      left > 0 ? { left: left - shards, count: count + 1 } : { left, count },
    { left: foreign, count: 0 },
  ).count;
  const disks = zones * nodesPerZone * disksPerNode;
  const lostDisksPerYear = disks * (conditions.diskAfr + conditions.nodeLossesPerYear);
  return {
    write,
    /** Cross-zone bytes per byte read. Reads use data shards, or a local replica if any. */
    read: k === 1 && !isOneZone ? Math.max(0, 1 - (k + m) / zones) : 1 - 1 / zones,
    /** Cross-zone bytes per rebuilt byte if each shard needed from another zone is sent whole. */
    rebuild: foreign,
    /** Cross-zone bytes per rebuilt byte if each remote zone needed sends one combined shard. */
    rebuildWithPartialSums: zonesNeeded,
    /** Expected cross-zone bytes per year for rebuilds, if each zone sends one combined shard. */
    rebuildBytesPerYear: lostDisksPerYear * diskBytes * fill * zonesNeeded,
  };
}
