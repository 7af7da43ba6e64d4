import type { ShardAddress, ShardAttributes } from '@azimuth/cluster-client';
import { StoreError, systemClock } from '@azimuth/common';

import { LENT_BYTES_MAX, localShards } from '../../src/server/local-shards';
import type { Exchange } from '../../src/server/request-connection';

const ADDRESS = { diskId: 'd', blobId: 'b', shardIndex: 0 } as ShardAddress;
const ATTRIBUTES = { shardSizeBytes: 4 } as ShardAttributes;

it('ends a read at once when its disk hangs, and never touches its memory afterwards', async () => {
  let hanging!: Exchange;
  const shards = localShards((_, exchange) => new Promise(() => (hanging = exchange)), systemClock);
  const [target, abort] = [Buffer.alloc(4), new AbortController()];
  const reading = shards.readShard(
    ADDRESS,
    { offsetBytes: 0, lengthBytes: 4 },
    { target, signal: abort.signal },
  );
  abort.abort();
  await expect(reading).rejects.toMatchObject({ code: 'CANCELLED' });
  await hanging.send([Buffer.from('late')], true);
  expect(target).toEqual(Buffer.alloc(4));
});

it('lends a limited amount of memory to readers that keep them, and copies for the others', async () => {
  const own = Buffer.alloc(LENT_BYTES_MAX / 4, 'data').subarray(0, 4);
  const shards = localShards(async (_, exchange) => {
    if (!exchange.borrow!(own, { lend: () => () => undefined })) await exchange.send([own], true);
  }, systemClock);
  const loans: (() => void)[] = [];
  const read = (): Promise<Uint8Array> =>
    shards.readShard(
      ADDRESS,
      { offsetBytes: 0, lengthBytes: 4 },
      { onLent: (end) => loans.push(end) },
    );
  for (let count = 0; count < 4; count += 1) expect(await read()).toBe(own);
  const copy = await read();
  expect(copy).not.toBe(own);
  expect(copy).toEqual(own);
  loans[0]!();
  expect(await read()).toBe(own);
});

it('does not acknowledge a shard whose sync fails', async () => {
  const shards = localShards(async (_, exchange) => {
    await exchange.receive({ writeBuffer: () => Buffer.alloc(3), fill: () => undefined });
    throw new StoreError('DISK_FENCED');
  }, systemClock);
  const writer = shards.openShard(ADDRESS, ATTRIBUTES);
  await writer.write(Buffer.from('data'));
  await expect(writer.finish()).rejects.toMatchObject({ code: 'DISK_FENCED' });
});
