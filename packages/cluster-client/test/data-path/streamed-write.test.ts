import { randomBytes } from 'node:crypto';

import { StoreError } from '@azimuth/common';
import type { ByteSource } from '@azimuth/common';
import type { VersionBody } from '@azimuth/records';

import type { WriteOptions, WrittenBody } from '../../src/data-path/data-path';
import { encryptedDataPath } from '../../src/data-path/encrypted-data-path';
import { rewriteBody } from '../../src/data-path/rewrite-body';
import {
  BLOCK_BYTES,
  bodyOf,
  makeBody,
  makeFixture,
  makeGroup,
  makeMap,
  md5,
  sourceOf,
  withoutZoneC,
} from './data-path-fixture';
import type { Fixture } from './data-path-fixture';
import type { DiskFault } from './memory-storage';

const STRIPE = 4 * BLOCK_BYTES;
const BODY = makeBody(6 * STRIPE + 777);
const DEAD: DiskFault = { kind: 'refuse', code: 'UNAVAILABLE' };
const ALL_DISKS = ['a0', 'b0', 'c0', 'a1', 'b1', 'c1'];

function start(arenaBytes = 16 * 1024 * 1024): Fixture {
  return makeFixture({ arenaBytes, map: makeMap([makeGroup(1, { k: 4, m: 2 }, ALL_DISKS)]) });
}

/** Fails zone c. The leader then opens placement group 21 in the other zones. */
function loseZoneC({ storage, clock, view }: Fixture, fault = DEAD): void {
  storage.faults.set('c0', fault).set('c1', fault);
  clock.schedule(300, () => (view.current = withoutZoneC(view.current)));
}

/** A body that runs each event when so many bytes have been pushed. */
function sourceWith(events: Readonly<Record<number, () => void>>, body = BODY): ByteSource {
  return {
    async readInto(sink) {
      let from = 0;
      for (const [at, event] of Object.entries(events)) {
        await sourceOf(body.subarray(from, Number(at)), 50_000).readInto(sink);
        from = Number(at);
        event();
      }
      await sourceOf(body.subarray(from), 50_000).readInto(sink);
    },
  };
}

function write(fixture: Fixture, source: ByteSource, more: Partial<WriteOptions> = {}) {
  const options = { sizeBytes: BODY.length, indexSlot: 3, digests: ['MD5'] as const, ...more };
  return fixture.settle(fixture.dataPath.write(source, options));
}

/** Expects that the responsive disks hold only these blobs' shards, and no memory is in use. */
async function expectTidy(fixture: Fixture, blobs: VersionBody['blobs'] = []): Promise<void> {
  await fixture.settle(fixture.dataPath.idle());
  const left = [...fixture.storage.shards.keys()].filter(
    (key) => !fixture.storage.faults.has(key.slice(0, 2)),
  );
  expect(left.filter((key) => !blobs.some(({ blobId }) => key.includes(blobId)))).toEqual([]);
  expect(fixture.dataPath.memoryBytes()).toEqual({ writing: 0, reading: 0 });
}

/** Expects the body to survive the loss of one more zone (M1 of `StreamedWrite`). */
async function expectSafe(fixture: Fixture, written: WrittenBody, pgId = 21): Promise<void> {
  expect(written.data).toMatchObject({ blobs: [{ pgId, sizeBytes: BODY.length }], missing: [] });
  expect(written.digests.get('MD5')?.toString('hex')).toBe(md5(BODY));
  await expectTidy(fixture, written.data.blobs);
  fixture.storage.faults.set('a0', DEAD).set('a1', DEAD);
  expect(md5(await fixture.read(bodyOf(written), 0, BODY.length))).toBe(md5(BODY));
  expect(fixture.damaged).toEqual([]);
}

