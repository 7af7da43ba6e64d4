import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { seededRandom, systemFiles } from '@azimuth/common';
import { LogMachine, VirtualClock } from '@azimuth/testkit';

import { LogDisk } from '../../src/disk/log-disk';
import { Wal } from '../../src/log/wal';
import { contents, entry, logStorageSuite, MEMBERS, write } from './log-storage-suite';
import { RamDisk } from './ram-disk';

const open = async (disk: LogDisk): Promise<Wal> =>
  (await Wal.open({ disk, whenEmpty: 'bootstrap', segmentBytesMax: 600, cacheBytesMax: 300 })).wal;

logStorageSuite('WAL', () => {
  const disk = new RamDisk();
  return {
    open: () => open(disk),
    reopen: async (old) => {
      await old.close();
      return open(disk);
    },
  };
});

/** Three batches of entries of two groups, the last of them acknowledged like the others. */
async function writeBatches(disk: LogDisk): Promise<Wal> {
  const { wal } = await Wal.open({ disk, whenEmpty: 'bootstrap' });
  const hardState = { currentTerm: 1, votedFor: 'n1', repairIndex: 0, isRejoining: false };
  await wal.write([write([entry(1, 1), entry(2, 1)], { hardState })]);
  await wal.write([write([entry(3, 1)]), write([entry(1, 1)], { group: 'index-0', hardState })]);
  await wal.write([write([entry(4, 1)])]);
  return wal;
}

it('caches an entry without the larger buffer that it arrived in', async () => {
  const wal = await open(new RamDisk());
  const data = Buffer.alloc(65_536, 7).subarray(0, 100);
  await wal.write([write([{ index: 1, term: 1, data }])]);
  const [cached] = wal.group('root').entries(1, 2, Infinity);
  expect([cached?.data, cached?.data.buffer.byteLength]).toEqual([data, 100]);
});

const SEGMENT = 'wal-000001-0000000001';

describe('a WAL without space', () => {
  const vote = { currentTerm: 2, votedFor: 'n2', repairIndex: 0, isRejoining: false };

  it('refuses what does not fit, wherever it ends, and takes it when there is space', async () => {
    const disk = new RamDisk();
    await writeBatches(disk);
    for (let free = 0; free < 300; free += 7) {
      const full = disk.copy();
      const { wal } = await Wal.open({ disk: full, whenEmpty: 'bootstrap' });
      full.capacityBytes = full.usedBytes + free;
      const large = write([{ ...entry(5, 1), data: Buffer.alloc(300) }], { hardState: vote });
      await expect(wal.write([large])).rejects.toMatchObject({ code: 'DISK_FULL' });
      await expect(wal.write([large])).rejects.toMatchObject({ code: 'DISK_FULL' });
      full.capacityBytes = Infinity;
      await wal.write([write([entry(5, 2)], { hardState: vote })]);

      const again = await Wal.open({ disk: full.copy(), whenEmpty: 'bootstrap' });
      expect(again.condition).toBe('intact');
      expect(contents(again.wal)).toEqual(contents(wal));
      expect(again.wal.group('root').hardState()).toEqual(vote);
    }
  });

  it('remembers votes all the same', async () => {
    const disk = new RamDisk();
    const wal = await writeBatches(disk);
    disk.capacityBytes = disk.usedBytes;
    for (let term = 2; term < 6; term += 1) {
      await wal.write([write([], { hardState: { ...vote, currentTerm: term } })]);
    }
    const again = await Wal.open({ disk: disk.copy(), whenEmpty: 'bootstrap' });
    expect(again.wal.group('root').hardState()).toMatchObject({ currentTerm: 5, votedFor: 'n2' });
  });
});

