import { seededRandom, silentLogger, systemClock } from '@azimuth/common';
import type { VolumeRoom } from '@azimuth/records';

import { MetadataDriver } from '../../src/driver/metadata-driver';
import { MemoryKeyValueStore } from '../../src/state-machine/engine/memory-key-value-store';
import { SeparatedStore } from '../../src/state-machine/engine/separated-store';
import { encodeEntry } from '../../src/state-machine/entry-codec';
import { MemoryTransportHub } from '../../src/transport/memory-transport';
import { RamDisk } from '../log/ram-disk';
import {
  BUCKET_ID,
  commandOf,
  draftOf,
  inlineData,
  openIndex,
  START_MS,
} from '../state-machine/index-fixture';

const BODY = 'x'.repeat(2_000);
const KEYS = Array.from({ length: 100 }, (_, number) => `key-${number}`);

describe('the only voter of a group, on volumes that are short of room', () => {
  const volume: { room: VolumeRoom; hasRoomFor: () => boolean } = {
    room: 'ample',
    hasRoomFor: () => true,
  };
  const fatal: unknown[] = [];
  let log: RamDisk;
  let values: RamDisk;
  let driver: MetadataDriver;
  let group: ReturnType<MetadataDriver['addGroup']>;

  beforeEach(async () => {
    volume.room = 'ample';
    fatal.length = 0;
    log = new RamDisk();
    values = new RamDisk();
    driver = new MetadataDriver({
      ...{ nodeId: 'n1', voters: ['n1'], disk: log, whenEmpty: 'bootstrap', isStateWhole: true },
      transport: new MemoryTransportHub().transport('n1'),
      ...{ clock: systemClock, random: seededRandom(1), logger: silentLogger, tickMs: 5 },
      onFatal: (error) => fatal.push(error),
      ...{ volume, wal: { segmentBytesMax: BODY.length } },
    });
    const base = new MemoryKeyValueStore();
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

  it('what the log has no room for waits, and is taken when there is some', async () => {
    await put('before');
    log.capacityBytes = log.usedBytes;
    let isTaken = false;
    const waiting = put('meanwhile').then(() => (isTaken = true));
    await systemClock.sleep(50);
    expect(isTaken).toBe(false);
    log.capacityBytes = Infinity;
    await waiting;
    await put('after');
  });

  it('a snapshot without room is given up, and the node goes on', async () => {
    await put('before');
    // Less than a snapshot needs, and enough for the log.
    log.capacityBytes = log.usedBytes + 3 * BODY.length;
    const open = log.open.bind(log);
    let refusals = 0;
    log.open = async (name) => {
      const file = await open(name);
      if (!name.startsWith('snapshot-')) return file;
      refusals += 1;
      return { ...file, write: () => file.write(0, Buffer.alloc(10 * BODY.length)) };
    };
    volume.room = 'short';
    await eventually(() => refusals > 0);
    await put('after');
    expect((await log.list()).filter((name) => name.startsWith('snapshot-'))).toEqual([]);
  });

  it('gives the room of deleted objects back', async () => {
    const usedBytes = (): number => log.usedBytes + values.usedBytes;
    const bytesBefore = usedBytes();
    for (const key of KEYS) await put(key);
    for (const key of KEYS) await run('DeleteVersion', key, { versionId: null, owner: 'o' });
    expect(usedBytes()).toBeGreaterThan(bytesBefore + KEYS.length * BODY.length);
    volume.room = 'short';
    await eventually(() => usedBytes() < bytesBefore + 5 * BODY.length);
  });
});

async function eventually(isDone: () => boolean): Promise<void> {
  for (let attempt = 0; attempt < 2_000 && !isDone(); attempt += 1) await systemClock.sleep(5);
  expect(isDone()).toBe(true);
}
