import { encodeEntry } from '@azimuth/catalog';
import { seededRandom, silentLogger } from '@azimuth/common';
import type { StateMark } from '@azimuth/records';

import { SeparatedStore } from '../../../catalog/src/engine/separated-store';
import {
  BUCKET_ID,
  commandOf,
  draftOf,
  inlineData,
  openIndex,
  START_MS,
} from '../../../catalog/test/index-fixture';
import type { IndexMachine } from '../../../catalog/test/index-fixture';
import { TableStore } from '../../../catalog/test/table-store';
import { MetadataDriver } from '../../../raft/src/driver/metadata-driver';
import type { Finding } from '../../../raft/src/driver/state-machine';
import { MemoryTransportHub } from '../../../raft/test/driver/memory-transport';
import { clock, passTime } from '../../../raft/test/driver/passing-time';
import { RamDisk } from '../../../raft/test/log/ram-disk';

const KIB = 1024;
const COMPACTION_BYTES = 16 * KIB;
const SEGMENT_BYTES = 4 * KIB;
const GROUP = 'index-0';
const BODY = 'x'.repeat(2_000);

/** The only voter of a cluster: what is proposed is applied. */
class Lonely {
  readonly log = new RamDisk();
  readonly values = new RamDisk();
  readonly snapshots = new RamDisk();
  base = new TableStore();
  readonly fatal: unknown[] = [];
  readonly findings: Finding[] = [];
  driver!: MetadataDriver;
  machine!: IndexMachine;

