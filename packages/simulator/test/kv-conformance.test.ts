/** The simulator's results hold for production only if its engine behaves like LevelDB. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { seededRandom, systemClock, systemFiles } from '@azimuth/common';
import { KvDirectory, restoreCheckpoint, systemKv } from '@azimuth/kv';
import type { KvDatabase, KvRange } from '@azimuth/kv';
import { canMountVolumes, mountSmallVolume } from '@azimuth/testkit';

import { SimulatedKv } from '../src/host/kv/simulated-kv';

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const put = (database: KvDatabase, key: string, value = '1') =>
  database.write([{ key: bytes(key), value: bytes(value) }]);
const keysOf = async (database: Pick<KvDatabase, 'readPage'>, range: KvRange = {}) =>
  (await database.readPage(range, 10_000)).entries.map(([key]) => String(key)).join('');
const codeOf = (error: unknown): string => (error as { code: string }).code;
const flip = (at: number) => (file: Buffer) => file.map((byte, i) => (i === at ? ~byte : byte));

describe.each([
  ['LevelDB', systemKv],
  [
    'the simulated engine',
    new SimulatedKv().attach({ clock: systemClock, isAlive: true }, systemFiles),
  ],
])('%s', (_, kv) => {
  let root: string;
  const opened: KvDatabase[] = [];
  beforeEach(() => {
    root = fs.mkdtempSync(join(tmpdir(), 'azimuth-kv-'));
  });
  afterEach(async () => {
    for (const database of opened.splice(0)) await database.close();
    fs.rmSync(root, { recursive: true });
  });

  async function open({ name = 'db', hasDurableLog = false, minBytes = 2 ** 22 } = {}) {
    const options = { writeBuffer: { minBytes }, cacheBytes: 2 ** 20, hasDurableLog };
    const directory = new KvDirectory({ kv, files: systemFiles }, join(root, name), options);
    const database = await directory.open();
    opened.push(database);
    return { directory, database };
  }

  /** The keys after a restart, or the code of the error. */
  const reopen = (options = {}) =>
    open(options)
      .then(({ database }) => keysOf(database))
      .catch(codeOf);
  const pathsOf = (pattern: RegExp) =>
    fs
      .readdirSync(join(root, 'db'))
      .filter((name) => pattern.test(name))
      .map((name) => join(root, 'db', name));

  /** Rewrites a matching database file with `change`. A null result deletes the file. */
  function corrupt(pattern: RegExp, change: (file: Buffer) => Uint8Array | null): void {
    const path = pathsOf(pattern)[0]!;
    const changed = change(fs.readFileSync(path));
    if (changed === null) fs.rmSync(path);
    else fs.writeFileSync(path, changed);
  }

  it.each([1, 2])(
    'equals a map across snapshots, compactions and restarts (seed %i)',
    async (seed) => {
      const random = seededRandom(seed);
      const model = new Map<string, string>();
      const expected = () => [...model.keys()].sort().map((key) => `${key}=${model.get(key)}`);
      const hex = (entry: Buffer[]) => entry.map((part) => part.toString('hex')).join('=');
      let { database } = await open({ minBytes: 100_000 });
      for (let round = 0; round < 24; round += 1) {
        const [snapshot, before] = [database.snapshot(), expected()];
        const operations = Array.from({ length: 300 }, () => ({
          key: Buffer.from([2 + 50 * random.below(6), random.below(256)]),
          value: random.below(3) === 0 ? null : random.bytes(random.below(500)),
        }));
        await database.write(operations);
        for (const { key, value } of operations) {
          if (value === null) model.delete(key.toString('hex'));
          else model.set(key.toString('hex'), value.toString('hex'));
        }
        if (round % 11 === 10) await database.compact();
        expect((await snapshot.readPage({}, 10_000)).entries.map(hex)).toEqual(before);
        await snapshot.close();
        if (round % 5 === 4) {
          await database.close();
          ({ database } = await open({ minBytes: 100_000 }));
        }
        const keys = operations.map(({ key }) => key);
        const found = (await database.getMany(keys)).map((value) => value?.toString('hex'));
        expect(found).toEqual(keys.map((key) => model.get(key.toString('hex'))));
      }
    },
  );

  it('honours the bounds of a range, and iterates as of its start', async () => {
    const { database } = await open();
    for (const key of 'dbca') await put(database, key);
    expect(await keysOf(database, { gt: bytes('a'), lte: bytes('c') })).toBe('bc');
    expect(await keysOf(database, { gte: bytes('a'), lt: bytes('c') })).toBe('ab');
    const keys = database.keys({ gte: bytes('b') });
    await put(database, 'e');
    for (const page of ['b,c', 'd', '']) expect(String(await keys.next(2))).toBe(page);
  });

  it.each([
    ['its limit', 1, 3, [3, false]],
    ['the end of the range', 1, 4, [3, true]],
    ['its size', 700_000, 4, [2, false]],
  ])('ends a page at %s', async (_, sizeBytes, limit, outcome) => {
    const { database } = await open();
    for (const key of 'abc') await put(database, key, 'v'.repeat(sizeBytes));
    const { entries, isLast } = await database.readPage({}, limit);
    expect([entries.length, isLast]).toEqual(outcome);
  });

  it('shares no buffer with its caller', async () => {
    const { database } = await open();
    const [key, value] = [bytes('a'), bytes('1')];
    const written = database.write([{ key, value }]);
    value.fill(0);
    await written;
    database.getSync(key)?.fill(0);
    expect(String(await database.get(key))).toBe('1');
  });

  it('is locked until it closes, which completes writes and ends reads', async () => {
    const { directory, database } = await open();
    expect(await reopen()).toBe('KV_LOCKED');
    expect(await directory.destroy().catch(codeOf)).toBe('KV_LOCKED');
    const snapshot = database.snapshot();
    await Promise.all([put(database, 'a'), database.close()]);
    expect(await keysOf(snapshot).catch(codeOf)).toBe('KV_FAILED');
    expect(await put(database, 'b').catch(codeOf)).toBe('KV_FAILED');
    expect(await reopen()).toBe('a');
  });

  it('restores a checkpoint whose source has moved on', async () => {
    const { directory, database } = await open();
    await put(database, 'a');
    await directory.sync();
    await put(database, 'b');
    const checkpoint = (await directory.checkpoint()).map((file) => {
      const path = join(root, file.name);
      fs.linkSync(file.path, path);
      return { ...file, path, read: () => fs.createReadStream(path, { end: file.sizeBytes - 1 }) };
    });
    await put(database, 'c');
    await database.compact();
    await directory.verify();
    for (const name of ['left', 'right']) {
      await restoreCheckpoint(systemFiles, join(root, name), checkpoint);
      expect(await reopen({ name })).toBe('ab');
    }
  });

  it.each<[string, RegExp, Parameters<typeof corrupt>[1], string]>([
    ['a torn log', /\.log$/, (file) => file.subarray(0, -3), 'abc'],
    ['a corrupt block of the log', /\.log$/, flip(10), 'ad'],
    ['a lost log', /\.log$/, () => null, 'a'],
    ['a lost table', /\.ldb$/, () => null, 'KV_CORRUPT'],
    ['a truncated table', /\.ldb$/, (file) => file.subarray(0, -3), 'KV_CORRUPT'],
    [
      'a changed key in a table',
      /\.ldb$/,
      (file) => bytes(file.toString('latin1').replace('a', 'A')),
      'Abcd',
    ],
    ['a corrupt manifest', /^MANIFEST/, flip(8), 'KV_CORRUPT'],
    ['an empty manifest', /^MANIFEST/, () => bytes(''), 'KV_CORRUPT'],
    ['an empty CURRENT', /^CURRENT$/, () => bytes(''), 'KV_CORRUPT'],
    ['a lost CURRENT', /^CURRENT$/, () => null, 'bcd'],
  ])('recovers from %s like the other engine', async (_, pattern, change, outcome) => {
    const { directory, database } = await open();
    await put(database, 'a');
    await directory.sync();
    for (const key of 'bcd') await put(database, key, 'v'.repeat(20_000));
    await database.close();
    corrupt(pattern, change);
    expect(await reopen()).toBe(outcome);
  });

  it.each([
    ['is lost', () => null],
    ['names another manifest', () => bytes('MANIFEST-999999\n')],
    ['names no manifest', flip(0)],
  ])('reports a corrupt state when CURRENT of an open database %s', async (_, change) => {
    const { directory } = await open();
    corrupt(/^CURRENT$/, change);
    expect(await directory.checkpoint().catch(codeOf)).toBe('STATE_CORRUPT');
    expect(await directory.verify().catch(codeOf)).toBe('STATE_CORRUPT');
  });

  it.each([true, false])(
    'detects a corrupt durable log (with its checksums: %s)',
    async (hasChecksums) => {
      const { directory, database } = await open({ hasDurableLog: true });
      await put(database, 'a');
      await directory.sync();
      await database.close();
      corrupt(/\.log$/, flip(10));
      if (!hasChecksums) corrupt(/^SYNCED$/, () => null);
      expect(await reopen({ hasDurableLog: true })).toBe('STATE_CORRUPT');
      await directory.destroy();
      expect(await reopen({ hasDurableLog: true })).toBe('');
    },
  );

  // Only root may mount, and not in every container.
  (canMountVolumes() ? it : it.skip)(
    'refuses writes after a flush without space, until it reopens',
    async () => {
      const volume = mountSmallVolume(root, 2 ** 23);
      try {
        const { directory, database } = await open();
        await put(database, 'a');
        volume.fill(0);
        expect(await put(database, 'b', 'v'.repeat(20_000)).catch(codeOf)).toBe('ENOSPC');
        expect(await directory.sync().catch(codeOf)).toBe('ENOSPC');
        volume.clear();
        expect(await put(database, 'c').catch(codeOf)).toBe('ENOSPC');
        await database.close();
        expect(await reopen()).toBe('a');
      } finally {
        for (const database of opened) await database.close();
        volume.unmount();
      }
    },
  );
});
