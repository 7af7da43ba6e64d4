import { encodeEntry } from '@azimuth/catalog';
import { seededRandom, silentLogger } from '@azimuth/common';
import type { SpaceLevel } from '@azimuth/records';

import { SeparatedStore } from '../../../catalog/src/engine/separated-store';
import {
  BUCKET_ID,
  commandOf,
  draftOf,
  inlineData,
  openIndex,
  START_MS,
} from '../../../catalog/test/index-fixture';
import { TableStore } from '../../../catalog/test/table-store';
import { MetadataDriver } from '../../../raft/src/driver/metadata-driver';
import { MemoryTransportHub } from '../../../raft/test/driver/memory-transport';
import { clock, eventually, passTime } from '../../../raft/test/driver/passing-time';
import { RamDisk } from '../../../raft/test/log/ram-disk';

const BODY = 'x'.repeat(2_000);
const KEYS = Array.from({ length: 100 }, (_, number) => `key-${number}`);

passTime();

describe('the only voter of a group, on volumes that are low on space', () => {
  const volume: { spaceLevel: SpaceLevel; hasSpaceFor: () => boolean; unneededBytes: number } = {
    unneededBytes: Infinity,
    spaceLevel: 'ample',
    hasSpaceFor: () => true,
  };
  const fatal: unknown[] = [];
  let log: RamDisk;
  let values: RamDisk;
  let snapshots: RamDisk;
  let driver: MetadataDriver;
  let group: ReturnType<MetadataDriver['addGroup']>;

  beforeEach(async () => {
    volume.spaceLevel = 'ample';
    fatal.length = 0;
    log = new RamDisk();
    values = new RamDisk();
    snapshots = new RamDisk();
    driver = new MetadataDriver({
      ...{
        nodeId: 'n1',
        voters: ['n1'],
        disk: log,
        whenEmpty: 'bootstrap',
        wasCleanShutdown: true,
      },
      openSnapshotDisk: () => Promise.resolve(snapshots),
      transport: new MemoryTransportHub().transport('n1'),
      ...{ clock, random: seededRandom(1), logger: silentLogger, tickMs: 5 },
      onFatal: (error) => fatal.push(error),
      ...{ volume, wal: { segmentBytesMax: BODY.length } },
    });
    const base = new TableStore();
    group = driver.addGroup(
      'index-0',
      await openIndex(await SeparatedStore.open({ base, disk: values })),
    );
    await driver.start();
    await eventually(() => group.status().role === 'leader');
  });

  afterEach(async () => {
    await driver.close();
    expect(fatal).toEqual([]);
  });

  const run = (name: string, key: string, more: object): Promise<unknown> => {
    const at = { bucketId: BUCKET_ID, key, versioning: 'unversioned', precondition: null };
    return group.propose(encodeEntry(START_MS, commandOf(name, { ...at, ...more }, START_MS)));
  };
  const put = (key: string): Promise<unknown> =>
    run('CommitVersion', key, { draft: draftOf(key, BODY.length, 'e'), data: inlineData(BODY) });

  it('what the log has no space for waits, and is taken when there is some', async () => {
    await put('before');
    log.capacityBytes = log.usedBytes;
    let isTaken = false;
    const waiting = put('meanwhile').then(() => (isTaken = true));
    await clock.sleep(50);
    expect(isTaken).toBe(false);
    log.capacityBytes = Infinity;
    await waiting;
    await put('after');
  });

  it('a snapshot without space is given up, and the node goes on', async () => {
    await put('before');
    snapshots.capacityBytes = 0;
    await expect(group.pinSnapshot()).rejects.toMatchObject({ code: 'DISK_FULL' });
    await put('after');
    snapshots.capacityBytes = Infinity;
    expect((await group.pinSnapshot()).manifest.index).toBe(group.status().lastApplied);
  });

  it('gives the space of deleted objects back', async () => {
    const usedBytes = (): number => log.usedBytes + values.usedBytes;
    const bytesBefore = usedBytes();
    for (const key of KEYS) await put(key);
    const pin = await group.pinSnapshot();
    pin.release();
    const isKept = (): boolean => snapshots.contents(pin.manifest.files.at(-1)!.id).length > 0;
    expect(isKept()).toBe(true);
    for (const key of KEYS) await run('DeleteVersion', key, { versionId: null, owner: 'o' });
    expect(usedBytes()).toBeGreaterThan(bytesBefore + KEYS.length * BODY.length);
    volume.spaceLevel = 'short';
    await eventually(() => usedBytes() < bytesBefore + 5 * BODY.length && !isKept());
  });
});
