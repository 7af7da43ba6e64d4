import { MemoryKeyValueStore } from '@azimuth/catalog';
import { seededRandom } from '@azimuth/common';
import { decodeRecord, encodeRecord } from '@azimuth/records';
import type { PeerIdentity } from '@azimuth/rpc';
import { VirtualClock } from '@azimuth/testkit';

import type { KeyRange, RangeReader } from '../../catalog/src/engine/key-value-store';
import { BUCKET_ID, openIndex } from '../../catalog/test/index-fixture';
import { GroupEndpoint } from '../src/group-endpoint';
import { SessionService } from '../src/sessions/session-service';
import { FOLLOWER, serviceOptions } from './session-fixture';

const GATEWAY: PeerIdentity = { clusterId: 'c', role: 'gateway', nodeId: 'gateway-a', zone: 'a' };

class SlowStore extends MemoryKeyValueStore {
  delay = (): Promise<void> => Promise.resolve();

  override range(keys: KeyRange): RangeReader {
    const reader = super.range(keys);
    return {
      next: (limit) => this.delay().then(() => reader.next(limit)),
      seek: (target) => reader.seek(target),
      close: () => reader.close(),
    };
  }
}

it('a range query that has waited 10 s for its turn is dropped, while the others still run', async () => {
  const [clock, store] = [new VirtualClock(), new SlowStore()];
  const machine = await openIndex(store);
  const group = { ...FOLLOWER, readIndex: () => Promise.resolve() };
  const name = 'index-0';
  const index = new GroupEndpoint({ name, group, machine, clock, random: seededRandom(1) });
  const indexes = new Map([[name, index]]);
  const service = new SessionService({ ...serviceOptions(), clock, indexes, onCorrupt: jest.fn() });
  const args = { bucketId: BUCKET_ID, prefix: '', delimiter: '', after: null, limit: 10 };
  const request = encodeRecord({ kind: 'query', group: name, name: 'ListObjects', args });
  const responses: unknown[] = [];
  const list = async () => responses.push(decodeRecord(await service.handle(request, GATEWAY)));

  store.delay = () => clock.sleep(15_000);
  const lists = Array.from({ length: 5 }, list);
  await clock.runUntil(10_000);
  expect(responses).toMatchObject([{ ok: false, code: 'OVERLOADED' }]);

  await clock.runUntil(60_000);
  await Promise.all(lists);
  expect(responses.slice(1)).toMatchObject(Array(4).fill({ ok: true }));
});
