import { replicationTargetsOf } from '@azimuth/bucket-rules';
import { indexGroupsOf } from '@azimuth/clients';
import { mapLimited } from '@azimuth/common';
import { regionStateOf } from '@azimuth/placement';
import type { RegionState } from '@azimuth/placement';
import type { BucketRecord, CopyBacklog } from '@azimuth/records';

import { askIndexGroups, listBuckets } from '../buckets/bucket-records';
import { ANSWER_TIMEOUT_MS, PARALLEL_MAX, refusal, requireMap } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';
import type { Backlog, RecoveryPoint, RegionAccess } from './region-switch';

/** A region behind the metadata of its cluster. */
export class ClusterRegion implements RegionAccess {
  readonly name: string;
  readonly #cluster: Pick<ClusterAccess, 'metadata' | 'map'>;
  /** The state after our last change, which the view may not show yet. */
  #changed: RegionState | null = null;

  /** @throws StoreError INVALID_ARGUMENT when the admin settings do not name the region */
  constructor(cluster: Pick<ClusterAccess, 'metadata' | 'map' | 'region'>) {
    if (cluster.region === null) {
      throw refusal(
        'the admin settings do not name the region',
        'add `region` with the value that the gateways have',
      );
    }
    this.name = cluster.region;
    this.#cluster = cluster;
  }

  async state(): Promise<RegionState | null> {
    const map = await this.#cluster.map(ANSWER_TIMEOUT_MS);
    if (map === null) return null;
    const seen = regionStateOf(map);
    return this.#changed !== null && this.#changed.epoch > seen.epoch ? this.#changed : seen;
  }

  /**
   * First the gateways learn the mode, so that they refuse writes early. Then every index group
   * gets a fence, which also stops the writes of gateways that do not know the mode yet.
   */
  async setMode(mode: RegionState['mode']): Promise<void> {
    const { metadata } = this.#cluster;
    const map = await requireMap(this.#cluster);
    const expectedEpoch = (await this.state())?.epoch ?? 0;
    this.#changed = await metadata.root('SetRegionMode', { mode, expectedEpoch });
    const { epoch } = this.#changed;
    await mapLimited(indexGroupsOf(map), PARALLEL_MAX, (group) =>
      metadata.index(group, 'FenceRegion', { mode, epoch }),
    );
  }

  async backlog(to: string): Promise<Backlog> {
    const bucketsWithoutCopy: string[] = [];
    const found: CopyBacklog[] = [];
    for (const bucket of await listBuckets(this.#cluster)) {
      const destinations = destinationsIn(bucket, to);
      if (destinations.size === 0) {
        bucketsWithoutCopy.push(bucket.name);
        continue;
      }
      const { bucketId } = bucket;
      const answers = await askIndexGroups(this.#cluster, 'GetCopyBacklog', { bucketId });
      for (const { rules, oldest } of answers) {
        found.push({
          rules: rules.filter(({ destination }) => destinations.has(destination)),
          oldest: oldest.filter(({ destination }) => destinations.has(destination)),
        });
      }
    }
    return { ...sumOf(found), bucketsWithoutCopy };
  }

  async recoveryPoints(from: string): Promise<readonly RecoveryPoint[]> {
    const times: RecoveryPoint[] = [];
    for (const { name, bucketId } of await listBuckets(this.#cluster)) {
      const answers = await askIndexGroups(this.#cluster, 'GetRecoveryPoints', { bucketId });
      const points = answers.flat().filter(([region]) => region === from);
      const latestMs = Math.max(0, ...points.map(([, completeMs]) => completeMs));
      const isRevoked = points.some(([, , revokedMs]) => revokedMs >= latestMs);
      times.push({ bucket: name, from, completeMs: isRevoked ? 0 : latestMs });
    }
    return times;
  }
}

/** The destinations of a bucket that are in the given region. */
function destinationsIn(bucket: BucketRecord, region: string): ReadonlySet<string> {
  const targets = Object.entries(replicationTargetsOf(bucket));
  return new Set(targets.filter(([, target]) => target.region === region).map(([name]) => name));
}

function sumOf(found: readonly CopyBacklog[]): Omit<Backlog, 'bucketsWithoutCopy'> {
  const rules = found.flatMap((each) => each.rules);
  const times = found.flatMap(({ oldest }) => oldest.map(({ sinceMs }) => sinceMs));
  const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);
  return {
    versions: sum(rules.map(({ pendingVersions }) => pendingVersions)),
    bytes: sum(rules.map(({ pendingBytes }) => pendingBytes)),
    failedVersions: sum(rules.flatMap(({ failed }) => Object.values(failed))),
    sinceMs: times.length === 0 ? null : Math.min(...times),
  };
}
