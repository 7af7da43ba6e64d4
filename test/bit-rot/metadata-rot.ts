import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';

import { GroupStateMachine, IndexCommandSet } from '@azimuth/catalog';
import { seededRandom, silentLogger, systemClock, systemFiles } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { LogDisk } from '@azimuth/raft';
import { systemHost } from '@azimuth/runtime';
import { makeMetadataStatus, makeReplicaStatus } from '@azimuth/testkit';

import { DiskKeyValueStore } from '../../packages/catalog/src/engine/disk-key-value-store';
import { SeparatedStore } from '../../packages/catalog/src/engine/separated-store';
import {
  BUCKET_ID,
  commandOf,
  draftOf,
  inlineData,
} from '../../packages/catalog/test/index-fixture';
import { GroupEndpoint } from '../../packages/metadata-raft/src/group-endpoint';
import { FindingsLog } from '../../packages/metadata-raft/src/integrity/findings-log';
import {
  IntegrityGuard,
  integrityOf,
  membershipOf,
} from '../../packages/metadata-raft/src/integrity/integrity-guard';
import { DEFAULT_RAFT_CONFIG } from '../../packages/raft/src/core/config';
import { MetadataDriver } from '../../packages/raft/src/driver/metadata-driver';
import { MemoryTransportHub } from '../../packages/raft/test/driver/memory-transport';
import { filesBelow, flipByteOf, isStillFlipped } from './flipped-byte';
import type { FlipOutcome } from './flipped-byte';

const VOTERS = ['n1', 'n2', 'n3'];
const GROUP = 'index-0';
const VICTIM = 'n3';
const KEYS = 60;
const WAIT_MS_MAX = 20_000;
const SCRUB_PERIOD_MS = 3_600_000;
const noPace = (): Promise<void> => Promise.resolve();

export const METADATA_FILE_KINDS = {
  log: /^log\/wal-/,
  'terms and votes': /^log\/raft-state$/,
  'snapshot (manifest)': /^snapshots\/.*\/manifest-/,
  'snapshot (files)': /^snapshots\/.*\/[0-9a-f]+$/,
  'state (LevelDB)': /^state\/.*\/store\/(?!LOCK|LOG)/,
  'state (values)': /^values\/.*\/values-/,
} as const;
export type MetadataFileKind = keyof typeof METADATA_FILE_KINDS;

type Machine = GroupStateMachine<IndexCommandSet>;

interface Node {
  readonly id: string;
  readonly driver: MetadataDriver;
  readonly machine: Machine;
  readonly endpoint: GroupEndpoint<IndexCommandSet>;
  readonly guard: IntegrityGuard;
  readonly fatal: unknown[];
}

/** Three replicas of an index group in one process. The test corrupts the files of one replica. */
export class MetadataRot {
  readonly #directory: string;
  readonly #random: Random;
  readonly #hub = new MemoryTransportHub();
  readonly #nodes = new Map<string, Node>();
  #findings = new FindingsLog(systemClock);
  #wasCleanShutdown = true;
  #writes = 0;

  constructor(directory: string, random: Random) {
    this.#directory = directory;
    this.#random = random;
  }

  async prepare(): Promise<void> {
    for (const id of VOTERS) await this.#start(id);
    for (let round = 0; round < 4; round += 1) await this.#write(KEYS);
    await this.#agree();
  }