describe('recovery of the WAL', () => {
  it('cuts a torn tail at each byte, and loses no earlier batch (pitfall 8)', async () => {
    const disk = new RamDisk();
    await writeBatches(disk);
    const whole = disk.contents(SEGMENT);
    const lastRecordBytes = 60 + 'root'.length + '4@1'.length;
    for (let cut = 1; cut <= lastRecordBytes; cut += 1) {
      const torn = disk.copy();
      torn.put(SEGMENT, whole.subarray(0, whole.length - cut));
      const { wal, condition } = await Wal.open({ disk: torn, whenEmpty: 'bootstrap' });
      expect(condition).toBe(cut === lastRecordBytes ? 'intact' : 'torn');
      expect(wal.group('root').lastIndex()).toBe(3);
      expect(wal.group('root').hardState().repairIndex).toBe(0);
      const hardState = { currentTerm: 2, votedFor: 'n1', repairIndex: 0, isRejoining: false };
      await wal.write([write([entry(4, 2)], { hardState })]);
      expect(contents(await open(torn))).toEqual(contents(wal));
    }
  });

  it('cuts a tail whose second half arrived without the first (pitfall 8)', async () => {
    const disk = new RamDisk();
    const wal = await writeBatches(disk);
    const before = disk.contents(SEGMENT).length;
    await wal.write([write([entry(5, 1), entry(6, 1), entry(7, 1)])]);
    const bytes = disk.contents(SEGMENT);
    bytes.fill(0, before, before + 40);
    disk.put(SEGMENT, bytes);
    const { wal: recovered, condition } = await Wal.open({ disk, whenEmpty: 'bootstrap' });
    expect(condition).toBe('torn');
    expect(recovered.group('root').lastIndex()).toBe(4);
  });

  it('keeps no entry of a batch with a hole, also of another group (pitfall 8)', async () => {
    const disk = new RamDisk();
    const wal = await writeBatches(disk);
    const [before, sizeBytes] = [contents(wal), disk.contents(SEGMENT).length];
    await wal.write([
      write([entry(5, 1), entry(6, 1)]),
      write([entry(2, 1)], { group: 'index-0' }),
    ]);
    for (let offset = sizeBytes; offset < disk.contents(SEGMENT).length; offset += 1) {
      const torn = disk.copy();
      torn.flipLive(SEGMENT, offset);
      const recovered = await open(torn);
      expect(contents(recovered)).toEqual(before);
      expect(recovered.group('index-0').lastIndex()).toBe(1);
    }
  });

  it('knows corruption of a log that was just rewritten after corruption (pitfall 9)', async () => {
    const disk = new RamDisk();
    await (await writeBatches(disk)).checkpoint();
    disk.flipLive(SEGMENT, disk.contents(SEGMENT).length - 1);
    await open(disk);
    const rewritten = 'wal-000002-0000000001';
    for (let offset = 0; offset < disk.contents(rewritten).length; offset += 1) {
      const corrupt = disk.copy();
      corrupt.flipLive(rewritten, offset);
      const { condition } = await Wal.open({ disk: corrupt, whenEmpty: 'bootstrap' });
      expect({ offset, condition }).toEqual({ offset, condition: 'damaged' });
    }
  });

  it('records the batches that startup has adopted, so that their corruption is known (pitfall 9)', async () => {
    const disk = new RamDisk();
    await (await writeBatches(disk)).abandon();
    await (await open(disk)).close();
    disk.flipLive(SEGMENT, disk.contents(SEGMENT).length - 1);
    expect((await Wal.open({ disk, whenEmpty: 'bootstrap' })).condition).toBe('damaged');
  });

  it('takes a log whose records were all compacted for whole', async () => {
    const disk = new RamDisk();
    const wal = await open(disk);
    await wal.write([write([entry(1, 1)])]);
    disk.flipLive(SEGMENT, disk.contents(SEGMENT).length - 1);
    await wal.verify(() => Promise.resolve());
    await wal.write([write([], { snapshot: { index: 1, term: 1, configuration: MEMBERS } })]);
    await wal.close();
    expect((await Wal.open({ disk, whenEmpty: 'bootstrap' })).condition).toBe('intact');
  });

  it('makes durable what a killed process has left unsynced, before it counts (pitfall 6)', async () => {
    const vote = { currentTerm: 2, votedFor: 'n2', repairIndex: 0, isRejoining: false };
    for (let seed = 0; seed < 40; seed += 1) {
      const clock = new VirtualClock();
      const disk = new LogMachine(clock, seededRandom(seed));
      const start = async (): Promise<Wal> => {
        const opening = open(disk.open());
        await clock.runUntil(clock.monotonicMs() + 100);
        return opening;
      };
      void (await start()).write([write([entry(1, 1)], { hardState: vote })]);
      await clock.runUntil(clock.monotonicMs() + 0.4);
      disk.crash('process');
      await start();
      disk.crash('power');
      const log = (await start()).group('root');
      expect([seed, log.lastIndex(), log.hardState()]).toEqual([seed, 1, vote]);
    }
  });

  it('never drops acknowledged entries silently, whichever byte flips (pitfall 9)', async () => {
    const disk = new RamDisk();
    const wal = await writeBatches(disk);
    await wal.checkpoint();
    const whole = disk.contents(SEGMENT);
    for (let offset = 0; offset < whole.length; offset += 1) {
      const corrupt = disk.copy();
      const bytes = Buffer.from(whole);
      bytes.writeUInt8(bytes.readUInt8(offset) ^ 0x10, offset);
      corrupt.put(SEGMENT, bytes);
      const { wal: recovered, condition } = await Wal.open({
        disk: corrupt,
        whenEmpty: 'bootstrap',
      });
      expect({ offset, condition }).toEqual({ offset, condition: 'damaged' });
      // The repair must reach at least the acknowledged index, whatever is left of the log.
      expect(recovered.group('root').hardState().repairIndex).toBeGreaterThanOrEqual(4);
      expect(recovered.group('index-0').hardState().repairIndex).toBeGreaterThanOrEqual(1);
      // The need for repair is persisted, although the corrupt file is gone.
      const again = await Wal.open({ disk: corrupt, whenEmpty: 'bootstrap' });
      expect(again.condition).toBe('intact');
      expect(contents(again.wal)).toEqual(contents(recovered));
    }
  });

  it('knows a corrupt middle by what follows it, without a checkpoint (pitfall 9)', async () => {
    const disk = new RamDisk();
    await writeBatches(disk);
    const bytes = disk.contents(SEGMENT);
    bytes.writeUInt8(bytes.readUInt8(60) ^ 1, 60);
    disk.put(SEGMENT, bytes);
    const { condition } = await Wal.open({ disk, whenEmpty: 'bootstrap' });
    expect(condition).toBe('damaged');
  });

  it('knows a corrupt header by what follows it, without a checkpoint (pitfall 9)', async () => {
    const disk = new RamDisk();
    const { wal } = await Wal.open({ disk, whenEmpty: 'bootstrap', segmentBytesMax: 1 });
    const hardState = { currentTerm: 1, votedFor: 'n1', repairIndex: 0, isRejoining: false };
    await wal.write([write([entry(1, 1)], { hardState })]);
    await wal.write([write([entry(2, 1)])]);
    const last = 'wal-000001-0000000002';
    const bytes = disk.contents(last);
    bytes.writeUInt8(bytes.readUInt8(3) ^ 1, 3);
    disk.put(last, bytes);
    const { wal: recovered, condition } = await Wal.open({ disk, whenEmpty: 'bootstrap' });
    expect(condition).toBe('damaged');
    expect(recovered.group('root').hardState().repairIndex).toBe(2);
  });

  it('knows a corrupt end of a segment by the next, still empty, segment (pitfall 9)', async () => {
    const disk = new RamDisk();
    await writeBatches(disk);
    const bytes = disk.contents(SEGMENT);
    bytes.writeUInt8(bytes.readUInt8(bytes.length - 1) ^ 1, bytes.length - 1);
    disk.put(SEGMENT, bytes);
    disk.put('wal-000001-0000000002', Buffer.alloc(0));
    const { condition } = await Wal.open({ disk, whenEmpty: 'bootstrap' });
    expect(condition).toBe('damaged');
  });

  it('keeps a vote when either copy or the older version is corrupted', async () => {
    const disk = new RamDisk();
    const wal = await writeBatches(disk);
    const hardState = { currentTerm: 9, votedFor: 'n3', repairIndex: 0, isRejoining: false };
    await wal.write([write([], { hardState })]);
    const whole = disk.contents('raft-state');
    for (let copy = 0; copy < 4; copy += 1) {
      const corrupt = disk.copy();
      const bytes = Buffer.from(whole);
      bytes.writeUInt8(bytes.readUInt8(copy * 65536 + 30) ^ 1, copy * 65536 + 30);
      corrupt.put('raft-state', bytes);
      expect((await open(corrupt)).group('root').hardState()).toEqual(hardState);
    }
    disk.put('raft-state', Buffer.alloc(whole.length));
    await expect(open(disk)).rejects.toMatchObject({ code: 'STATE_CORRUPT' });
  });

  it('does not run with a log whose votes are gone (pitfall 17)', async () => {
    const disk = new RamDisk();
    await writeBatches(disk);
    await disk.remove('raft-state');
    await expect(open(disk)).rejects.toMatchObject({ code: 'STATE_CORRUPT' });
  });

  it.each(['process', 'power'] as const)(
    'opens after a first startup that was cut short anywhere (%s)',
    async (kind) => {
      for (let crashMs = 0; crashMs < 16; crashMs += 0.5) {
        const clock = new VirtualClock();
        const disk = new LogMachine(clock, seededRandom(crashMs * 2));
        void Wal.open({ disk: disk.open(), whenEmpty: 'bootstrap' });
        await clock.runUntil(crashMs);
        disk.crash(kind);
        const opening = Wal.open({ disk: disk.open(), whenEmpty: 'bootstrap' });
        await clock.runUntil(crashMs + 100);
        const { wal, condition } = await opening;
        expect(['created', 'intact']).toContain(condition);
        const written = wal.write([write([entry(1, 1)])]);
        await clock.runUntil(crashMs + 200);
        await written;
      }
    },
  );

  it('abstains after a lost disk until it is repaired (pitfall 17)', async () => {
    const disk = new RamDisk();
    const first = await Wal.open({ disk, whenEmpty: 'rejoin' });
    await first.wal.close();
    const { wal } = await Wal.open({ disk, whenEmpty: 'bootstrap' });
    const rejoining = { currentTerm: 0, votedFor: null, repairIndex: 1, isRejoining: true };
    expect(wal.group('root').hardState()).toEqual(rejoining);
    const hardState = { ...rejoining, currentTerm: 7 };
    await wal.write([{ group: 'root', hardState, snapshot: null, entries: [] }]);
    await wal.close();
    const again = await Wal.open({ disk, whenEmpty: 'bootstrap' });
    expect(again.wal.group('root').hardState()).toEqual(hardState);
  });

  it('accepts nothing after a failed sync (pitfall 10)', async () => {
    const disk = new RamDisk();
    const wal = await writeBatches(disk);
    disk.isSyncFailing = true;
    await expect(wal.write([write([entry(5, 1)])])).rejects.toMatchObject({ code: 'DISK_FENCED' });
    disk.isSyncFailing = false;
    await expect(wal.write([write([entry(5, 1)])])).rejects.toMatchObject({ code: 'DISK_FENCED' });
    expect(wal.group('root').lastIndex()).toBe(4);
  });

  it.each([
    ['a batch', 600, write([entry(2, 1)])],
    ['the header of a segment', 1, write([entry(2, 1)])],
    [
      'a vote',
      600,
      write([], {
        hardState: { currentTerm: 2, votedFor: 'n2', repairIndex: 0, isRejoining: false },
      }),
    ],
  ])(
    'keeps %s that only the page cache has after a failed sync (pitfall 10)',
    async (_, segmentBytesMax, failing) => {
      const clock = new VirtualClock();
      const disk = new LogMachine(clock, seededRandom(1));
      const start = async (): Promise<Wal> => {
        const opening = Wal.open({ disk: disk.open(), whenEmpty: 'bootstrap', segmentBytesMax });
        await clock.runUntil(clock.monotonicMs() + 100);
        expect((await opening).condition).not.toBe('damaged');
        return (await opening).wal;
      };
      const run = (work: Promise<void>) =>
        Promise.all([work, clock.runUntil(clock.monotonicMs() + 100)]);
      const first = await start();
      await run(first.write([write([entry(1, 1)])]));
      disk.isNextSyncFailing = true;
      await run(expect(first.write([failing])).rejects.toMatchObject({ code: 'DISK_FENCED' }));
      disk.crash('process');

      const second = await start();
      await run(second.write([write([entry(second.group('root').lastIndex() + 1, 1)])]));
      const stateOf = (wal: Wal) => [contents(wal), wal.group('root').hardState()];
      const acknowledged = stateOf(second);
      disk.crash('power');
      expect(stateOf(await start())).toEqual(acknowledged);
    },
  );

  it('frees segments once every group has a snapshot, and survives that (pitfall 25)', async () => {
    const disk = new RamDisk();
    const wal = await open(disk);
    const hardState = { currentTerm: 1, votedFor: null, repairIndex: 0, isRejoining: false };
    await wal.write([write([], { hardState }), write([], { group: 'b', hardState })]);
    for (let index = 1; index <= 40; index += 1) {
      await wal.write([write([entry(index, 1)]), write([entry(index, 1)], { group: 'b' })]);
    }
    const before = (await disk.list()).length;
    await wal.write([write([], { snapshot: { index: 38, term: 1, configuration: MEMBERS } })]);
    expect((await disk.list()).length).toBe(before);
    await wal.write([
      write([], { group: 'b', snapshot: { index: 38, term: 1, configuration: MEMBERS } }),
    ]);
    expect((await disk.list()).length).toBeLessThan(5);
    const again = await Wal.open({ disk, whenEmpty: 'bootstrap' });
    expect(again.condition).toBe('intact');
    expect(contents(again.wal)).toEqual(contents(wal));
  });

  it('syncs file and directory when it creates a segment (pitfall 7)', async () => {
    const disk = new RamDisk();
    await open(disk);
    const order = disk.calls;
    expect(order.slice(0, 4)).toEqual([
      `write ${SEGMENT}`,
      `sync ${SEGMENT}`,
      'sync directory',
      'write raft-state.new',
    ]);
    expect(order.slice(-2)).toEqual(['sync raft-state.new', 'sync directory']);
  });

  it('works over real files', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'azimuth-wal-'));
    try {
      const disk = await LogDisk.create(systemFiles, join(directory, 'a', 'b'));
      const wal = await writeBatches(disk);
      const expected = contents(wal);
      await wal.close();
      const again = await open(await LogDisk.create(systemFiles, join(directory, 'a', 'b')));
      expect(contents(again)).toEqual(expected);
      await again.close();
    } finally {
      await rm(directory, { recursive: true, force: true });
    }
  });

  it('refuses to read an entry that was corrupted since', async () => {
    const disk = new RamDisk();
    const wal = await open(disk);
    for (let index = 1; index <= 20; index += 1) await wal.write([write([entry(index, 1)])]);
    disk.flipLive(SEGMENT, 40);
    expect(() => wal.group('root').entries(1, 2, 1)).toThrow(/LOG_CORRUPT/);
  });
});
