import { GroupStateMachine, IndexCommandSet, RootCommandSet } from '@azimuth/catalog';
import { silentLogger, StoreError, systemClock } from '@azimuth/common';
import type { Clock, Random } from '@azimuth/common';
import type { Command } from '@azimuth/records';
import { SimulatedKv } from '@azimuth/simulator';
import type { LogMachine, SimNetwork, VirtualClock } from '@azimuth/testkit';

import { DiskKeyValueStore } from '../../../packages/catalog/src/engine/disk-key-value-store';
import { SeparatedStore } from '../../../packages/catalog/src/engine/separated-store';
import { GroupEndpoint } from '../../../packages/metadata-raft/src/group-endpoint';
import { DEFAULT_RAFT_CONFIG } from '../../../packages/raft/src/core/config';
import type { Message } from '../../../packages/raft/src/core/message';
import { MetadataDriver } from '../../../packages/raft/src/driver/metadata-driver';
import type { RaftGroup } from '../../../packages/raft/src/driver/state-machine';
import type { TransportReceiver } from '../../../packages/raft/src/transport/transport';
import { CheckedMachine } from './checked-machine';
import type { SimCommandSet } from './checked-machine';
import type { SafetyChecker } from './safety-checker';
import { isRangeQuery, responseTo } from './sim-query';
import type { SimQuery } from './sim-query';
import { SimTransport } from './sim-transport';

/** Small limits, so that most values of the workload are stored in many separate files. */
const VALUE_BYTES_MIN = 16;
const VALUE_FILE_BYTES_MAX = 1024;
/** A small write buffer, so that flushes and compactions overlap with snapshots. */
const WRITE_BUFFER = { minBytes: 65_536 };

export interface SimNodeOptions {
  readonly id: string;
  /** The first voters of the cluster. Other nodes join when they are added. */
  readonly voters: readonly string[];
  readonly groups: readonly string[];
  readonly clock: VirtualClock;
  /** The offset of this node's wall clock. */
  readonly skewMs: number;
  readonly random: Random;
  readonly network: SimNetwork;
  readonly disk: LogMachine;
  readonly checker: SafetyChecker;
  readonly compactionBytesMin: number;
  readonly trailingEntries: number;
  readonly segmentBytesMax: number;
  readonly quiesceAfterMs?: number | undefined;
  readonly onFailure: (error: unknown) => void;
  readonly onTrace: (event: string) => void;
  /** Called when this node becomes the leader of `group`. */
  readonly onLeader: (node: SimNode, group: string) => void;
  /** Called when this node votes for another node. */
  readonly onVote: (node: SimNode) => void;
  /** Called when the driver of a new process runs. */
  readonly onStarted?: (process: SimProcess) => void;
  /** For a node whose index groups can move: whether it must start a child that it has missed. */
  readonly wantsChild?: (group: string) => boolean;
  /** Called when a group that splits off opens its state on this node. */
  readonly onChild?: (node: SimNode) => void;
  readonly receiverOf: (id: string) => TransportReceiver | null;
  /**
   * Changes the messages that a node sends. Tests use it to prove that the checkers find errors.
   */
  readonly tamper?: ((message: Message) => Message | null) | undefined;
}

/** The components of a node between one startup and the next crash, which stops its clock. */
export interface SimProcess {
  readonly driver: MetadataDriver;
  readonly clock: Clock;
  readonly root: GroupEndpoint<SimCommandSet>;
  /** The index groups on this node. They change with each split and move. */
  readonly indexes: ReadonlyMap<string, GroupEndpoint<SimCommandSet>>;
  readonly dropReplica: (group: string) => Promise<void>;
}

/** A response, and the range of log indexes at which the state may have been read. */
export interface SimRead {
  readonly fromIndex: number;
  readonly toIndex: number;
  readonly content: unknown;
}

interface GroupOfNode {
  readonly group: RaftGroup;
  readonly machine: CheckedMachine;
  readonly endpoint: GroupEndpoint<SimCommandSet>;
}

