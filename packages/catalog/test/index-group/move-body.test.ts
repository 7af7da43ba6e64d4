import { sumOf } from '@azimuth/common';
import { inlineDigest } from '@azimuth/records';

import { RamDisk } from '../../../raft/test/log/ram-disk';
import { MemoryKeyValueStore } from '../../src/engine/memory-key-value-store';
import { SeparatedStore } from '../../src/engine/separated-store';
import { blobData, blobOf, BUCKET_ID, draftOf, IndexDriver, inlineData } from '../index-fixture';

const SIZE_BYTES = 1_000;
const OK = { ok: true };

async function open() {
  const disk = new RamDisk();
  const base = new MemoryKeyValueStore();
  const driver = await IndexDriver.open(
    await SeparatedStore.open({ base, disk, fileBytesMax: 4_000 }),
  );
  let blobs = 0;
  const put = (key: string, versioning = 'unversioned') =>
    driver.run('CommitVersion', {
      bucketId: BUCKET_ID,
      key,
      versioning,
      precondition: null,
      draft: draftOf(key, SIZE_BYTES, 'e'),
      data: inlineData('x'.repeat(SIZE_BYTES)),
    });
  const next = (keptBytes = 0, isRewound = false) =>
    driver.query('NextOldBodies', { keptBytes, isRewound });
  type Body = Awaited<ReturnType<typeof next>>['bodies'][number];
  const move = async ({ inline, ...version }: Body, sizeBytes = SIZE_BYTES) => {
    const blob = blobOf(version.key, (blobs += 1), { sizeBytes });
    const args = { ...version, digest: inlineDigest(inline), data: blobData(blob) };
    return { blob, response: await driver.run('MoveBody', args) };
  };
  const get = (key: string) =>
    driver.query('GetVersion', { bucketId: BUCKET_ID, key, versionId: null, withBody: true });
  const fileBytes = async () =>
    sumOf(
      await Promise.all((await disk.list()).map(async (name) => (await disk.open(name)).sizeBytes)),
    );
  return { driver, put, next, move, get, fileBytes };
}

it('moves the oldest bodies until the kept bytes are left, and the value files shrink', async () => {
  const { put, next, move, fileBytes } = await open();
  const keys = Array.from({ length: 40 }, (_, at) => `k\0${99 - at}`);
  for (const key of keys) await put(key);
  const before = await fileBytes();
  const moved: string[] = [];
  for (let page = await next(8_000); !page.isAtEnd; page = await next(8_000)) {
    for (const body of page.bodies) {
      expect((await move(body)).response).toMatchObject(OK);
      moved.push(body.key);
    }
  }
  expect(moved.slice(0, 4)).toEqual(keys.slice(0, 4));
  expect(new Set(moved).size).toBe(moved.length);
  expect(moved.length).toBeGreaterThanOrEqual(28);
  expect(moved.length).toBeLessThanOrEqual(32);
  expect(await fileBytes()).toBeLessThan(0.4 * before);
});

it('has nothing to move below the kept bytes, and offers a body again only when asked', async () => {
  const { put, next } = await open();
  await put('a');
  expect(await next(1)).toEqual({ bodies: [], isAtEnd: true });
  expect((await next()).bodies).toMatchObject([{ key: 'a' }]);
  expect(await next()).toEqual({ bodies: [], isAtEnd: true });
  expect((await next(0, true)).bodies).toMatchObject([{ key: 'a' }]);
});

it('changes no head and makes no event, and the blob goes with its version', async () => {
  const { driver, put, next, move, get } = await open();
  await put('a', 'enabled');
  const consumer = { bucketId: BUCKET_ID, consumer: 'c' };
  await driver.run('SetEventConsumer', { ...consumer, isActive: true });
  const { head } = (await get('a'))!;
  const { blob } = await move((await next()).bodies[0]!);
  expect(await get('a')).toMatchObject({ body: { inline: null, blobs: [blob] } });
  expect((await get('a'))?.head).toEqual(head);
  const events = await driver.run('AdvanceEventConsumer', { ...consumer, position: 0 });
  expect(events).toMatchObject({ result: { next: 0 } });
  const version = { bucketId: BUCKET_ID, key: 'a', versionId: head.versionId };
  await driver.run('DeleteVersion', {
    ...version,
    versioning: 'enabled',
    owner: 'me',
    precondition: null,
  });
  expect(await driver.query('CountOutbox', {})).toMatchObject({ garbageEntries: 1 });
});

it.each([
  ['the key was written again', 'PRECONDITION_FAILED'],
  ['the body has moved already', 'PRECONDITION_FAILED'],
  ['the bytes are others', 'PRECONDITION_FAILED'],
  ['the blob has another size', 'INVALID_ARGUMENT'],
])('refuses a move when %s, and its blob becomes garbage', async (story, code) => {
  const { driver, put, next, move, get } = await open();
  await put('a');
  let body = (await next()).bodies[0]!;
  if (story.includes('again')) await put('a');
  if (story.includes('already')) await move(body);
  if (story.includes('others')) body = { ...body, inline: Buffer.alloc(SIZE_BYTES) };
  const before = await get('a');
  const { response } = await move(body, SIZE_BYTES + Number(story.includes('size')));
  expect(response).toMatchObject({ code });
  expect(await get('a')).toEqual(before);
  expect(await driver.query('CountOutbox', {})).toMatchObject({ garbageEntries: 1 });
});