  /** Stops the node, flips one bit in a random file of `kind`, and starts the node again. */
  async flip(kind: MetadataFileKind): Promise<FlipOutcome> {
    await this.#write(5);
    await this.#agree();
    await this.#stop(VICTIM);
    const root = join(this.#directory, VICTIM);
    const files = filesBelow(root).filter((path) => METADATA_FILE_KINDS[kind].test(path));
    if (files.length === 0) throw new Error(`no file of kind ${kind}`);
    const path = join(root, files[this.#random.below(files.length)] ?? '');
    const flipped = flipByteOf(path, this.#random);
    // A node rebuilds a replica once in ten minutes. Real flips are further apart.
    this.#findings = new FindingsLog(systemClock);
    // Simulate startup after a clean stop or after a kill, at random.
    this.#wasCleanShutdown = this.#random.below(2) > 0;
    await this.#start(VICTIM);
    this.#wasCleanShutdown = true;
    // The first round finds the corruption. The next rounds check that nothing is left.
    for (let round = 0; round < 3; round += 1) {
      await this.#check();
      await this.#agree();
    }
    const isEqual = await this.#areEqual();
    if (!isEqual) return 'WRONG';
    const isFound = this.#findingCount() > 0;
    if (isFound || !isStillFlipped(flipped)) return 'repaired';
    return 'harmless';
  }

  /**
   * Starts the replicas after a crash, and discards the state of the corrupt one, as a node does in
   * a crash loop. Returns true when all replicas end up equal.
   */
  async rebuildState(): Promise<boolean> {
    rmSync(join(this.#directory, VICTIM, 'state'), { recursive: true });
    this.#wasCleanShutdown = false;
    for (const id of VOTERS) await this.#start(id, id === VICTIM);
    await this.#write(1);
    await this.#check();
    await this.#agree();
    return this.#areEqual();
  }

  async close(): Promise<void> {
    for (const id of [...this.#nodes.keys()]) await this.#stop(id);
  }

  async #start(id: string, isStateSuspected = false): Promise<void> {
    const root = join(this.#directory, id);
    mkdirSync(root, { recursive: true });
    const level = await DiskKeyValueStore.open(
      systemHost,
      join(root, 'state', GROUP),
      () => undefined,
      {
        minBytes: 65_536,
      },
    );
    const values = await LogDisk.create(systemFiles, join(root, 'values', GROUP));
    const machine = await GroupStateMachine.open(
      await SeparatedStore.open({ base: level, disk: values }),
      (records, counters) => new IndexCommandSet(records, counters),
      SCRUB_PERIOD_MS,
    );
    const fatal: unknown[] = [];
    const random = seededRandom(id.charCodeAt(1) + this.#writes);
    const driver = new MetadataDriver({
      nodeId: id,
      voters: VOTERS,
      disk: await LogDisk.create(systemFiles, join(root, 'log')),
      openSnapshotDisk: (name) => LogDisk.create(systemFiles, join(root, 'snapshots', name)),
      whenEmpty: 'bootstrap',
      wasCleanShutdown: this.#wasCleanShutdown,
      isStateSuspected,
      transport: this.#hub.transport(id),
      clock: systemClock,
      random,
      logger: silentLogger,
      onFatal: (error) => fatal.push(error),
      onFinding: (finding) => {
        if (id === VICTIM) this.#findings.add(finding);
      },
      tickMs: 10,
      raft: { ...DEFAULT_RAFT_CONFIG, electionTimeoutTicksMin: 20, electionTimeoutTicksMax: 40 },
      compactionBytesMin: 32 * 1024,
      trailingEntries: 8,
    });
    const group = driver.addGroup(GROUP, machine);
    const endpoint = new GroupEndpoint({
      name: GROUP,
      group,
      machine,
      clock: systemClock,
      random,
    });
    await driver.start();
    const guard = new IntegrityGuard({
      nodeId: id,
      endpoints: () => [endpoint],
      driver,
      periodMs: SCRUB_PERIOD_MS,
      findings: this.#findings,
      fetchPeerStatuses: () => Promise.resolve(this.#statuses(id)),
      onCorrupt: (_group, error) => {
        machine.markCorrupt();
        fatal.push(error);
      },
      clock: systemClock,
      logger: silentLogger,
    });
    this.#nodes.set(id, { id, driver, machine, endpoint, guard, fatal });
  }

  async #stop(id: string): Promise<void> {
    const node = this.#nodes.get(id);
    this.#nodes.delete(id);
    await node?.driver.close();
    await node?.machine.close();
  }

  /** Does the work of one guard period, and restarts the node if it has failed, as `main` does. */
  async #check(): Promise<void> {
    await this.#agree();
    for (const { machine } of this.#nodes.values()) {
      machine.stateScan.begin();
      await machine.stateScan.read(noPace).catch((error: unknown) => {
        this.#victim.machine.markCorrupt();
        this.#victim.fatal.push(error);
      });
    }
    if (this.#victim.fatal.length === 0) await this.#victim.guard.scrub();
    if (this.#victim.fatal.length === 0) await this.#victim.guard.compare();
    await this.#restartFailed();
  }

  async #restartFailed(): Promise<void> {
    if (this.#victim.fatal.length === 0) return;
    await this.#stop(VICTIM);
    await this.#start(VICTIM);
  }

  /**
   * Resolves when all three replicas have applied the same commands. Restarts the corrupt node if
   * necessary, as `main` does.
   */
  async #agree(): Promise<void> {
    await this.#until(async () => {
      // Corruption can hide a record that an entry needs. The replica halts until a comparison.
      if (this.#victim.endpoint.group.failedEntry() !== null) await this.#victim.guard.compare();
      await this.#restartFailed();
      const nodes = [...this.#nodes.values()];
      const leader = nodes.find(({ endpoint }) => endpoint.isLeader);
      if (leader === undefined) return false;
      return nodes.every(
        ({ machine, endpoint }) =>
          machine.lastApplied() === leader.machine.lastApplied() &&
          machine.lastApplied() >= leader.endpoint.group.status().commitIndex &&
          !endpoint.group.status().isDamaged,
      );
    });
  }

  async #areEqual(): Promise<boolean> {
    const marks: (string | undefined)[] = [];
    for (const { machine } of this.#nodes.values()) {
      machine.stateScan.begin();
      const mark = await machine.stateScan.read(noPace);
      marks.push(`${mark?.index} ${mark?.hash} ${await machine.stateHash()}`);
    }
    return new Set(marks).size === 1;
  }

  async #write(count: number): Promise<void> {
    for (let at = 0; at < count; at += 1) {
      this.#writes += 1;
      const text = String(this.#writes).repeat(20 + 150 * (this.#writes % 3));
      const key = `key-${this.#writes % KEYS}`;
      const draft = draftOf(key, text.length, 'e');
      const data = inlineData(text);
      const args = { bucketId: BUCKET_ID, key, versioning: 'unversioned', data, draft };
      await this.#until(async () => {
        const leader = [...this.#nodes.values()].find(({ endpoint }) => endpoint.isLeader);
        if (leader === undefined) return false;
        const command = commandOf('CommitVersion', { ...args, precondition: null }, Date.now());
        return leader.endpoint.submit(command).then(
          () => true,
          () => false,
        );
      });
    }
  }

  #statuses(self: string) {
    return [...this.#nodes.values()]
      .filter(({ id }) => id !== self)
      .map(({ id, endpoint }) => {
        const { role, term, leader, commitIndex, lastApplied } = endpoint.group.status();
        const integrity = integrityOf(endpoint);
        const membership = membershipOf(endpoint.group.membership());
        const group = { group: GROUP, role, term, leader, commitIndex, lastApplied };
        const groups = [makeReplicaStatus({ ...group, integrity, membership })];
        return makeMetadataStatus({ nodeId: id, zone: id, groups });
      });
  }

  get #victim(): Node {
    const node = this.#nodes.get(VICTIM);
    if (node === undefined) throw new Error('the node does not run');
    return node;
  }

  #findingCount(): number {
    const problems = ['log', 'votes', 'snapshot', 'state', 'replica'] as const;
    return problems.reduce((sum, problem) => sum + this.#findings.count(problem), 0);
  }

  async #until(isDone: () => Promise<boolean>): Promise<void> {
    const endMs = performance.now() + WAIT_MS_MAX;
    while (!(await isDone())) {
      if (performance.now() > endMs) throw new Error(`the replicas do not agree: ${this.#state()}`);
      await systemClock.sleep(5);
    }
  }

  #state(): string {
    const nodes = [...this.#nodes.values()].map(({ id, endpoint: { group }, fatal }) => ({
      id,
      ...group.status(),
      hasRottenFile: group.hasCorruptFile(),
      failedEntry: group.failedEntry(),
      members: group.membership().members,
      fatal,
    }));
    return inspect(nodes, { depth: 4 });
  }
}
