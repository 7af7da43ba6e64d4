import { randomBytes } from 'node:crypto';

import type { ByteSink } from '@azimuth/common';
import { CHUNK_PLAIN_BYTES } from '@azimuth/records';

import { encryptedDataPath } from '../../src/data-path/encrypted-data-path';
import { makeFixture } from './data-path-fixture';

const KEYS = { key: Buffer.alloc(32, 1), innerKey: null, name: 'bucket/key' };
const PLAIN = randomBytes(9 * CHUNK_PLAIN_BYTES + 100);
const SIZES = [
  ['copies', 100_000],
  ['an erasure code', PLAIN.length],
] as const;

/** Stores an encrypted object on disks that all serve zero-copy reads. */
async function stored(sizeBytes: number) {
  const fixture = makeFixture();
  const { storage, view } = fixture;
  const path = encryptedDataPath(fixture.dataPath, KEYS);
  const plain = PLAIN.subarray(0, sizeBytes);
  const source = { readInto: async (sink: ByteSink) => sink(plain) };
  const { data } = await fixture.settle(
    path.write(source, { sizeBytes, indexSlot: 0, digests: [] }),
  );
  const { blobId, pgId } = data.blobs[0]!;
  const { slots } = view.map().groups.get(pgId)!;
  for (const diskId of slots) storage.lenders.add(diskId);
  const pushed: Buffer[] = [];
  const read = (from = 0, sink: ByteSink = (chunk) => void pushed.push(Buffer.from(chunk))) =>
    fixture.settle(path.read({ ...data, parts: null }, { from, to: sizeBytes }, sink));
  return { ...fixture, plain, blobId, slots, pushed, read };
}

it.each(SIZES)('reads %s without page checksums, and gives all memory back', async (_, size) => {
  const { storage, dataPath, plain, pushed, read } = await stored(size);
  const readShard = jest.spyOn(storage, 'readShard');
  await read();
  expect(Buffer.concat(pushed).equals(plain)).toBe(true);
  expect(readShard.mock.calls.every(([, range]) => range.isUnchecked)).toBe(true);
  expect([storage.loans.size, dataPath.memoryBytes().reading]).toEqual([0, 0]);
});

it.each(SIZES)('P4: reports corruption in %s, and decodes around it', async (_, size) => {
  const { storage, slots, blobId, damaged, plain, pushed, read } = await stored(size);
  const shardIndex = slots.findIndex((diskId) => diskId.startsWith('a'));
  storage.faults.set(slots[shardIndex]!, { kind: 'corrupt' });
  await read(7);
  expect(Buffer.concat(pushed).equals(plain.subarray(7))).toBe(true);
  expect(new Set(damaged)).toEqual(new Set([`${blobId}/${shardIndex}`]));
});

it('P4: resumes after corruption in the middle of a response', async () => {
  const { storage, slots, blobId, damaged, plain, pushed, read } = await stored(PLAIN.length);
  await read(7, (chunk) => {
    storage.faults.set(slots[1]!, { kind: 'corrupt' });
    return void pushed.push(Buffer.from(chunk));
  });
  expect(Buffer.concat(pushed).equals(plain.subarray(7))).toBe(true);
  expect(damaged).toContain(`${blobId}/1`);
});

it('P4: reports the corrupt copy also when the second read takes another', async () => {
  const { storage, view, slots, blobId, damaged, read } = await stored(100_000);
  const shardIndex = slots.findIndex((diskId) => diskId.startsWith('a'));
  storage.faults.set(slots[shardIndex]!, { kind: 'corrupt' });
  jest
    .spyOn(view, 'isSuspect')
    .mockImplementation((diskId) => storage.reads.length > 0 && diskId === slots[shardIndex]);
  await read();
  expect(damaged).toEqual([`${blobId}/${shardIndex}`]);
});

it.each(SIZES)('P4: pushes nothing of %s when all disks are corrupt', async (_, size) => {
  const { storage, slots, pushed, read } = await stored(size);
  for (const diskId of slots) storage.faults.set(diskId, { kind: 'corrupt' });
  await expect(read()).rejects.toMatchObject({ code: 'TOO_FEW_SHARDS' });
  expect(pushed).toEqual([]);
});

it('promises more only when more follows, and holds two chunks for a slow client', async () => {
  const { read } = await stored(PLAIN.length);
  const batches = [0];
  await read(0, (chunk, hasMore) => {
    batches[batches.length - 1]! += chunk.length;
    if (hasMore !== true) batches.push(0);
    return undefined;
  });
  expect(batches).toEqual([
    ...Array<number>(4).fill(2 * CHUNK_PLAIN_BYTES),
    CHUNK_PLAIN_BYTES + 100,
    0,
  ]);
});
