import { seededRandom, silentLogger } from '@azimuth/common';
import { VirtualClock } from '@azimuth/testkit';

import { DiskSupervisor, REOPEN_PAUSE_MS } from '../src/disk-supervisor';
import type { OpenDisk, Opening } from '../src/disk-supervisor';
import { followIncarnation } from '../src/node-membership';

function keep() {
  const clock = new VirtualClock();
  const disk = { isHung: false, isBroken: false, isSlow: false };
  const openings: Opening[] = [];
  const open = async (opening: Opening): Promise<OpenDisk> => {
    openings.push(opening);
    if (disk.isSlow) await clock.sleep(1_000);
    if (disk.isBroken) throw new Error('EIO');
    const sizes = { capacityBytes: 9, usedBytes: 0, shardCount: 0, corruptShards: 0 };
    return {
      diskId: 'd',
      statistics: () => ({ state: 'online', ...sizes }),
      isHung: () => disk.isHung,
      close: () => Promise.resolve(),
    };
  };
  const parts = { path: '/d', open, clock, random: seededRandom(1), logger: silentLogger };
  const supervisor = new DiskSupervisor(parts);
  let count = 0;
  const reports = () => [supervisor.report()].filter((report) => report !== null);
  const incarnation = followIncarnation('0', reports, () => String((count += 1)));
  const after = async (ms: number) => {
    await clock.runUntil(clock.monotonicMs() + ms);
    return [supervisor.report()?.statistics.state, incarnation()];
  };
  return { keeper: supervisor, disk, openings, after };
}

it('reports a disk as down while it hangs, under the same incarnation', async () => {
  const { disk, after } = keep();
  expect(await after(1)).toEqual(['online', '1']);
  disk.isHung = true;
  expect(await after(1)).toEqual(['down', '1']);
  disk.isHung = false;
  expect(await after(1)).toEqual(['online', '1']);
});

it('rebuilds a corrupt index, tries until the disk opens, and then has a new incarnation', async () => {
  const { keeper: supervisor, disk, openings, after } = keep();
  await after(1);
  Object.assign(disk, { isBroken: true, isSlow: true });
  openings[0]?.onIndexCorrupt();
  expect(await after(2_000)).toEqual(['down', '1']);
  disk.isBroken = false;
  expect(await after(REOPEN_PAUSE_MS)).toEqual(['online', '2']);
  const later = { isFirst: false, isIndexCorrupt: true };
  expect(openings).toMatchObject([{ isFirst: true, isIndexCorrupt: false }, later, later]);
  await supervisor.close();
});

it('opens a disk again with the index that it has, when that has free space again', async () => {
  const { keeper: supervisor, openings, after } = keep();
  await after(1);
  openings[0]?.onSpaceFreed();
  expect(await after(1)).toEqual(['online', '2']);
  expect(openings[1]?.isIndexCorrupt).toBe(false);
  await supervisor.close();
});
