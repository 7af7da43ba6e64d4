import { seededRandom, writeDurably } from '@azimuth/common';

import { MachineFiles } from '../src/host/files/machine-files';
import { SimulatedFiles } from '../src/host/files/simulated-files';
import { Scheduler } from '../src/host/scheduler';

const GIB = 1024 ** 3;

function makeMachine(seed = 1) {
  const scheduler = new Scheduler();
  const machine = new MachineFiles(seededRandom(seed));
  const volume = machine.mount('/disk', machine.newVolume(100 * GIB));
  const process = scheduler.spawn('test');
  return { scheduler, machine, volume, process, files: new SimulatedFiles(machine, process) };
}

/** The states of the disk that a power loss after `story` leaves, for the seeds 0 to 99. */
async function outcomes(story: (rig: ReturnType<typeof makeMachine>) => unknown) {
  const found = new Set<string>();
  for (let seed = 0; seed < 100; seed += 1) {
    const rig = makeMachine(seed);
    const { scheduler, machine, process } = rig;
    machine.write('/disk/a', 'old');
    const work = story(rig);
    if (work instanceof Promise) await scheduler.run(work);
    process.kill();
    machine.losePower();
    const show = (path: string) => `${path.slice('/disk/'.length)}=${String(machine.read(path))}`;
    found.add(machine.paths('/disk').map(show).join());
  }
  return [...found].sort();
}

describe('a power loss', () => {
  it('keeps any subset of unsynced names', async () => {
    const found = await outcomes(({ files }) => {
      files.linkSync('/disk/a', '/disk/b');
      files.rmSync('/disk/a');
    });
    expect(found).toEqual(['', 'a=old', 'a=old,b=old', 'b=old']);
  });

  it('leaves a moved file under exactly one name', async () => {
    const found = await outcomes(({ files }) => {
      files.mkdirSync('/disk/new');
      files.renameSync('/disk/a', '/disk/new/a');
    });
    expect(found).toEqual(['a=old', 'new/a=old']);
  });

  it('loses, keeps or tears an unsynced write', async () => {
    const [x, zeros] = ['x'.repeat(512), '\0'.repeat(512)];
    const found = await outcomes(({ files }) => files.writeFileSync('/disk/a', x + x));
    const expected = ['old', '', x, x + x, zeros + x, x + zeros].map((text) => `a=${text}`);
    expect(found).toEqual(expect.arrayContaining(expected));
  });

  it('keeps what was synced', async () => {
    expect(await outcomes(({ files }) => writeDurably(files, '/disk/a', 'new'))).toEqual(['a=new']);
  });

  it('may lose changes that were made during a sync', async () => {
    const found = await outcomes(async ({ files }) => {
      const file = await files.open('/disk/a', 'write');
      const syncs = [file.datasync(), files.syncDirectory('/disk')];
      await Promise.all([...syncs, file.truncate(0), files.rename('/disk/a', '/disk/b')]);
    });
    expect(found).toEqual(['a=', 'a=old', 'b=', 'b=old']);
  });

  it('loses the writes of a failed sync, although the retry succeeded', async () => {
    const found = await outcomes(({ files, volume }) => {
      const heal = volume.inject((operation) => (operation === 'sync' ? 'EIO' : null));
      expect(() => files.writeFileSync('/disk/a', 'new', { flush: true })).toThrow('EIO');
      heal();
      files.fsyncSync('/disk/a');
    });
    expect(found).toEqual(['a=old']);
  });
});

describe('a simulated volume', () => {
  it('is full until a reserve is released, and leaves other volumes alone', () => {
    const { files, volume } = makeMachine();
    files.allocateSync('/disk/reserve', 50 * GIB);
    volume.fill(2);
    expect(() => files.writeFileSync('/disk/a', 'four')).toThrow('ENOSPC');
    files.writeFileSync('/other', 'four');
    expect(() => files.renameSync('/other', '/disk/a')).toThrow('EXDEV');
    files.allocateSync('/disk/reserve', 0);
    expect(volume.freeBytes).toBe(50 * GIB);
  });

  it('frees an unlinked file at the exit of its reader, which then changes nothing', async () => {
    const { files, volume, process, scheduler } = makeMachine();
    files.writeFileSync('/disk/a', 'four');
    await scheduler.run(files.open('/disk/a', 'read'));
    files.rmSync('/disk/a');
    expect(volume.usedBytes).toBe(4);
    process.kill();
    expect(() => files.writeFileSync('/disk/a', 'four')).toThrow('ESRCH');
    expect(volume.usedBytes).toBe(0);
  });

  it('completes nothing while it hangs', async () => {
    const { files, volume, scheduler } = makeMachine();
    scheduler.at(5_000, volume.hang());
    await scheduler.run(files.readdir('/disk'));
    expect(scheduler.nowMs).toBeGreaterThan(5_000);
  });

  it('is copied to another machine with its hard links, and without later corruption', () => {
    const [source, target] = [makeMachine(), makeMachine()];
    source.files.writeFileSync('/disk/a', 'four');
    source.files.linkSync('/disk/a', '/disk/b');
    const copy = source.machine.copy('/');
    source.machine.corrupt('/disk', seededRandom(1));
    target.machine.write('/disk/stale/c', 'stale');
    target.machine.restore('/', copy);
    target.machine.losePower();
    expect(String(source.machine.read('/disk/b'))).not.toBe('four');
    expect(String(target.machine.read('/disk/b'))).toBe('four');
    expect(target.volume.usedBytes).toBe(4);
  });
});
