import { MemoryKeyValueStore } from '@azimuth/catalog';
import { decodeRecord, encodeRecord } from '@azimuth/records';
import type { IndexQueries, SpaceLevel } from '@azimuth/records';
import type { PeerIdentity } from '@azimuth/rpc';

import { SeparatedStore } from '../../catalog/src/engine/separated-store';
import { BUCKET_ID, draftOf, IndexDriver, inlineData } from '../../catalog/test/index-fixture';
import { RamDisk } from '../../raft/test/log/ram-disk';
import { keptBodyBytes } from '../src/sessions/kept-bodies';
import { FOLLOWER, serviceOver } from './session-fixture';

const GIB = 2 ** 30;

it.each<[string, boolean, SpaceLevel, number, number, number]>([
  ['a node with time to spare keeps what it was told', false, 'ample', 12, 1, 1],
  ['a busy node keeps as much as its volume has left', true, 'ample', 12, 1, 10],
  ['its groups share that', true, 'ample', 12, 4, 2.5],
  ['on a large volume, its open files stay bounded', true, 'ample', 4_000, 1, 64],
  ['a volume that fills up ends the wait', true, 'ample', 2.5, 1, 1],
  ['so do the volumes of the other replicas', true, 'short', 12, 1, 1],
])('%s', (_, isBusy, room, freeGib, indexGroups, keptGib) => {
  const volume = { room, capacityBytes: 2 ** 50, freeBytes: freeGib * GIB, neededBytes: 2 * GIB };
  expect(keptBodyBytes(GIB, { isBusy, spaceLevel: room, volume, indexGroups })).toBe(keptGib * GIB);
});

it('offers an old body only when clients leave time for its move', async () => {
  const base = new MemoryKeyValueStore();
  const driver = await IndexDriver.open(await SeparatedStore.open({ base, disk: new RamDisk() }));
  await driver.run('CommitVersion', {
    ...{ bucketId: BUCKET_ID, key: 'k', versioning: 'unversioned', precondition: null },
    ...{ draft: draftOf('k', 1_000, 'e'), data: inlineData('x'.repeat(1_000)) },
  });
  const group = { ...FOLLOWER, readIndex: () => Promise.resolve() };
  const offered = async (isBusy: boolean): Promise<unknown> => {
    const service = serviceOver(driver.machine, [], group, { load: { isBusy: () => isBusy } });
    const args = { keptBytes: 0, isRewound: false };
    const request = encodeRecord({ kind: 'query', group: 'index-0', name: 'NextOldBodies', args });
    const response = await service.handle(request, { role: 'curator' } as PeerIdentity);
    return (decodeRecord(response) as IndexQueries['NextOldBodies']).result;
  };
  expect(await offered(true)).toEqual({ bodies: [], isAtEnd: true });
  expect(await offered(false)).toMatchObject({ bodies: [{ key: 'k' }] });
});