describe('a streamed body that loses a zone', () => {
  const places = [0, 1, STRIPE, 2 * STRIPE + 5, 5 * STRIPE + 5, BODY.length - 1, BODY.length];
  const faults: DiskFault[] = [DEAD, { kind: 'frozen' }, { kind: 'lose-ack' }];
  it.each(faults.flatMap((fault) => places.map((at) => ({ at, fault }))))(
    'M1: moves to another group: $fault.kind after $at bytes',
    async ({ at, fault }) => {
      const fixture = start();
      const source = sourceWith({ [at]: () => loseZoneC(fixture, fault) });
      await expectSafe(fixture, await write(fixture, source));
    },
  );

  it('moves at once, and so survives that the old group then loses another zone', async () => {
    const fixture = start();
    const source = sourceWith({
      [STRIPE]: () => loseZoneC(fixture),
      // A rolling restart: zone c returns, and zone b goes down.
      [4 * STRIPE]: () => {
        fixture.storage.faults.clear();
        fixture.storage.faults.set('b0', DEAD).set('b1', DEAD);
        const group = makeGroup(31, { k: 2, m: 2 }, ['a0', 'c0', 'a1', 'c1'], true);
        const groups = [...fixture.view.current.groups.values(), group];
        fixture.view.current = { ...makeMap(groups), version: 3 };
      },
    });
    await expectSafe(fixture, await write(fixture, source), 31);
  });

  it('M2: repeats the copy when the new group fails during it', async () => {
    const fixture = start();
    const { storage, view } = fixture;
    const open = storage.openShard.bind(storage);
    storage.openShard = (address, attributes) => {
      const writer = open(address, attributes);
      if (attributes.pgId !== 21 || address.diskId !== 'b1') return writer;
      const other = makeGroup(23, { k: 2, m: 2 }, ['b0', 'a0', 'b1', 'a1'], true);
      view.current = { ...view.current, groups: new Map(view.current.groups).set(23, other) };
      writer.abort();
      return writer;
    };
    const source = sourceWith({ [3 * STRIPE]: () => loseZoneC(fixture) });
    await expectSafe(fixture, await write(fixture, source), 23);
  });

  it('M2: repeats the copy when a disk with the old stripes is away for a moment', async () => {
    const fixture = start();
    const { storage, clock } = fixture;
    const read = storage.readShard.bind(storage);
    storage.readShard = (address, ...rest) =>
      address.diskId === 'b0' && clock.monotonicMs() < 1_500
        ? Promise.reject(new StoreError('OVERLOADED'))
        : read(address, ...rest);
    const source = sourceWith({ [3 * STRIPE]: () => loseZoneC(fixture) });
    await expectSafe(fixture, await write(fixture, source));
  });

  it('M3: many bodies move at once in little memory', async () => {
    const fixture = start(4 * 1024 * 1024);
    loseZoneC(fixture, { kind: 'die-after', bytes: 2 * BLOCK_BYTES });
    const options = { sizeBytes: BODY.length, indexSlot: 3, digests: [] };
    const writes = Array.from({ length: 12 }, () =>
      fixture.dataPath.write(sourceWith({}), options),
    );
    const blobs = (await fixture.settle(Promise.all(writes))).flatMap(({ data }) => data.blobs);
    await expectTidy(fixture, blobs);
  });

  it('moves as ciphertext, and when it is compressed', async () => {
    const fixture = start();
    const text = Buffer.from(BODY.toString('hex'));
    const stored = bodyOf(await fixture.write(text));
    const keys = { key: randomBytes(32), innerKey: null, name: 'bucket/key' };
    const target = encryptedDataPath(fixture.dataPath, keys);
    loseZoneC(fixture, { kind: 'die-after', bytes: 2 * BLOCK_BYTES });
    const options = { sizeBytes: text.length, indexSlot: 3, isCompressed: true, target };
    // `rewriteBody` reads the copy back and compares it with the original.
    const copy = await fixture.settle(rewriteBody(fixture.dataPath, stored, options));
    expect(copy).toMatchObject({ blobs: [{ pgId: 21 }], streams: [{ plainBytes: text.length }] });
  });

  it.each<[string, (fixture: Fixture) => void, Partial<WriteOptions>]>([
    ['fewer than k shards are left', ({ storage }) => storage.faults.set('b0', DEAD), {}],
    ['its bucket is strict', () => undefined, { outagePolicy: 'strict' }],
    ['no group takes it', ({ storage }) => storage.faults.set('b0', { kind: 'lose-ack' }), {}],
  ])('is refused, and leaves nothing behind, when %s', async (_, worsen, options) => {
    const fixture = start();
    const source = sourceWith({
      [3 * STRIPE]: () => {
        loseZoneC(fixture);
        worsen(fixture);
      },
    });
    await expect(write(fixture, source, options)).rejects.toMatchObject({
      code: 'QUORUM_NOT_REACHED',
    });
    await expectTidy(fixture);
  });

  it.each([100, 350, 450])('leaves nothing behind when its client goes at %i ms', async (atMs) => {
    const fixture = start();
    const abort = new AbortController();
    const source = sourceWith({ [3 * STRIPE]: () => loseZoneC(fixture) });
    fixture.clock.schedule(200, () =>
      fixture.storage.faults.set('a0', { kind: 'slow', delayMs: 30 }),
    );
    fixture.clock.schedule(atMs, () => abort.abort());
    const writing = write(fixture, source, { signal: abort.signal });
    await expect(writing).rejects.toMatchObject({ code: 'CANCELLED' });
    await expectTidy(fixture);
  });
});
