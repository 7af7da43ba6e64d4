import { indexGroupsOf } from '@azimuth/cluster-client';
import { invalidArgument, mapLimited, sumOf, tryAll } from '@azimuth/common';
import { regionStateOf } from '@azimuth/placement';
import type { RegionState } from '@azimuth/placement';
import { isFutureDated } from '@azimuth/records';
import type { BucketRecord } from '@azimuth/records';
import { replicationTargetsOf } from '@azimuth/s3-protocol';

import { queryIndexGroups, listBuckets } from '../buckets/bucket-records';
import { RESPONSE_TIMEOUT_MS, PARALLEL_MAX, requireMap } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';
import type { Backlog, RecoveryPoint, RegionAccess } from './region-switch';

/** `RegionAccess` implemented directly on the cluster's metadata. */
export class ClusterRegion implements RegionAccess {
  readonly name: string;
  readonly #cluster: Pick<ClusterAccess, 'clock' | 'metadata' | 'map'>;
  /** The region state that we last wrote, which the cached cluster map may not show yet. */
  #changed: RegionState | null = null;

  /** @throws StoreError INVALID_ARGUMENT when the admin settings do not name the region */
  constructor(cluster: Pick<ClusterAccess, 'clock' | 'metadata' | 'map' | 'region'>) {
    if (cluster.region === null) {
      throw invalidArgument(
        'the admin settings do not name the region',
        'add `region` with the value that the gateways have',
      );
    }
    this.name = cluster.region;
    this.#cluster = cluster;
  }

  async state(): Promise<RegionState | null> {
    const map = await this.#cluster.map(RESPONSE_TIMEOUT_MS);
    if (map === null) return null;
    const seen = regionStateOf(map);
    return this.#changed !== null && this.#changed.epoch > seen.epoch ? this.#changed : seen;
  }

  /**
   * Sets whether the region accepts writes: first in the cluster map, which gateways check, then in
   * every index group, which also rejects writes from gateways with a stale map.
   */
  async setMode(mode: RegionState['mode']): Promise<void> {
    const { metadata } = this.#cluster;
    const map = await requireMap(this.#cluster);
    const expectedEpoch = (await this.state())?.epoch ?? 0;
    this.#changed = await metadata.root('SetRegionMode', { mode, expectedEpoch });
    const { epoch } = this.#changed;
    await tryAll(indexGroupsOf(map), PARALLEL_MAX, (group) =>
      metadata.index(group, 'FenceRegion', { mode, epoch }),
    );
  }

  /** The other Azimuth regions in which buckets of this one have replication targets. */
  async peers(): Promise<string[]> {
    const names = (await listBuckets(this.#cluster))
      .flatMap((bucket) => Object.values(replicationTargetsOf(bucket)))
      .filter(({ kind, region }) => kind === 'azimuth' && region !== this.name)
      .map(({ region }) => region);
    return [...new Set(names)].sort();
  }

  async backlog(to: string): Promise<Backlog> {
    const bucketsWithoutCopy: string[] = [];
    // Keep only running totals: one record per bucket, rule and index group could mean millions.
    const totals = { versions: 0, bytes: 0, failedVersions: 0, sinceMs: null as number | null };
    await mapLimited(await listBuckets(this.#cluster), PARALLEL_MAX, async (bucket) => {
      const destinations = destinationsIn(bucket, to);
      if (destinations.size === 0) {
        bucketsWithoutCopy.push(bucket.name);
        return;
      }
      const { bucketId } = bucket;
      const isThere = ({ destination }: { destination: string }) => destinations.has(destination);
      for (const found of await queryIndexGroups(this.#cluster, 'GetCopyBacklog', { bucketId })) {
        for (const { pendingVersions, pendingBytes, failed } of found.rules.filter(isThere)) {
          totals.versions += pendingVersions;
          totals.bytes += pendingBytes;
          totals.failedVersions += sumOf(Object.values(failed));
        }
        for (const { sinceMs } of found.oldest.filter(isThere))
          totals.sinceMs = Math.min(sinceMs, totals.sinceMs ?? Infinity);
      }
    });
    return { ...totals, bucketsWithoutCopy };
  }

  async recoveryPoints(from: string): Promise<readonly RecoveryPoint[]> {
    return mapLimited(
      await listBuckets(this.#cluster),
      PARALLEL_MAX,
      async ({ name, bucketId }) => {
        const responses = await queryIndexGroups(this.#cluster, 'GetRecoveryPoints', { bucketId });
        const points = responses.flat().filter(([region]) => region === from);
        // Ignore claims that replication is complete up to a future time: a clock was wrong.
        const past = points.filter(([, ms]) => !isFutureDated(ms, this.#cluster.clock.wallMs()));
        const latestMs = Math.max(0, ...past.map(([, completeMs]) => completeMs));
        const isRevoked = points.some(([, , revokedMs]) => revokedMs >= latestMs);
        return { bucket: name, from, completeMs: isRevoked ? 0 : latestMs };
      },
    );
  }
}

function destinationsIn(bucket: BucketRecord, region: string): ReadonlySet<string> {
  const targets = Object.entries(replicationTargetsOf(bucket));
  return new Set(targets.filter(([, target]) => target.region === region).map(([name]) => name));
}
