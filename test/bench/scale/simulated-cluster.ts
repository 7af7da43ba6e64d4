import { addTo, getOrAdd, seededRandom, sumOf } from '@azimuth/common';
import { chooseWriteGroup } from '@azimuth/placement';
import type { ClusterMap, DiskId, GroupKind, PlacementGroup } from '@azimuth/placement';
import { checkCommand } from '@azimuth/records';
import { VirtualClock } from '@azimuth/testkit';

import { commandOf } from '../../../packages/catalog/test/index-fixture';
import { RootDriver, SETTINGS } from '../../../packages/catalog/test/root-fixture';
import { reportUsage } from '../../../packages/curator/src/moves/report-usage';
import { planPlacement } from '../../../packages/metadata-raft/src/control/control-plan';
import { PlacementControl } from '../../../packages/metadata-raft/src/control/placement-control';

const DISKS_PER_SERVER = 12;
const DISK_BYTES = 16e12;
const SETTLE_MS = 30_000;
const ROUNDS_MAX = 2_000;
/** The part of all bytes that is in small bodies. */
const SMALL_SHARE = 0.02;

export interface FinishedMove {
  readonly group: PlacementGroup;
  readonly from: DiskId;
  readonly to: DiskId;
  readonly bytes: number;
}

/**
 * The root state machine, the placement control of its leader, the writers' choice of a group and
 * the curator's report of the usage. A disk is only a number of bytes for each group, and a move
 * takes one round. Strays stay until `deleteStrays`, as they do while backups are retained.
 */
export class SimulatedCluster {
  readonly #root: RootDriver;
  readonly #clock = new VirtualClock();
  readonly #random = seededRandom(32);
  readonly #control: PlacementControl;
  /** The bytes of each slot, by group. */
  readonly #slotBytes = new Map<number, number>();
  readonly #strayBytes = new Map<DiskId, number>();
  #last: Promise<unknown> = Promise.resolve();
  /** How often the planner has run. */
  plans = 0;

