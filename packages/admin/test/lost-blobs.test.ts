import { ageOrderOf, blobIdBefore } from '@azimuth/records';
import type { Recovery } from '@azimuth/records';

import { findLostBlobs } from '../src/recovery/lost-blobs';

const PAGE = 2;
const RECOVERY = { recoveredMs: 2_000, points: [{ group: 'index-0', timeMs: 1_000 }] } as unknown;
const idOf = (slot: number, timeMs: number): string =>
  `${blobIdBefore(slot, timeMs).slice(0, -1)}1`;
const OLD = Array.from({ length: 300 }, (_, n) => idOf(n % 256, n));
const REFERENCED = idOf(7, 1_001);
/** The blobs on disk, by placement group. Only the first group is in the cluster map. */
const BLOBS = new Map([
  [1, [...OLD, idOf(0, 1_000), REFERENCED, idOf(7, 1_500), idOf(255, 1_999), idOf(7, 2_000)]],
  [2, [idOf(3, 1_200)]],
]);

function find(secondNode: 'up' | 'down') {
  const map = {
    settings: { indexGroups: 1 },
    nodes: new Map([
      ['a', { state: 'up' }],
      ['b', { state: secondNode }],
    ]),
    disks: new Map(['a', 'b'].map((id) => [id, { diskId: id, nodeId: id, state: 'online' }])),
    groups: new Map([[1, {}]]),
  };
  const listShards = jest.fn((_node: unknown, query: { pgId: number; afterBlobId: string }) => {
    const rest = BLOBS.get(query.pgId)!.filter(
      (blobId) => ageOrderOf(blobId) > ageOrderOf(query.afterBlobId),
    );
    const shards = rest.slice(0, PAGE).map((blobId) => ({ blobId, blobSizeBytes: 10 }));
    return { shards, isTruncated: rest.length > PAGE };
  });
  const queryIndex = (_group: string, _name: string, { blobIds }: { blobIds: string[] }) =>
    blobIds.map((blobId) => (blobId === REFERENCED ? {} : null));
  const source = {
    view: { map: () => map },
    storage: { listGroups: () => [...BLOBS.keys()], listShards },
    metadata: { queryIndex },
    signal: new AbortController().signal,
  };
  return { listShards, found: findLostBlobs(source as never, RECOVERY as Recovery) };
}

it('counts each unreferenced blob of the lost time once, without listing the older ones', async () => {
  const { found, listShards } = find('up');
  const lost = { count: 4, sizeBytes: 40, lastMs: 1_999, unknownGroups: [2], isComplete: true };
  expect(await found).toEqual(lost);
  expect(listShards.mock.calls.length).toBeLessThan(20);
});

it('says that there may be more while a disk is out', async () => {
  expect(await find('down').found).toMatchObject({ count: 4, isComplete: false });
});
