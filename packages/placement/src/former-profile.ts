import { sumOf } from '@azimuth/common';

import { kindOfProfile } from './choose-write-group';
import { classProblem, mapOfClass } from './class-map';
import { shardCount, SHARDS_PER_BLOB_MAX } from './cluster-map';
import type { ClusterMap, DiskEntry, DiskId, PlacementGroup, Profile, Usage } from './cluster-map';
import { FILL_MAX } from './move-draft';
import { disksInService } from './place-slots';

/** Fill limit for disks taking re-encoded blobs. Above `FILL_MAX`, to tolerate uneven disks. */
const CONVERSION_FILL_MAX = 0.95;

/**
 * True if a placement group's k+m differs from the configured one, so it takes no new blobs. False
 * for replicated, reduced-redundancy and one-zone groups. For a storage class, pass `mapOfClass`.
 */
export function hasFormerProfile(
  { settings }: Pick<ClusterMap, 'settings'>,
  { profile, isReduced, zone }: PlacementGroup,
): boolean {
  if (isReduced || zone !== undefined || kindOfProfile(profile) === 'replica') return false;
  return profile.k !== settings.erasureProfile.k || profile.m !== settings.erasureProfile.m;
}

/** True if a group's blobs must be re-encoded. A storage class's own groups are exempt. */
export function isSuperseded(map: Pick<ClusterMap, 'settings'>, group: PlacementGroup): boolean {
  const { state, backfill, storageClass } = group;
  if (state !== 'sealed' || backfill !== null || storageClass !== undefined) return false;
  return hasFormerProfile(map, group);
}

/** The placement groups whose blobs are not yet converted to the cluster's erasure profile. */
export function unconvertedGroups(map: ClusterMap): readonly PlacementGroup[] {
  return [...map.groups.values()]
    .filter(({ storageClass, isConverted }) => storageClass === undefined && isConverted !== true)
    .filter((group) => hasFormerProfile(map, group));
}

/**
 * True if a disk is too full to take blobs re-encoded with a new erasure profile. Their old shards
 * stay until garbage collection, so re-encoding could take the last free space from client writes.
 */
export function isTooFullToConvert({ disks, usage }: ClusterMap, diskId: DiskId): boolean {
  const capacityBytes = disks.get(diskId)?.capacityBytes ?? Infinity;
  return (usage?.diskBytes.get(diskId) ?? 0) > CONVERSION_FILL_MAX * capacityBytes;
}

/** Names a disk whose lack of space blocks re-encoding to a new erasure code; null if none does. */
export function conversionObstacle(cluster: ClusterMap): string | null {
  const map = mapOfClass(cluster, undefined);
  let full: DiskEntry | undefined;
  for (const { state, isReduced, zone, profile, slots } of map.groups.values()) {
    if (state !== 'active' || isReduced || zone !== undefined) continue;
    if (kindOfProfile(profile) === 'replica') continue;
    const diskId = slots.find((each) => isTooFullToConvert(cluster, each));
    if (diskId === undefined) return null;
    full ??= map.disks.get(diskId);
  }
  if (full === undefined) return null;
  return `the disk ${full.diskId} of ${full.nodeId} is over ${100 * CONVERSION_FILL_MAX} % full`;
}

/** Returns why the cluster cannot switch to `erasureProfile`; null when it can. */
export function profileChangeProblem(map: ClusterMap, erasureProfile: Profile): string | null {
  if ([map.settings.erasureProfile, erasureProfile].some(({ k }) => k === 1))
    return 'only an erasure code can change, and only to another one; 1+m are plain copies';
  if (shardCount(erasureProfile) > SHARDS_PER_BLOB_MAX)
    return `a profile has at most ${SHARDS_PER_BLOB_MAX} shards`;
  return classProblem({ ...map, settings: { ...map.settings, erasureProfile } }, undefined);
}

/**
 * Predicts the cost of changing to an erasure profile, or of finishing a change in progress. Pure.
 *
 * @param usage what the disks hold now
 */
export function forecastProfile(map: ClusterMap, erasureProfile: Profile, usage: Usage) {
  const left = unconvertedGroups({ ...map, settings: { ...map.settings, erasureProfile } });
  const slotBytes = ({ pgId }: PlacementGroup): number => usage.slotBytes.get(pgId) ?? 0;
  const objectBytes = sumOf(left.map((group) => slotBytes(group) * group.profile.k));
  const oldBytes = sumOf(left.map((group) => slotBytes(group) * shardCount(group.profile)));
  const newBytes = Math.ceil((objectBytes * shardCount(erasureProfile)) / erasureProfile.k);
  const disks = [...disksInService(map).values()].flat();
  const capacityBytes = sumOf(disks.map((disk) => disk.capacityBytes));
  const usedBytes = sumOf(disks.map(({ diskId }) => usage.diskBytes.get(diskId) ?? 0));
  const afterBytes = Math.max(0, usedBytes - oldBytes) + newBytes;
  const problems = [profileChangeProblem(map, erasureProfile) ?? []].flat();
  if (capacityBytes > 0 && afterBytes > usedBytes && afterBytes > FILL_MAX * capacityBytes) {
    const percent = Math.round((100 * afterBytes) / capacityBytes);
    problems.push(`not enough capacity: the disks would be ${percent} % full`);
  }
  return {
    groupsLeft: left.length,
    objectBytes,
    capacityBytes,
    usedBytes,
    afterBytes,
    /** Worst-case disk usage: all data is re-encoded, but no original shard is deleted yet. */
    peakBytes: usedBytes + newBytes,
    /** The reasons to refuse the change; empty when it is allowed. */
    problems,
  };
}
