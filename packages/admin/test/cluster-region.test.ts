import { seededRandom, systemClock } from '@azimuth/common';
import type { IndexCommands, ReplicaOrigin } from '@azimuth/records';
import { MemoryMetadataClient } from '@azimuth/testkit';

import { ClusterRegion } from '../src/regions/cluster-region';

const BUCKET_ID = 'b'.repeat(32);
const TARGET = {
  ...{ endpoint: 'http://west', region: 'west', kind: 'azimuth' },
  ...{ accessKey: 'a', sealedSecretKey: 's' },
};

let metadata: MemoryMetadataClient;
let region: ClusterRegion;

function commit(key: string, text: string, replica?: ReplicaOrigin): Promise<unknown> {
  const args: IndexCommands['CommitVersion']['args'] = {
    bucketId: BUCKET_ID,
    key,
    versioning: 'enabled',
    precondition: null,
    draft: {
      key,
      sizeBytes: text.length,
      etag: 'e',
      checksum: null,
      owner: 'me',
      headers: {},
      storageClass: 'STANDARD',
      userMetadata: {},
      tags: {},
      acl: null,
      ...(replica && { replica }),
      replication: { photos: { rule: 'r', status: 'PENDING' } },
    },
    data: { inline: Buffer.from(text), blobs: [], missing: [] },
  };
  return metadata.index('index-1', 'CommitVersion', args);
}

beforeEach(async () => {
  const settings = {
    clusterId: 'c'.repeat(32),
    region: 'east',
    zones: ['a'],
    erasureProfile: { k: 1, m: 0 },
    replicaProfile: { k: 1, m: 0 },
    inlineBytesMax: 8192,
    replicaBytesMax: 131_072,
    blockBytes: 65_536,
    indexGroups: 2,
  };
  const sources = { clock: systemClock, random: seededRandom(1) };
  metadata = await MemoryMetadataClient.create({ settings, ...sources });
  const map = () => Promise.resolve(metadata.view.map());
  region = new ClusterRegion({
    metadata: metadata as never,
    map,
    region: 'east',
    clock: systemClock,
  });
  const bucket = { owner: 'me', versioning: 'enabled' } as const;
  const targets = JSON.stringify({ photos: TARGET });
  await metadata.root('CreateBucket', {
    ...bucket,
    name: 'photos',
    bucketId: BUCKET_ID,
    configurations: { 'replication-targets': targets },
  });
  await metadata.root('CreateBucket', {
    ...bucket,
    name: 'logs',
    bucketId: 'a'.repeat(32),
    configurations: {},
  });
});

describe('a region, as an operator changes it', () => {
  it('takes no write after it became passive, also from a gateway that does not know', async () => {
    await commit('a', 'text');
    await region.setMode('passive');
    await expect(commit('a', 'text')).rejects.toMatchObject({ code: 'REGION_PASSIVE' });
    expect(await region.state()).toMatchObject({ mode: 'passive', epoch: 1 });
    await region.setMode('active');
    await commit('a', 'text');
  });

  it('reports no recovery point in the future', async () => {
    const nowMs = Math.floor(systemClock.wallMs());
    const origin = { region: 'west', versionId: 'null', sequence: 0, lastModifiedMs: nowMs };
    await commit('a', 'text', { ...origin, completeMs: nowMs + 3_600_000 });
    expect(await region.recoveryPoints('west')).toMatchObject([{}, { completeMs: 0 }]);
  });

  it('knows what has not arrived in another region, and which buckets never will', async () => {
    const consumer = { bucketId: BUCKET_ID, consumer: 'replication:photos', isActive: true };
    await metadata.index('index-1', 'SetEventConsumer', consumer);
    await commit('a', 'text');
    await commit('b', 'longer text');
    const found = { versions: 2, bytes: 15, failedVersions: 0, bucketsWithoutCopy: ['logs'] };
    expect(await region.backlog('west')).toMatchObject(found);
    expect((await region.backlog('west')).sinceMs).toBeGreaterThan(0);
    const north = { versions: 0, sinceMs: null, bucketsWithoutCopy: ['logs', 'photos'] };
    expect(await region.backlog('north')).toMatchObject(north);
    expect(await region.recoveryPoints('north')).toEqual([
      { bucket: 'logs', from: 'north', completeMs: 0 },
      { bucket: 'photos', from: 'north', completeMs: 0 },
    ]);
  });

  it('has no recovery point from before a repair', async () => {
    const points = [];
    for (const [sequence, times] of [
      { completeMs: 10 },
      { completeMs: 10, revokedMs: 20 },
      { completeMs: 30 },
    ].entries()) {
      const origin = {
        region: 'north',
        versionId: 'null',
        sequence: (1.5e12 + sequence) * 2_048 + 4,
        lastModifiedMs: 1.5e12 + sequence,
      };
      await commit(`key-${sequence}`, 'text', { ...origin, ...times });
      points.push((await region.recoveryPoints('north'))[1]?.completeMs);
    }
    expect(points).toEqual([10, 0, 30]);
  });
});