  private constructor(root: RootDriver) {
    this.#root = root;
    this.#control = new PlacementControl({
      root: {
        commands: root.machine.commands,
        confirm: () => Promise.resolve(),
        nowMs: () => root.nowMs,
      },
      planner: {
        plan: (map, facts) => {
          this.plans += 1;
          return Promise.resolve(planPlacement(map, facts));
        },
      },
      propose: ({ name, args }) => this.run(name, args),
      nodeGraceMs: 15 * 60_000,
      clock: this.#clock,
    });
  }

  /** Bootstraps a cluster of three zones. */
  static async bootstrap(servers: number): Promise<SimulatedCluster> {
    const root = await RootDriver.open();
    await root.run('InitializeCluster', { settings: SETTINGS });
    const cluster = new SimulatedCluster(root);
    await cluster.addServers(servers);
    await cluster.settle();
    return cluster;
  }

  get map(): ClusterMap {
    return this.#root.machine.commands.state.map();
  }

  /** Checks and applies a command of the root group. @throws Error when it is refused */
  async run(name: string, args: unknown): Promise<void> {
    checkCommand('root', commandOf(name, args, this.#root.nowMs));
    const applied = this.#last.then(() => this.#root.run(name, args));
    this.#last = applied;
    const response = await applied;
    if (!response.ok) throw new Error(`${name} was refused: ${JSON.stringify(response)}`);
  }

  async addServers(count: number): Promise<void> {
    for (let added = 0; added < count; added += 1) {
      const number = this.map.nodes.size;
      const zone = SETTINGS.zones[number % SETTINGS.zones.length]!;
      const ports = { bulkPort: 1, rpcPort: 2, adminPort: 3 };
      const node = { nodeId: `s${number}`, zone, host: 'host', incarnation: 'i1', ...ports };
      const disks = Array.from({ length: DISKS_PER_SERVER }, () => ({
        diskId: this.#random.bytes(16).toString('hex'),
        // No two real disks have the same capacity.
        capacityBytes: DISK_BYTES - this.#random.below(1e9),
        state: 'online',
      }));
      await this.run('RegisterNode', { node, disks });
    }
  }

  async setZone(zone: string, state: 'up' | 'down'): Promise<void> {
    for (const { nodeId, incarnation, ...node } of this.map.nodes.values()) {
      if (node.zone === zone) await this.run('SetNodeState', { nodeId, incarnation, state });
    }
  }

  /** Lets time pass, and runs one round of the leader. */
  async round(afterMs = 500): Promise<void> {
    this.#root.nowMs += afterMs;
    await this.#clock.runUntil(this.#clock.monotonicMs() + afterMs);
    await this.#control.run();
  }

  /** Runs rounds and finishes moves until nothing is left to do. Returns the moves of each round. */
  async settle(): Promise<FinishedMove[][]> {
    const rounds: FinishedMove[][] = [];
    this.#control.isDue();
    for (let round = 0; round < ROUNDS_MAX; round += 1) {
      await this.round(SETTLE_MS);
      const moves = await this.#finishMoves();
      if (moves.length > 0) {
        rounds.push(moves);
        await this.#report();
      }
      if (!this.#control.isDue()) return rounds;
    }
    throw new Error('the cluster does not come to rest');
  }

  /** The group that a gateway would choose now. */
  chooseGroup(kind: GroupKind): PlacementGroup {
    return chooseWriteGroup(this.map, { kind, isSuspect: () => false, random: this.#random })!;
  }

  /** Fills a further `share` of the capacity. Each simulated write stands for many objects. */
  async write(share: number, writesPerDisk = 2_000): Promise<void> {
    const disks = this.map.disks.size;
    const storedBytes = (share * DISK_BYTES) / writesPerDisk;
    for (let write = 1; write <= disks * writesPerDisk; write += 1) {
      const group = this.chooseGroup(this.#random.next() < SMALL_SHARE ? 'replica' : 'erasure');
      addTo(this.#slotBytes, group.pgId, Math.round(storedBytes / group.slots.length));
      if (write % ((disks * writesPerDisk) / 10) === 0) await this.#report();
    }
  }

  async deleteStrays(): Promise<void> {
    this.#strayBytes.clear();
    await this.#report();
  }

  /** The bytes of the slots on each disk. */
  diskBytes(): Map<DiskId, number> {
    return new Map([...this.#slotsOfDisks()].map(([id, slots]) => [id, sumOf(slots.values())]));
  }

  #slotsOfDisks(): Map<DiskId, Map<number, number>> {
    const disks = new Map([...this.map.disks.keys()].map((id) => [id, new Map<number, number>()]));
    for (const { pgId, slots } of this.map.groups.values()) {
      const bytes = this.#slotBytes.get(pgId) ?? 0;
      for (const diskId of slots) getOrAdd(disks, diskId, () => new Map()).set(pgId, bytes);
    }
    return disks;
  }

  async #finishMoves(): Promise<FinishedMove[]> {
    const moves: FinishedMove[] = [];
    for (const group of this.map.groups.values()) {
      const { pgId, slots, backfill } = group;
      if (backfill === null) continue;
      const [from, bytes] = [slots[backfill.slot]!, this.#slotBytes.get(pgId) ?? 0];
      moves.push({ group, from, to: backfill.targetDiskId, bytes });
      addTo(this.#strayBytes, from, bytes);
      await this.run('FinishBackfill', { pgId, ...backfill });
    }
    return moves;
  }

  #report(): Promise<void> {
    const disks = this.#slotsOfDisks();
    const usageOf = (_node: unknown, diskId: DiskId) => {
      const slots = disks.get(diskId)!;
      const usedBytes = sumOf(slots.values()) + (this.#strayBytes.get(diskId) ?? 0);
      return Promise.resolve({
        pgIds: [...slots.keys()],
        groupBytes: [...slots.values()],
        usedBytes,
      });
    };
    return reportUsage({
      view: { map: () => this.map },
      metadata: { root: this.run.bind(this) as never },
      control: { usageOf },
      signal: new AbortController().signal,
    });
  }
}
