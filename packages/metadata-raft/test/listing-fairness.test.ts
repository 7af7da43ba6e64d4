import { decodeRecord, encodeRecord } from '@azimuth/records';
import type { PeerIdentity } from '@azimuth/rpc';

import { BUCKET_ID, IndexDriver } from '../../catalog/test/index-fixture';
import { FOLLOWER, serviceOver } from './session-fixture';

const GATEWAY: PeerIdentity = { clusterId: 'c', role: 'gateway', nodeId: 'gateway-a', zone: 'a' };

it('a listing does not wait behind the hundred listings of another account', async () => {
  const leader = { ...FOLLOWER, readIndex: () => Promise.resolve() };
  const service = serviceOver((await IndexDriver.open()).machine, [], leader);
  const args = { bucketId: BUCKET_ID, prefix: '', delimiter: '', after: null, limit: 10 };
  const served: string[] = [];
  const list = async (sender: string): Promise<void> => {
    const query = { kind: 'query', group: 'index-0', name: 'ListObjects', args, sender };
    const response = await service.handle(encodeRecord(query), GATEWAY);
    expect(decodeRecord(response)).toMatchObject({ ok: true });
    served.push(sender);
  };

  await Promise.all([...Array<string>(100).fill('greedy'), 'regular'].map(list));

  expect(served.indexOf('regular')).toBeLessThan(8);
});
