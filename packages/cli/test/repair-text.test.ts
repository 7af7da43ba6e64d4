import type { OutageStatus, RepairOutlook } from '@azimuth/admin';
import type { RepairRecord, RepairReport } from '@azimuth/records';

import { renderRepair } from '../src/output/repair-text';

const NOW_MS = 1_700_000_000_000;
const MIB = 1024 * 1024;
const VERIFICATION = {
  startedMs: NOW_MS - 5_000,
  finishedMs: NOW_MS,
  groupsTotal: 8,
  groupsDone: 8,
  blobs: 120,
  shards: 720,
  shardsMissing: 0,
};
const IDLE: RepairReport = {
  holder: 'curator-a',
  shardsToDo: 0,
  bytesToDo: 0,
  bytesPerSecond: 0,
  blobsAtRisk: [],
  groupsUnverified: 0,
  verification: VERIFICATION,
};

const NOTHING_OUT: RepairOutlook = { outages: [], waitingShare: 0 };

function render(
  report: Partial<RepairReport>,
  more: Partial<RepairRecord> = {},
  outlook: Partial<RepairOutlook> = {},
): string[] {
  const record = { reportedMs: NOW_MS, report: { ...IDLE, ...report }, verificationRequestedMs: 0 };
  return renderRepair({ ...record, ...more }, { ...NOTHING_OUT, ...outlook }, NOW_MS);
}

describe('what status says of repair', () => {
  it('nothing, while nobody has reported', () => {
    expect(renderRepair(null, NOTHING_OUT, NOW_MS)).toEqual([
      'repair: no curator has reported yet',
    ]);
  });

  it('done, with the verification that proves it', () => {
    expect(render({})).toEqual([
      'repair: nothing to do',
      'verification: 0 of 720 shards missing (120 blobs), ended at 2023-11-14T22:13:20.000Z',
    ]);
  });

  it('work, rate, time left, and what is at risk', () => {
    const work = { shardsToDo: 7, bytesToDo: 60 * MIB, bytesPerSecond: 2 * MIB };
    expect(render({ ...work, blobsAtRisk: [1, 3], groupsUnverified: 2 })).toEqual([
      'repair: 7 shards (60.0 MiB) to rebuild, at 2.0 MiB/s, about 30 s left',
      'at risk: 1 blob is unreadable now or after 1 more node fails, 3 blobs are lost if 2 more nodes fail',
      'verification: 2 placement groups to verify; last verification: 0 of 720 shards missing (120 blobs), ' +
        'ended at 2023-11-14T22:13:20.000Z',
    ]);
  });

  it('no wait for disks when too few shards are left', () => {
    const outlook = { waitingShare: 1, blobsBeyondRepair: 4 };
    expect(render({ shardsToDo: 8, bytesToDo: 80 * MIB }, {}, outlook)[0]).toBe(
      'repair: 8 shards (80.0 MiB) to rebuild, but too few shards are left for 4 blobs',
    );
  });

  it('no end of what waits for disks, whatever the speed of the rest', () => {
    const work = { shardsToDo: 8, bytesToDo: 80 * MIB };
    const first = (report: Partial<RepairReport>, waitingShare: number): string | undefined =>
      render({ ...work, ...report }, {}, { waitingShare })[0];
    expect(first({ bytesPerSecond: 2 * MIB }, 0.75)).toBe(
      'repair: 8 shards (80.0 MiB) to rebuild, at 2.0 MiB/s, about 10 s left; 60.0 MiB must wait for disks',
    );
    expect(first({ bytesPerSecond: 0 }, 0.75)).toBe(
      'repair: 8 shards (80.0 MiB) to rebuild; 60.0 MiB must wait for disks',
    );
    expect(first({ bytesPerSecond: 12 }, 1)).toBe(
      'repair: 8 shards (80.0 MiB) to rebuild when their disks are back',
    );
  });

  it.each<[string, Partial<OutageStatus>]>([
    [
      'node a-1 is down: repair waits 15 min for its return, then rebuilds its 4.0 GiB on other ' +
        'disks, about 43 s at 95.4 MiB/s',
      { leftMs: 900_000 },
    ],
    [
      'node a-1 is down: repair rebuilds its 4.0 GiB on other disks, about 43 s at 95.4 MiB/s',
      { leftMs: 0 },
    ],
    [
      'zone a is down: repair waits for its return; its 4.0 GiB move to other zones only after ' +
        '`azimuth zone retire a`',
      { scope: 'zone', name: 'a' },
    ],
    [
      'zone a is in maintenance: repair waits for its return',
      { scope: 'zone', name: 'a', reason: 'maintenance' },
    ],
    [
      'zone a responds, but stays down until 2023-11-14T22:13:51.000Z (31 s): it went down 6 times ' +
        'in a short time',
      { scope: 'zone', name: 'a', reason: 'hold-down', leftMs: 31_000, downs: 6 },
    ],
  ])('%s', (line, more) => {
    const outage = {
      scope: 'node',
      name: 'a-1',
      reason: 'down',
      leftMs: null,
      downs: null,
    } as const;
    const outages = [{ ...outage, bytes: 4 * 1024 * MIB, ...more }];
    expect(render({}, {}, { outages })[1]).toBe(`  ${line}`);
  });

  it('a verification that runs is not one that is over', () => {
    const verification = {
      ...VERIFICATION,
      finishedMs: null,
      groupsDone: 2,
      blobs: 30,
      shardsMissing: 1,
    };
    expect(render({ verification, groupsUnverified: 6 })[1]).toBe(
      'verification: running, 25 %: 2 of 8 groups, 30 blobs, 1 shard missing',
    );
  });

  it('how old a report of unfinished work is', () => {
    const lines = render({ shardsToDo: 1, bytesToDo: 10 }, { reportedMs: NOW_MS - 600_000 });
    expect(lines[0]).toContain('(reported 10 min ago)');
  });
});
