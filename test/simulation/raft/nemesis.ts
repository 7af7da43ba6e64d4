import type { Random } from '@azimuth/common';
import { PERFECT_NETWORK } from '@azimuth/testkit';
import type { LogMachine, SimNetwork, VirtualClock } from '@azimuth/testkit';

import { decodeRecord } from '../../../packages/raft/src/log/wal-segment';
import type { SimNode } from './sim-node';
import type { Swarm } from './swarm';

export interface NemesisOptions {
  readonly swarm: Swarm;
  readonly clock: VirtualClock;
  readonly random: Random;
  readonly network: SimNetwork;
  readonly nodes: ReadonlyMap<string, SimNode>;
  readonly disks: ReadonlyMap<string, LogMachine>;
  readonly onTrace: (event: string) => void;
}

/**
 * Only this node's disk is corrupted or lost. So a majority always has an intact copy of every
 * acknowledged entry.
 */
const CORRUPTED_NODE = 'n1';

/** Causes the faults of a seed until `heal` is called. */
export class Nemesis {
  readonly #options: NemesisOptions;
  #isActive = false;
  crashes = 0;
  membershipChanges = 0;

  constructor(options: NemesisOptions) {
    this.#options = options;
  }

  start(): void {
    const { swarm } = this.#options;
    this.#isActive = true;
    this.#repeat(swarm.crashesPerSecond, () => this.#crashOne());
    this.#repeat(swarm.partitionsPerSecond, () => this.#partition());
    this.#repeat(swarm.pausesPerSecond, () => this.#pauseOne());
    this.#repeat(swarm.transfersPerSecond, () => this.#transfer());
    this.#repeat(swarm.membershipChangesPerSecond, () => this.#changeMembership());
    if (swarm.syncFailures) this.#repeat(0.1, () => this.#failSync());
  }

  /**
   * Kills `node` directly after it sent a vote. If it forgot the vote, it could vote again (pitfall
   * 5).
   */
  onVote(node: SimNode): void {
    const { clock, random, swarm } = this.#options;
    if (!this.#isActive || random.next() >= swarm.crashesAfterVote) return;
    clock.schedule(random.next(), () => {
      if (this.#isActive && node.isUp) this.#crash(node, 5 + random.next() * 50);
    });
  }

  /** Often kills `node` while it clones a group. */
  onChild(node: SimNode): void {
    const { clock, random } = this.#options;
    if (!this.#isActive || random.below(3) > 0) return;
    clock.schedule(random.next() * 60, () => {
      if (this.#isActive && node.isUp) this.#crash(node, 5 + random.next() * 1_000);
    });
  }

  /** Ends all faults and restarts all stopped nodes. */
  heal(): void {
    const { network, disks, nodes } = this.#options;
    this.#isActive = false;
    network.healAll();
    network.faults = PERFECT_NETWORK;
    for (const disk of disks.values()) disk.isNextSyncFailing = false;
    for (const node of nodes.values()) {
      if (node.isFenced) node.crash('process');
      if (!node.isUp) node.start();
    }
  }

  /**
   * Ends the faults between all other nodes, but never for the `abandoned` ones. Each of these is
   * down, is cut off in one or both directions, or restarts again and again.
   */
  abandon(abandoned: readonly SimNode[]): void {
    const { network, nodes, random, onTrace } = this.#options;
    const ids = [...nodes.keys()];
    network.healAll();
    for (const node of abandoned) {
      const fate =
        (['down', 'both', 'in', 'out', 'restarting'] as const)[random.below(5)] ?? 'down';
      onTrace(`${node.id} is abandoned: ${fate}`);
      if (fate === 'down') node.crash('process');
      else if (fate === 'restarting') this.#restartForEver(node);
      else network.isolate(node.id, ids, fate);
    }
  }

  /** Cuts all connections between the nodes. */
  silence(): void {
    const { network, nodes } = this.#options;
    for (const id of nodes.keys()) network.isolate(id, [...nodes.keys()], 'both');
  }

  #restartForEver(node: SimNode): void {
    const { clock, random } = this.#options;
    clock.schedule(200 + random.next() * 2_000, () => {
      if (node.isUp) node.crash('process');
      else node.start();
      this.#restartForEver(node);
    });
  }

  #repeat(perSecond: number, action: () => void): void {
    if (perSecond === 0) return;
    const { clock, random } = this.#options;
    clock.schedule((2000 / perSecond) * random.next(), () => {
      if (!this.#isActive) return;
      action();
      this.#repeat(perSecond, action);
    });
  }

  /** Chooses a leader half of the time, because faults matter most there. */
  #victim(): SimNode {
    const { nodes, random } = this.#options;
    const all = [...nodes.values()];
    const leaders = all.filter((node) => node.leadsAny);
    const from = leaders.length > 0 && random.below(2) === 0 ? leaders : all;
    return from[random.below(from.length)] as SimNode;
  }

  #crashOne(): void {
    const node = this.#victim();
    if (node.isUp || node.isFenced) this.#crash(node, 100 + this.#options.random.next() * 3_000);
  }

  #crash(node: SimNode, downMs: number): void {
    const { clock, random, swarm, nodes } = this.#options;
    this.crashes += 1;
    const isPower = random.next() < swarm.powerShare;
    node.crash(isPower ? 'power' : 'process');
    if (node.id === CORRUPTED_NODE && nodes.size > 1 && swarm.diskLosses && random.below(3) === 0) {
      node.replaceDisk();
    }
    // Corrupt the disk only after a process crash. A power cut may also forget how far the log was
    // synced.
    if (swarm.flips && node.id === CORRUPTED_NODE && nodes.size > 1 && !isPower) this.#rot();
    clock.schedule(downMs, () => {
      if (this.#isActive) node.start();
    });
  }

  /** Flips a bit before the last batch, in which corruption could look like a torn write. */
  #rot(): void {
    const { disks, random, onTrace } = this.#options;
    const disk = disks.get(CORRUPTED_NODE);
    if (disk === undefined) return;
    const names = disk.paths('/log').filter((path) => path.startsWith('/log/wal-'));
    const name = names[random.below(names.length)];
    if (name === undefined) return;
    const range = name === names.at(-1) ? lastBatchOffset(disk.read(name)) : disk.read(name).length;
    if (range === 0) return;
    disk.file(name).flip(random.below(range), 1 << random.below(8));
    onTrace(`rot ${name}`);
  }