/** One process of the simulation. It can crash and restart with the same disk. */
export class SimNode {
  readonly id: string;
  readonly #options: SimNodeOptions;
  readonly #groups = new Map<string, GroupOfNode>();
  #driver: MetadataDriver | null = null;
  #life = 0;
  /** Whether the unsynced state can be trusted. False from a power cut until the next startup. */
  #wasCleanShutdown = true;
  #isStarting = false;
  #isDiskReplaced = false;
  #pausedUntilMs = 0;
  /** The node stopped after its disk failed. Only an operator can restart it. */
  isFenced = false;
  readonly #lastCommit = new Map<string, number>();
  readonly #lastLed = new Map<string, number>();

  constructor(options: SimNodeOptions) {
    this.id = options.id;
    this.#options = options;
  }

  get isUp(): boolean {
    return this.#driver?.isRunning === true;
  }

  get receiver(): TransportReceiver | null {
    const driver = this.#driver;
    if (driver?.isRunning !== true) return null;
    if (this.#pausedUntilMs <= this.#options.clock.monotonicMs()) return driver;
    return {
      receive: (messages) => this.run(() => driver.receive(messages)),
      woken: () => this.run(() => driver.woken()),
      receiveSnapshot: () => Promise.reject(new StoreError('UNAVAILABLE')),
    };
  }

  machine(name: string): CheckedMachine | null {
    return this.#groups.get(name)?.machine ?? null;
  }

  group(name: string): RaftGroup | null {
    return this.#groups.get(name)?.group ?? null;
  }

  isLeaderOf(name: string): boolean {
    return this.isUp && this.group(name)?.status().role === 'leader';
  }

  get leadsAny(): boolean {
    return this.#options.groups.some((name) => this.isLeaderOf(name));
  }

  /** Starts the process. Does nothing when it is running or starting already. */
  start(): void {
    if (this.#driver !== null || this.#isStarting) return;
    this.#life += 1;
    this.#isStarting = true;
    this.isFenced = false;
    const life = this.#life;
    this.#lastCommit.clear();
    this.#lastLed.clear();
    this.#options.onTrace(`${this.id} start`);
    this.#open(life).catch((error: unknown) => {
      if (life === this.#life) this.#stopped(error);
    });
  }

  /** Kills the process. With `power`, data that was not synced may be lost. */
  crash(kind: 'process' | 'power'): void {
    this.#life += 1;
    this.#driver = null;
    this.#isStarting = false;
    this.#pausedUntilMs = 0;
    this.#groups.clear();
    this.#options.disk.crash(kind);
    this.#options.onTrace(`${this.id} ${kind}`);
    if (kind === 'process') return;
    this.#wasCleanShutdown = false;
  }

  /** Replaces the disk of the dead process by an empty one. The next startup uses `rejoin`. */
  replaceDisk(): void {
    this.#options.disk.wipe('/');
    this.#isDiskReplaced = true;
    this.#options.onTrace(`${this.id} disk replaced`);
  }

  /** Pauses the process like SIGSTOP. Its events wait until it continues. */
  pause(forMs: number): void {
    this.#pausedUntilMs = this.#options.clock.monotonicMs() + forMs;
    this.#options.onTrace(`${this.id} paused`);
  }

  /**
   * Runs `action` in this process: now, or when a pause ends. Never runs it if the process dies
   * before.
   */
  run(action: () => void): void {
    this.#clockOf(this.#life).schedule(0, action);
  }

  /** Proposes a command. @throws StoreError as the metadata service does. */
  async submit(group: string, command: Command): Promise<Buffer> {
    return this.#require(group).endpoint.submit(command);
  }

  /** Runs a query as the metadata service does. @throws StoreError */
  async read(group: string, query: SimQuery): Promise<SimRead> {
    const { endpoint, machine } = this.#require(group);
    await endpoint.confirm();
    const toIndex = machine.visibleIndex;
    const fromIndex = isRangeQuery(query) ? machine.lastApplied() : toIndex;
    const content = await responseTo(query, endpoint.commands);
    return { fromIndex, toIndex, content };
  }

  /** Reports the state of every group to the checker. */
  check(): void {
    if (!this.isUp) return;
    for (const [name, { group }] of this.#groups) {
      const { role, term, commitIndex } = group.status();
      if (commitIndex < (this.#lastCommit.get(name) ?? 0)) {
        throw new Error(`the commit index of ${this.id} went back`);
      }
      this.#lastCommit.set(name, commitIndex);
      if (role !== 'leader' || this.#lastLed.get(name) === term) continue;
      this.#lastLed.set(name, term);
      const termOf = (index: number): number | null => coreOf(group).termOf(index);
      let firstIndex = 1;
      if (termOf(1) === null) {
        firstIndex = commitIndex + 1;
        while (firstIndex > 1 && termOf(firstIndex - 1) !== null) firstIndex -= 1;
      }
      this.#options.checker.onNode({
        id: this.id,
        group: name,
        role,
        term,
        commitIndex,
        firstIndex,
        termOf,
      });
    }
  }

  async #open(life: number): Promise<void> {
    const { voters, groups, random, checker, disk, network, clock } = this.#options;
    const nodeClock = this.#clockOf(life);
    const machines = new Map<string, CheckedMachine>();
    const endpoints = new Map<string, GroupEndpoint<SimCommandSet>>();
    const open = async (name: string): Promise<CheckedMachine> => {
      const machine = await this.#openMachine(name, nodeClock);
      machines.set(name, machine);
      return machine;
    };
    const add = (name: string, group: RaftGroup): void => {
      if (life === this.#life)
        endpoints.set(name, this.#addGroup(name, group, machines.get(name)!));
    };
    const { tamper, receiverOf, onTrace, wantsChild } = this.#options;
    for (const name of wantsChild === undefined ? groups : ['root']) await open(name);
    const onChild = (): void => this.#options.onChild?.(this);
    const driver: MetadataDriver = new MetadataDriver({
      nodeId: this.id,
      voters,
      disk: disk.open(),
      openSnapshotDisk: (group) => Promise.resolve(this.#options.disk.open(`/snapshots/${group}`)),
      children: {
        ...(wantsChild && { initial: groups, isWanted: wantsChild }),
        open(name) {
          if (driver.isRunning) onChild();
          return open(name);
        },
        onAdded: add,
      },
      whenEmpty: this.#whenEmpty(),
      wasCleanShutdown: this.#wasCleanShutdown,
      transport: new SimTransport({
        id: this.id,
        clock,
        network,
        tamper,
        receiverOf,
        onTrace,
        isAlive: () => life === this.#life,
        onVote: () => this.#options.onVote(this),
      }),
      clock: nodeClock,
      random,
      logger: silentLogger,
      defer: (callback) => void nodeClock.schedule(0, callback),
      raft: DEFAULT_RAFT_CONFIG,
      tickMs: 95 + random.below(10),
      quiesceAfterMs: this.#options.quiesceAfterMs,
      compactionBytesMin: this.#options.compactionBytesMin,
      keptLogBytes: this.#options.compactionBytesMin,
      trailingEntries: this.#options.trailingEntries,
      wal: { segmentBytesMax: this.#options.segmentBytesMax, cacheBytesMax: 2048 },
      onFatal: (error) => this.#stopped(error),
      onWrite: (batch) => {
        checker.onWrite(batch, (write) => {
          const first = write.entries[0]?.index ?? 0;
          if (write.snapshot !== null && write.snapshot.index === first - 1) {
            return write.snapshot.term;
          }
          return coreOf(this.#require(write.group).group).termOf(first - 1) ?? -1;
        });
      },
    });
    for (const [name, machine] of machines) add(name, driver.addGroup(name, machine));
    this.#driver = driver;
    await driver.start();
    if (life === this.#life) this.#wasCleanShutdown = true;
    this.#isStarting = false;
    if (life === this.#life && wantsChild !== undefined) this.#announce(driver, endpoints);
  }

  #announce(driver: MetadataDriver, indexes: Map<string, GroupEndpoint<SimCommandSet>>): void {
    const life = this.#life;
    const removeFiles = (group: string): void => {
      for (const kept of [this.#groups, this.#lastCommit]) kept.delete(group);
      for (const folder of ['state', 'values', 'snapshots'])
        this.#options.disk.wipe(`/${folder}/${group}`);
    };
    for (const group of this.#options.disk.directory('/state').entries.keys())
      if (driver.isDropped(group)) removeFiles(group);
    const dropReplica = async (group: string): Promise<void> => {
      this.#options.onTrace(`${this.id} drops ${group}`);
      indexes.delete(group);
      await driver.dropGroup(group);
      if (life === this.#life) removeFiles(group);
    };
    const root = indexes.get('root')!;
    indexes.delete('root');
    this.#options.onStarted?.({ driver, clock: this.#clockOf(life), root, indexes, dropReplica });
  }

  async #openMachine(name: string, clock: Clock): Promise<CheckedMachine> {
    const files = this.#options.disk.files();
    const kv = new SimulatedKv().attach({ clock, isAlive: true }, files);
    const store = await SeparatedStore.open({
      base: await DiskKeyValueStore.open(
        { files, kv },
        `/state/${name}`,
        () => undefined,
        WRITE_BUFFER,
      ),
      disk: this.#options.disk.open(`/values/${name}`),
      valueBytesMin: VALUE_BYTES_MIN,
      fileBytesMax: VALUE_FILE_BYTES_MAX,
    });
    const machine = await GroupStateMachine.open(store, (records, counters): SimCommandSet =>
      name === 'root'
        ? new RootCommandSet(records, counters)
        : new IndexCommandSet(records, counters, { group: name }),
    );
    return new CheckedMachine(name, machine, this.#options.checker);
  }

  #whenEmpty(): 'bootstrap' | 'rejoin' | 'join' {
    if (!this.#options.voters.includes(this.id)) return 'join';
    return this.#isDiskReplaced ? 'rejoin' : 'bootstrap';
  }

  #addGroup(name: string, group: RaftGroup, machine: CheckedMachine) {
    const endpoint = new GroupEndpoint({
      name,
      group,
      machine: machine.machine,
      random: this.#options.random,
      clock: this.#clockOf(this.#life),
    });
    this.#groups.set(name, { group, machine, endpoint });
    group.onLeadershipChange(({ role }) => {
      if (role === 'leader') this.#options.onLeader(this, name);
    });
    return endpoint;
  }

  #require(name: string): GroupOfNode {
    const found = this.#groups.get(name);
    if (found === undefined) throw new StoreError('UNAVAILABLE', { group: name });
    return found;
  }

  #stopped(error: unknown): void {
    if (error instanceof StoreError && error.code === 'DISK_FENCED') this.isFenced = true;
    else this.#options.onFailure(error);
  }

  /** A clock that drops the callbacks of a dead process and delays those of a paused one. */
  #clockOf(life: number): Clock {
    const { clock, skewMs } = this.#options;
    const schedule = (delayMs: number, callback: () => void): (() => void) => {
      let cancel = (): void => undefined;
      cancel = clock.schedule(delayMs, () => {
        if (life !== this.#life) return;
        const waitMs = this.#pausedUntilMs - clock.monotonicMs();
        if (waitMs > 0) cancel = schedule(waitMs, callback);
        else callback();
      });
      return () => cancel();
    };
    return {
      ...systemClock,
      wallMs: () => clock.wallMs() + skewMs,
      monotonicMs: () => clock.monotonicMs(),
      schedule,
      defer: (callback) => void schedule(0, callback),
      sleep: (delayMs, signal) => clock.sleep(delayMs, signal),
    };
  }
}

/** The core of a group. The service's interface does not include it. */
function coreOf(group: RaftGroup): { termOf(index: number): number | null } {
  return (group as unknown as { node: { termOf(index: number): number | null } }).node;
}
