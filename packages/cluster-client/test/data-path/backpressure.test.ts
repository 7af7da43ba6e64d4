import { once } from 'node:events';

import { admissionTimeout } from '@azimuth/common';
import type { ByteSource } from '@azimuth/common';

import type { WriteOptions } from '../../src/data-path/data-path';
import { encryptedDataPath } from '../../src/data-path/encrypted-data-path';
import { BLOCK_BYTES, bodyOf, makeBody, makeFixture, md5, sourceOf } from './data-path-fixture';
import type { Fixture } from './data-path-fixture';

const STRIPE = 4 * BLOCK_BYTES;
const BODY = makeBody(3 * STRIPE + 1_000);
const WHOLE = { from: 0, to: BODY.length };

let fixture: Fixture;
let leaving: AbortController;
let stalled: Promise<unknown>[];
let stall: Promise<void>;

beforeEach(() => {
  // This arena leaves memory for 24 upload stripes.
  fixture = makeFixture({ arenaBytes: 64 * STRIPE });
  leaving = new AbortController();
  stall = once(leaving.signal, 'abort').then(() => undefined);
  stalled = [];
});

afterEach(async () => {
  leaving.abort();
  await fixture.settle(Promise.all(stalled).then(() => fixture.clock.sleep(100)));
  expect(fixture.dataPath.memoryBytes()).toEqual({ writing: 0, reading: 0 });
});

const times = <T>(count: number, run: () => T): T[] => Array.from({ length: count }, run);

function upload(source: ByteSource, more: Partial<WriteOptions> = {}) {
  const admission = admissionTimeout('bodyMemoryBytes', fixture.clock);
  const options = { sizeBytes: BODY.length, indexSlot: 0, sender: 'tenant', admission };
  return fixture.dataPath.write(source, { ...options, digests: ['MD5'], ...more });
}

async function stallClients(run: (signal: AbortSignal) => Promise<unknown>): Promise<void> {
  stalled.push(Promise.allSettled(times(60, () => run(leaving.signal))));
  await fixture.settle(fixture.clock.sleep(1_000));
}

const stallUploads = () => stallClients((signal) => upload({ readInto: () => stall }, { signal }));

/** Exhausts the read-ahead memory with clients that read nothing. */
async function stallDownloads(): Promise<void> {
  const body = bodyOf(await fixture.write(BODY));
  await stallClients((signal) => fixture.dataPath.read(body, WHOLE, () => stall, signal));
}

describe('uploads', () => {
  it('wait for as long as their queue advances', async () => {
    const slow: ByteSource = {
      readInto: (sink) => fixture.clock.sleep(30_000).then(() => sink(BODY)),
    };
    await fixture.settle(Promise.all(times(60, () => upload(slow))));
    expect(fixture.clock.monotonicMs()).toBeGreaterThanOrEqual(90_000);
  });

  it('are rejected before their first byte when their queue stays full', async () => {
    await stallUploads();
    const readInto = jest.fn();
    await expect(fixture.settle(upload({ readInto }))).rejects.toMatchObject({
      code: 'OVERLOADED',
      detail: { limit: 'bodyMemoryBytes' },
    });
    expect(readInto).not.toHaveBeenCalled();
  });

  it('B1: need no further upload memory once they are admitted', async () => {
    const admitted = upload({
      async readInto(sink) {
        await sink(BODY.subarray(0, STRIPE));
        await fixture.clock.sleep(2_000);
        await sink(BODY.subarray(STRIPE));
      },
    });
    await stallUploads();
    const body = bodyOf(await fixture.settle(admitted));
    expect(fixture.clock.monotonicMs()).toBeLessThan(3_000);
    expect(md5(await fixture.read(body, 0, BODY.length))).toBe(md5(BODY));
  });

  it('of one tenant leave memory for another, whichever queues they fill', async () => {
    for (const sizeBytes of [100_000, BODY.length]) {
      for (const from of [{}, { sender: 'anonymous/tenant', isAnonymous: true }])
        await stallClients((signal) =>
          upload({ readInto: () => stall }, { ...from, sizeBytes, signal }),
        );
    }
    await fixture.settle(upload(sourceOf(BODY, 50_000), { sender: 'other' }));
    expect(fixture.clock.monotonicMs()).toBeLessThan(5_000);
  });

  it.each([
    ['another account', 'other', BODY],
    ['a small body of their own account', 'tenant', BODY.subarray(0, 50_000)],
  ])('that stall do not hold up %s', async (_who, sender, bytes) => {
    await stallUploads();
    await fixture.settle(upload(sourceOf(bytes, 50_000), { sender, sizeBytes: bytes.length }));
    expect(fixture.clock.monotonicMs()).toBeLessThan(2_000);
  });
});

describe('downloads without read-ahead memory', () => {
  beforeEach(stallDownloads);

  it.each([
    [0, BODY.length],
    [1, STRIPE + 70_001],
    [STRIPE - 1, BODY.length - 1],
  ])('B2: return bytes %i to %i at once', async (from, to) => {
    const bytes = await fixture.read(bodyOf(await fixture.write(BODY)), from, to);
    expect(md5(bytes)).toBe(md5(BODY.subarray(from, to)));
    expect(fixture.clock.monotonicMs()).toBeLessThan(2_000);
  });

  it('fetch nothing beyond the chunk that their sink waits to complete', async () => {
    const body = bodyOf(await fixture.write(BODY));
    const { reads } = fixture.storage;
    reads.length = 0;
    const chunked = { ...WHOLE, chunkBytes: 1_000 };
    stalled.push(
      Promise.allSettled([fixture.dataPath.read(body, chunked, () => stall, leaving.signal)]),
    );
    await fixture.settle(fixture.clock.sleep(1_000));
    expect(reads.map(({ lengthBytes }) => lengthBytes)).toEqual([65_536]);
  });

  it('hold one decrypted chunk, and let no socket join its pieces', async () => {
    const keys = { key: Buffer.alloc(32), innerKey: null, name: 'object' };
    const path = encryptedDataPath(fixture.dataPath, keys);
    const options = { sizeBytes: BODY.length, indexSlot: 0, digests: [] };
    const { data } = await fixture.settle(path.write(sourceOf(BODY, 50_000), options));
    const pieces: Buffer[] = [];
    const read = path.read(
      { ...data, parts: null },
      { from: 0, to: 2 * STRIPE },
      (piece, hasMore) => {
        expect([piece.length <= 65_536, hasMore]).toEqual([true, false]);
        return void pieces.push(Buffer.from(piece));
      },
    );
    await fixture.settle(read);
    expect(md5(Buffer.concat(pieces))).toBe(md5(BODY.subarray(0, 2 * STRIPE)));
  });
});

it('B3: copies do not deadlock when all their reads need other shards half way', async () => {
  const body = bodyOf(await fixture.write(BODY));
  for (const disk of ['a0', 'b0']) fixture.storage.faults.set(disk, { kind: 'corrupt' });
  const source: ByteSource = {
    readInto: (sink) => fixture.dataPath.read(body, WHOLE, sink, undefined, 'tenant'),
  };
  const copies = await fixture.settle(Promise.all(times(60, () => upload(source))));
  for (const { digests } of copies) expect(digests.get('MD5')?.toString('hex')).toBe(md5(BODY));
});
