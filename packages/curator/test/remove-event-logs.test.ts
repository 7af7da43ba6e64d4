import { seededRandom } from '@azimuth/common';
import { MemoryMetadataClient, VirtualClock } from '@azimuth/testkit';

import { removeEventLogs } from '../src/buckets/remove-event-logs';
import { FakeCluster } from './fake-cluster';

const KEPT = 'a'.repeat(32);
const DELETED = 'b'.repeat(32);

describe('event logs', () => {
  it('are removed when their bucket is deleted, with all their consumers', async () => {
    const cluster = new FakeCluster([]);
    const { settings } = cluster.map;
    const [clock, random] = [new VirtualClock(), seededRandom(1)];
    const metadata = await MemoryMetadataClient.create({ clock, random, settings });
    const bucket = { name: 'kept', bucketId: KEPT, owner: 'me', versioning: 'enabled' } as const;
    await metadata.root('CreateBucket', { ...bucket, configurations: {} });
    for (const bucketId of [KEPT, DELETED]) {
      for (const consumer of ['copier', 'notifier']) {
        const registered = { bucketId, consumer, isActive: true };
        await metadata.index('index-1', 'SetEventConsumer', registered);
      }
    }

    await removeEventLogs({ ...cluster.context(), metadata, view: metadata.view });

    const logs = await metadata.queryIndex('index-1', 'ListEventLogs', { after: null, limit: 10 });
    expect(logs).toMatchObject([{ bucketId: KEPT, consumers: [{}, {}] }]);
  });
});