  #failSync(): void {
    const { disks, random } = this.#options;
    const disk = [...disks.values()][random.below(disks.size)];
    if (disk !== undefined) disk.isNextSyncFailing = true;
  }

  #pauseOne(): void {
    const node = this.#victim();
    if (node.isUp) node.pause(200 + this.#options.random.next() * 4_000);
  }

  #transfer(): void {
    const { swarm, nodes, random } = this.#options;
    const group = swarm.groups[random.below(swarm.groups.length)] as string;
    const leader = [...nodes.values()].find((node) => node.isLeaderOf(group));
    const target = [...nodes.keys()][random.below(nodes.size)] as string;
    // The transfer may fail for many reasons. All of them are allowed here.
    leader
      ?.group(group)
      ?.transferLeadership(target)
      .catch(() => undefined);
  }

  /**
   * Adds learners, promotes some of them to voters, and removes other nodes. Each call makes one
   * change, and faults hit most changes. With a faulty disk, every set needs at least three voters.
   * Otherwise a group could lose its data.
   */
  #changeMembership(): void {
    const { swarm, nodes, random, onTrace } = this.#options;
    const group = swarm.groups[random.below(swarm.groups.length)] as string;
    const leader = [...nodes.values()].find((node) => node.isLeaderOf(group));
    const membership = leader?.group(group)?.membership();
    if (leader === undefined || membership === undefined) return;
    const { voters, learners } = membership.configuration;
    const pool = [...voters, ...learners].sort(() => random.below(2) - 0.5);
    const votersMin = swarm.flips || swarm.diskLosses ? 3 : 1;
    const count = votersMin + random.below(Math.max(1, pool.length - votersMin + 1));
    const chosen = random.below(3) === 0 ? voters : pool.slice(0, count);
    const others = [...nodes.keys()].filter((id) => !voters.includes(id) && !chosen.includes(id));
    const target = { voters: chosen, learners: others.filter(() => random.below(3) > 0) };
    onTrace(`${leader.id} changes ${group} to ${JSON.stringify(target)}`);
    // The change may be refused for many reasons. All of them are allowed here.
    leader
      .group(group)
      ?.changeMembership(target, membership.configurationIndex)
      .then(
        () => (this.membershipChanges += 1),
        () => undefined,
      );
  }

  #partition(): void {
    const { nodes, network, random, clock, onTrace } = this.#options;
    const ids = [...nodes.keys()];
    const victim = this.#victim().id;
    switch (random.below(6)) {
      case 0:
      case 1:
      case 2:
        network.isolate(victim, ids, 'both');
        break;
      case 3:
        network.isolate(victim, ids, random.below(2) === 0 ? 'in' : 'out');
        break;
      case 4:
        network.cut(victim, ids[random.below(ids.length)] as string);
        break;
      default:
        for (const a of ids) {
          for (const b of ids) if (random.below(4) === 0) network.cut(a, b);
        }
    }
    onTrace(`partition around ${victim}`);
    clock.schedule(200 + random.next() * 5_000, () => {
      // After the fault phase, `abandon` makes partitions that must stay.
      if (this.#isActive) network.healAll();
    });
  }
}

/** The offset of the last batch in a segment. Returns the whole length when there is no batch. */
function lastBatchOffset(bytes: Buffer): number {
  let batch = 0;
  let start = bytes.length;
  for (let offset = 0; offset < bytes.length;) {
    const record = decodeRecord(bytes, offset);
    if (record === null) {
      offset += 1;
      continue;
    }
    if (record.batch !== batch) start = offset;
    batch = record.batch;
    offset += record.sizeBytes;
  }
  return start;
}
