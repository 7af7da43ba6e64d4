import { seededRandom } from '@azimuth/common';
import { indexSlotOfKey } from '@azimuth/records';
import type { ReplicationState } from '@azimuth/records';
import { MemoryMetadataClient, VirtualClock } from '@azimuth/testkit';

import { replicationReports } from '../../admin/src/regions/replication-status';
import { renderReplication } from '../src/output/replication-text';

const BUCKET = { name: 'photos', bucketId: '00112233445566778899aabbccddeeff' };
const INDEX_GROUPS = ['index-0', 'index-1'];
const PROFILE = { k: 1, m: 1 };

const RULE = {
  id: 'all',
  isEnabled: true,
  priority: 1,
  prefix: '',
  tags: {},
  destination: { bucket: 'copy' },
};

class Story {
  readonly clock: VirtualClock;
  readonly metadata: MemoryMetadataClient;

  private constructor(metadata: MemoryMetadataClient, clock: VirtualClock) {
    this.metadata = metadata;
    this.clock = clock;
  }

  static async begin(): Promise<Story> {
    const clock = new VirtualClock();
    const metadata = await MemoryMetadataClient.create({
      clock,
      random: seededRandom(1),
      settings: {
        clusterId: 'c',
        region: 'one',
        zones: ['a'],
        erasureProfile: PROFILE,
        replicaProfile: PROFILE,
        inlineBytesMax: 100,
        replicaBytesMax: 100,
        blockBytes: 100,
        indexGroups: INDEX_GROUPS.length,
      },
    });
    const configurations = { replication: JSON.stringify({ role: 'r', rules: [RULE] }) };
    const state = { owner: 'me', versioning: 'enabled' as const, configurations };
    await metadata.root('CreateBucket', { ...BUCKET, ...state });
    for (const group of INDEX_GROUPS) {
      const { bucketId } = BUCKET;
      const args = { bucketId, consumer: 'replication:copy', isActive: true };
      await metadata.index(group, 'SetEventConsumer', args);
    }
    return new Story(metadata, clock);
  }

  async put(key: string, state: ReplicationState): Promise<void> {
    const { bucketId } = BUCKET;
    const group = INDEX_GROUPS[indexSlotOfKey(bucketId, key) % INDEX_GROUPS.length]!;
    const own = { headers: {}, userMetadata: {}, tags: {}, acl: null, checksum: null };
    const draft = { key, sizeBytes: 1_024, etag: 'e', storageClass: 'STANDARD', owner: 'me' };
    await this.metadata.index(group, 'CommitVersion', {
      bucketId,
      key,
      versioning: 'enabled',
      precondition: null,
      draft: { ...draft, ...own, replication: { copy: state } },
      data: { inline: new Uint8Array(1_024), blobs: [], missing: [] },
    });
  }

  reports(bucket?: string) {
    const cluster = { metadata: this.metadata, indexGroups: INDEX_GROUPS };
    return replicationReports(cluster, bucket, this.clock.wallMs());
  }
}

describe('azimuth replication status', () => {
  it('adds what all index groups have to copy, and names the oldest version', async () => {
    const story = await Story.begin();
    for (const key of ['a', 'b', 'c', 'd', 'e']) {
      await story.put(key, { rule: 'all', status: 'PENDING' });
      await story.clock.runUntil(story.clock.monotonicMs() + 1_000);
    }
    await story.put('f', { rule: 'all', status: 'FAILED', reason: 'DstBucketNotFound' });
    await story.put('g', { rule: 'removed', status: 'FAILED' });
    await story.metadata.root('BeginBucketScan', {
      bucket: BUCKET.name,
      bucketId: BUCKET.bucketId,
      purpose: 'replication-retry',
    });
    const [report] = await story.reports();
    expect(report).toMatchObject({
      bucket: 'photos',
      rules: [
        { rule: 'all', pendingVersions: 5, pendingBytes: 5_120, failed: { DstBucketNotFound: 1 } },
        { rule: 'removed', pendingVersions: 0, failed: { Unknown: 1 } },
      ],
      oldest: [{ destination: 'copy', key: 'a', secondsBehind: 5 }],
      scans: [{ purpose: 'replication-retry', requested: { versions: 0 } }],
    });
    const lines = renderReplication([report!]);
    expect(lines.slice(0, 3)).toEqual([
      'BUCKET  RULE     DESTINATION  PENDING  SIZE     FAILED  BEHIND',
      'photos  all      copy               5  5.0 KiB       1  5 s',
      'photos  removed  copy               0  0 B           1  0 s',
    ]);
    expect(lines.join('\n')).toContain('1 version of rule all failed with DstBucketNotFound');
  });

  it('shows a rule that has nothing to copy', async () => {
    const story = await Story.begin();
    const [report] = await story.reports('photos');
    expect(report).toMatchObject({ rules: [{ rule: 'all', pendingVersions: 0 }], oldest: [] });
    await expect(story.reports('other')).rejects.toMatchObject({ code: 'BUCKET_NOT_FOUND' });
  });
});