  async start(idleGroups: readonly string[] = []): Promise<void> {
    const store = await SeparatedStore.open({ base: this.base, disk: this.values });
    this.machine = await openIndex(store);
    this.driver = new MetadataDriver({
      nodeId: 'n1',
      voters: ['n1'],
      disk: this.log,
      openSnapshotDisk: (name) => Promise.resolve(name === GROUP ? this.snapshots : new RamDisk()),
      whenEmpty: 'bootstrap',
      wasCleanShutdown: false,
      transport: new MemoryTransportHub().transport('n1'),
      clock,
      random: seededRandom(1),
      logger: silentLogger,
      tickMs: 5,
      onFatal: (error) => this.fatal.push(error),
      onFinding: (finding) => this.findings.push(finding),
      compactionBytesMin: COMPACTION_BYTES,
      trailingEntries: 1_000_000,
      wal: { segmentBytesMax: SEGMENT_BYTES, groupBytesTarget: 2 * COMPACTION_BYTES },
    });
    this.#group = this.driver.addGroup(GROUP, this.machine);
    for (const name of idleGroups) this.driver.addGroup(name, await openIndex(new TableStore()));
    await this.driver.start();
    while (this.#group.status().role !== 'leader') await clock.sleep(1);
  }

  #group!: ReturnType<MetadataDriver['addGroup']>;

  async put(key: string, body = BODY): Promise<void> {
    await this.propose(key, body);
    await this.confirm();
  }

  confirm(): Promise<void> {
    return this.#group.readIndex();
  }

  async propose(key: string, body = BODY): Promise<void> {
    const at = { bucketId: BUCKET_ID, key, versioning: 'unversioned', precondition: null };
    const args = { ...at, draft: draftOf(key, body.length, 'e'), data: inlineData(body) };
    await this.#group.propose(encodeEntry(START_MS, commandOf('CommitVersion', args, START_MS)));
  }

  async names(prefix: string): Promise<string[]> {
    return (await this.log.list()).filter((name) => name.startsWith(prefix)).sort();
  }

  async logBytes(): Promise<number> {
    const names = await this.names('wal-');
    return names.reduce((sum, name) => sum + this.log.contents(name).length, 0);
  }

  scanState(): Promise<StateMark | null> {
    this.machine.stateScan.begin();
    return this.machine.stateScan.read(() => Promise.resolve());
  }

  /** Simulates a power failure, which discards everything that was not synced. */
  async cutPower(): Promise<void> {
    await this.driver.close();
    this.base = new TableStore();
    await this.start();
  }
}

/** Blocks the opening of snapshot files until the returned function is called. */
function stopSnapshots(disk: RamDisk): () => void {
  const open = disk.open.bind(disk);
  let letGo = (): void => undefined;
  const isReleased = new Promise<void>((resolve) => (letGo = resolve));
  disk.open = async (name) => {
    await isReleased;
    return open(name);
  };
  return letGo;
}

passTime();

describe('the log and the snapshots of a group', () => {
  let node: Lonely;

  beforeEach(() => {
    node = new Lonely();
  });

  afterEach(() => node.driver.close());

  it('a write is served from the log alone, and a read waits for its state', async () => {
    await node.start();
    await node.put('first');
    let fail = (_: Error): void => undefined;
    node.base.write = () => new Promise((_, reject) => (fail = reject));
    await node.propose('second');
    const read = node.confirm().then(
      () => 'served',
      () => 'refused',
    );
    await clock.sleep(50);
    fail(new Error('the disk has failed'));
    expect(await read).toBe('refused');
    node.fatal.length = 0;
    await node.cutPower();
    await node.confirm();
    expect(node.machine.commands.state.usage.read(BUCKET_ID).versions).toBe(2);
  });

  it('the log is bounded however many objects there are', async () => {
    await node.start();
    let logBytesMax = 0;
    for (let key = 0; key < 400; key += 1) {
      await node.put(`key-${key}`);
      logBytesMax = Math.max(logBytesMax, await node.logBytes());
    }
    // One snapshot's worth before the last snapshot, one since, and what comes while it is made.
    expect(logBytesMax).toBeLessThan(3 * COMPACTION_BYTES);
    const index = node.machine.lastApplied();
    const before = await node.scanState();
    await node.cutPower();
    await node.put('key-7');
    expect(node.machine.lastApplied()).toBeGreaterThan(index);
    // Every record and every body is read.
    expect((await node.scanState())?.index).toBe(node.machine.lastApplied());
    expect(before?.index).toBe(index);
    expect(node.fatal).toEqual([]);
  });

  it('a node that failed closes its files: another opens them in the same process', async () => {
    await node.start();
    for (let key = 0; key < 20; key += 1) await node.put(`key-${key}`);
    node.log.isSyncFailing = true;
    await expect(node.put('lost')).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
    await node.driver.close();
    await node.machine.close();
    expect(node.fatal).toMatchObject([{ code: 'DISK_FENCED' }]);
    expect([node.log.openFiles, node.values.openFiles]).toEqual([0, 0]);
  });

  it('snapshots that do not keep up stop the writers, not the disk', async () => {
    // Add a second group: one with more than its share of the WAL is not forced to compact.
    await node.start(['index-1']);
    const letGo = stopSnapshots(node.snapshots);
    // A few large entries make up most of the log, so truncating half the entries is not enough.
    const smallOnes = 12;
    let keys = 0;
    const fill = async (): Promise<void> => {
      for (; keys < 1_000; keys += 1) {
        await node.put(`key-${keys}`, keys < smallOnes ? 'x' : BODY.repeat(20));
      }
    };
    await expect(fill()).rejects.toMatchObject({ code: 'OVERLOADED' });
    expect(await node.logBytes()).toBeGreaterThan(6 * COMPACTION_BYTES);
    expect(await node.logBytes()).toBeLessThan(10 * COMPACTION_BYTES);
    letGo();
    let isTaken = false;
    for (let wait = 0; wait < 400 && !isTaken; wait += 1) {
      await clock.sleep(5);
      isTaken = await node.put('after').then(
        () => true,
        () => false,
      );
    }
    expect(isTaken).toBe(true);
    expect(node.fatal).toEqual([]);
  });

  it('a group that is idle does not hold on to the segments of the others', async () => {
    await node.start(['index-1']);
    const [first] = await node.names('wal-');
    for (let key = 0; key < 200; key += 1) await node.put(`key-${key}`);
    for (let wait = 0; wait < 400 && (await node.names('wal-')).includes(first!); wait += 1) {
      await clock.sleep(5);
    }
    expect(await node.names('wal-')).not.toContain(first);
  });
});
