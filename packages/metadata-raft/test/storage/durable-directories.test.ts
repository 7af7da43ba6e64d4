import { seededRandom, silentLogger } from '@azimuth/common';
import { LogDisk } from '@azimuth/raft';
import { MachineFiles } from '@azimuth/simulator';
import { TestFiles, TestProcess, VirtualClock } from '@azimuth/testkit';

import { quarantineReplica } from '../../src/node-storage';

describe.each([1, 2, 3, 4, 5])('a power loss (seed %i)', (seed) => {
  const makeMachine = () => {
    const machine = new MachineFiles(seededRandom(seed));
    machine.makeDirectory('/data');
    return { machine, files: new TestFiles(machine, new TestProcess()) };
  };

  it('keeps a directory in use, although its creator was killed before the sync', async () => {
    const { machine, files } = makeMachine();
    files.mkdirSync('/data/snapshots/root', { recursive: true });
    await LogDisk.create(files, '/data/snapshots/root');
    machine.losePower();
    expect(files.existsSync('/data/snapshots/root')).toBe(true);
  });

  it('keeps the copy of a replica that is about to be rebuilt', () => {
    const { machine, files } = makeMachine();
    const names = ['log/raft-state', 'log/wal-1', 'snapshots/root/table'];
    for (const name of names) machine.write(`/data/${name}`, name);
    quarantineReplica({
      files,
      dataDirectory: '/data',
      clock: new VirtualClock(),
      logger: silentLogger,
    });
    machine.losePower();
    expect(machine.paths('/data/set-aside').map((path) => String(machine.read(path)))).toEqual(
      names,
    );
  });
});
