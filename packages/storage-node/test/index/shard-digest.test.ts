import { blobIdBefore } from '@azimuth/records';
import { MemoryIndexBackend } from '@azimuth/testkit';

import { DiskQueue } from '../../src/disk/disk-queue';
import type { ShardLocation } from '../../src/index/index-record';
import { ShardIndex } from '../../src/index/shard-index';
import { NO_ATTRIBUTES } from '../../src/store/shard-validity';

type Shard = readonly [indexSlot: number, createdMs: number, shardIndex: number, pgId?: number];

async function digestOf(shards: readonly Shard[], query: object = {}) {
  const index = await ShardIndex.open(new MemoryIndexBackend(), new DiskQueue());
  for (const [indexSlot, createdMs, shardIndex, pgId = 1] of shards) {
    const id = { blobId: blobIdBefore(indexSlot, createdMs), shardIndex };
    const attributes = { ...NO_ATTRIBUTES, pgId };
    const position = { segment: 1, offsetBytes: 0, sequence: 1, tableChecksum: 0 };
    const location: ShardLocation = {
      kind: 'shard',
      segmentKind: 'shared',
      id,
      attributes,
      ...position,
    };
    await index.apply([{ kind: 'put', location }]);
  }
  return index.digest({ pgId: 1, shardIndex: 0, fromMs: 10, untilMs: 40, limit: 9, ...query });
}

const SHARDS: readonly Shard[] = [
  [200, 10, 0],
  [7, 20, 0],
  [8, 20, 0],
  [0, 30, 0],
];

describe('the digest of a slot', () => {
  it('equals that of another slot with the same blobs', async () => {
    const other = SHARDS.map(([slot, ms]): Shard => [slot, ms, 3]);
    expect(await digestOf(other, { shardIndex: 3 })).toEqual(await digestOf(SHARDS));
  });

  it.each<[string, readonly Shard[], boolean]>([
    ['a shard is missing', SHARDS.slice(1), false],
    ['another blob makes up for a missing one', SHARDS.with(0, [201, 10, 0]), false],
    ['a shard belongs to another slot', SHARDS.with(0, [200, 10, 1]), false],
    ['only other times have more', [...SHARDS, [255, 9, 0], [0, 40, 0]], true],
    ['only other groups and slots have more', [...SHARDS, [1, 15, 0, 2], [1, 16, 4]], true],
  ])('when %s', async (_, shards, isEqual) => {
    expect((await digestOf(shards)).digest === (await digestOf(SHARDS)).digest).toBe(isEqual);
  });

  it('ends at its limit, but never within a millisecond', async () => {
    expect(await digestOf(SHARDS, { limit: 2 })).toEqual(await digestOf(SHARDS, { untilMs: 30 }));
  });
});
