/**
 * Index groups split, and move to the spare nodes of a seed, while clients write and the nemesis
 * causes faults. Client, service,
 * reconciler, driver and state machines are the real ones.
 */
import type { IndexCommandSet, RootCommandSet } from '@azimuth/catalog';
import { seededRandom, silentLogger, StoreError } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { groupsOfSplit, indexGroupNames } from '@azimuth/placement';
import type { ClusterSettings } from '@azimuth/placement';
import { holdsGroup } from '@azimuth/records';
import type { MetadataNodeEntry } from '@azimuth/records';
import type { PeerIdentity } from '@azimuth/rpc';
import { LogMachine, SimNetwork, VirtualClock } from '@azimuth/testkit';

import { APPLY_VERSION } from '../../../packages/catalog/src/group-state-machine';
import { SessionMetadataClient } from '../../../packages/cluster-client/src/metadata/session-metadata-client';
import type { MetadataSession } from '../../../packages/cluster-client/src/metadata/session-table';
import { MembershipReconciler } from '../../../packages/metadata-raft/src/membership/membership-reconciler';
import { SessionService } from '../../../packages/metadata-raft/src/sessions/session-service';
import { serviceOptions } from '../../../packages/metadata-raft/test/session-fixture';
import { Nemesis } from '../raft/nemesis';
import { RaftSimulationError } from '../raft/raft-simulation';
import { SafetyChecker } from '../raft/safety-checker';
import { SimNode } from '../raft/sim-node';
import type { SimProcess } from '../raft/sim-node';
import { swarmOf } from '../raft/swarm';
import { SplitClients } from './split-clients';

const BOOTSTRAP_MS = 1_500;
const FAULT_MS = 10_000;
const RECOVERY_MS_MAX = 60_000;
const STEP_MS = 500;
const GRACE_MS = 1_500;

interface SplitSimulationOptions {
  readonly seed: number;
  readonly onTrace?: (event: string) => void;
}

class SplitSimulation {
  readonly clock = new VirtualClock();
  readonly #random: Random;
  readonly #network: SimNetwork;
  readonly #nodes = new Map<string, SimNode>();
  readonly #services = new Map<string, SessionService>();
  readonly #nemesis: Nemesis;
  readonly #clients: SplitClients;
  readonly #initialSettings: ClusterSettings;
  readonly #wanted: number;
  readonly #founders: readonly MetadataNodeEntry[];
  readonly #metadata: SessionMetadataClient;
  #drops = 0;
  #isFaulty = true;
  #failure: { readonly error: unknown } | null = null;

  constructor({ seed, onTrace: trace }: SplitSimulationOptions) {
    const { clock } = this;
    const random = (this.#random = seededRandom(seed));
    const groups = ['root', 'index-0', 'index-1'].slice(0, 2 + random.below(2));
    const swarm = { ...swarmOf(random), groups };
    this.#initialSettings = settingsOf(groups.length - 1);
    this.#wanted = groups.length + random.below(3);
    this.#network = new SimNetwork(clock, random, { ...swarm, latencyMsMin: 0.2 });
    const onTrace = (event: string): void => trace?.(`${clock.monotonicMs().toFixed(3)} ${event}`);
    const onFailure = (error: unknown): void => void (this.#failure ??= { error });
    const ids = Array.from({ length: swarm.nodeCount + swarm.spareCount }, (_, at) => `n${at + 1}`);
    const voters = ids.slice(0, swarm.nodeCount);
    this.#founders = ids.map((id) => ({
      ...addressOf(id),
      ...INITIAL_MEMBER,
      ...(!voters.includes(id) && HOST),
    }));
    const disks = new Map(ids.map((id) => [id, new LogMachine(clock, random)]));
    const common = { clock, random, network: this.#network, onTrace };
    const checker = new SafetyChecker({ hasModel: false });
    for (const [id, disk] of disks) {
      disk.volume.syncMs.max = swarm.syncMsMax;
      const node = new SimNode({
        ...swarm,
        ...common,
        ...{ id, voters, disk, checker, onFailure, skewMs: 0 },
        onLeader: () => undefined,
        wantsChild: (group) =>
          !indexGroupNames(this.#rootOf(id)?.settings()?.indexGroups ?? 0).includes(group),
        onVote: (voter) => this.#nemesis.onVote(voter),
        onChild: (cloning) => this.#nemesis.onChild(cloning),
        onStarted: (process) => this.#serve(id, process, onFailure),
        receiverOf: (to) => this.#nodes.get(to)?.receiver ?? null,
      });
      this.#nodes.set(id, node);
    }
    // A node that is taken out of `root` behind the reconciler's back could not register again.
    const ofNemesis = { ...swarm, groups: groups.slice(1) };
    this.#nemesis = new Nemesis({ ...common, swarm: ofNemesis, nodes: this.#nodes, disks });
    const metadata = (this.#metadata = this.#connect('client', { clock }));
    const settings = (): ClusterSettings => this.#settings;
    this.#clients = new SplitClients({ ...common, metadata, settings, onFailure });
  }

  async run() {
    for (const node of this.#nodes.values()) node.start();
    this.#clients.start();
    await this.#runUntil(() => this.clock.monotonicMs() >= BOOTSTRAP_MS);
    this.#nemesis.start();
    await this.#runUntil(() => this.clock.monotonicMs() >= FAULT_MS);
    const splitsInFaults = this.#settings.indexGroups - this.#initialSettings.indexGroups;
    this.#isFaulty = false;
    this.#nemesis.heal();
    await this.#runUntil(() => this.#settings.indexGroups >= this.#wanted);
    this.#clients.stop();
    await this.#runUntil(() => this.#clients.isIdle && this.#isSettled());
    this.#clients.checkEnd();
    await this.#runUntil(() => this.#clients.isIdle);
    const { crashes } = this.#nemesis;
    return {
      ...this.#clients.counts,
      groups: this.#wanted,
      splitsInFaults,
      drops: this.#drops,
      crashes,
    };
  }

  #rootOf(nodeId: string): RootCommandSet['state'] | undefined {
    const commands = this.#nodes.get(nodeId)?.machine('root')?.machine.commands;
    return (commands as RootCommandSet | undefined)?.state;
  }

  /** The newest root state that any replica has applied. */
  get #root(): RootCommandSet['state'] | undefined {
    const known = [...this.#nodes.keys()].flatMap((id) => this.#rootOf(id) ?? []);
    return known.sort((a, b) => b.counters.mapVersion - a.counters.mapVersion)[0];
  }

  get #settings(): ClusterSettings {
    return this.#root?.settings() ?? this.#initialSettings;
  }

  /**
   * True when each group is whole and swept on its hosts, with the same entries, and on no other
   * node.
   */
  #isSettled(): boolean {
    const nodes = this.#root?.metadataNodes() ?? [];
    return indexGroupNames(this.#wanted).every((name) => {
      const indexes = nodes.flatMap((entry) => {
        const node = this.#nodes.get(entry.nodeId)!;
        const machine = node.machine(name)?.machine;
        if (!holdsGroup(entry, name)) return machine === undefined ? [] : NaN;
        const isSweeping =
          (machine?.commands as IndexCommandSet | undefined)?.state.slots.last?.sweepFrom != null;
        return isSweeping || node.group(name)?.status().isDamaged !== false
          ? NaN
          : machine?.lastApplied();
      });
      const seats = nodes.filter(({ state }) => state === 'voter').length;
      return indexes.length === seats && indexes.every((index) => index === indexes[0]);
    });
  }

  /** Gives a random group to another node, wherever its last move stands. */
  #shuffle(nodes: readonly MetadataNodeEntry[]): MetadataNodeEntry[] {
    const [from, to] = [0, 1].map(() => nodes[this.#random.below(nodes.length)]);
    const group = from?.groups?.find((each) => to?.groups?.includes(each) === false);
    if (group === undefined) return [];
    return [
      { ...from!, groups: from!.groups!.filter((each) => each !== group) },
      { ...to!, groups: [...to!.groups!, group] },
    ];
  }

  /** Starts what `MetadataNode` runs on top of its driver. */
  #serve(nodeId: string, process: SimProcess, onFailure: (error: unknown) => void): void {
    const { driver, clock } = process;
    const { root, indexes } = process as unknown as Pick<SessionOptions, 'root' | 'indexes'>;
    const client = this.#connect(nodeId, process);
    const onCorrupt = (_group: string, error: StoreError): void => onFailure(error);
    const parts = { root, indexes, driver, clock, logger: silentLogger, onCorrupt };
    this.#services.set(nodeId, new SessionService({ ...serviceOptions(), ...parts, nodeId }));
    new MembershipReconciler({
      ...parts,
      ...{ nodeId, client, indexGroupVersionsMax: Infinity, nodeGraceMs: GRACE_MS },
      initialMembers: () => this.#founders,
      isTrusted: () => true,
      dropReplica: (group) => {
        this.#drops += 1;
        return process.dropReplica(group);
      },
    }).start();
    const registration = { ...addressOf(nodeId), incarnation: driver.incarnation };
    const keepUp = (): void => {
      clock.schedule(STEP_MS / 5, keepUp);
      const { state } = root.commands;
      const nodes = state.metadataNodes();
      client.follow(nodes);
      if (root.isLeader) this.#metadata.follow(nodes);
      const propose = (name: string, args: object): void =>
        void root.propose(name, args).catch(() => undefined);
      const isRegistered = state.get('metadata', nodeId)?.incarnation === driver.incarnation;
      if (!isRegistered && this.#random.below(3) === 0)
        client.root('RegisterMetadataNode', { ...registration, isRejoining: true }).catch(ignore);
      if (state.settings() === null) {
        propose('InitializeCluster', { settings: this.#initialSettings });
        return;
      }
      if (state.settings()?.wantedIndexGroups === undefined)
        propose('WantIndexGroups', { indexGroups: this.#wanted });
      if (this.#random.below(5) > 0) return;
      const put = this.#isFaulty && root.isLeader ? this.#shuffle(nodes) : [];
      if (put.length > 0) propose('ChangeMetadataNodes', { expected: nodes, put, remove: [] });
      // The reconciler splits only a healthy group, but its view can be out of date.
      const split = state.map().settings.indexGroups + 1;
      const incarnations = nodes.flatMap(({ incarnation }) => incarnation ?? []);
      if (this.#isFaulty && split <= this.#wanted && incarnations.length === this.#nodes.size)
        client
          .index(groupsOfSplit(split).parent, 'SplitGroup', { split, incarnations })
          .catch(ignore);
    };
    keepUp();
  }

  #connect(from: string, { clock }: Pick<SimProcess, 'clock'>): SessionMetadataClient {
    const role = this.#nodes.has(from) ? 'metadata' : 'curator';
    const peer = { role, nodeId: from, zone: 'z' } as PeerIdentity;
    const sessionTo = (to: string): MetadataSession => ({
      close: ignore,
      call: (body, timeoutMs) =>
        new Promise((resolve, reject) => {
          const cancel = clock.schedule(timeoutMs, () => reject(new StoreError('TIMEOUT')));
          const node = this.#nodes.get(to)!;
          const response = (response: Buffer): void =>
            this.#network.send(to, from, () => {
              cancel();
              clock.schedule(0, () => resolve(response));
            });
          this.#network.send(from, to, () => {
            if (node.isUp)
              node.run(() => void this.#services.get(to)?.handle(body, peer).then(response));
          });
        }),
    });
    const sessions = new Map([...this.#nodes.keys()].map((id) => [id, sessionTo(id)]));
    const sleep = (ms: number) => new Promise<void>((resolve) => clock.schedule(ms, resolve));
    const own = { ...clock, wallMs: () => clock.wallMs(), monotonicMs: () => clock.monotonicMs() };
    return new SessionMetadataClient(sessions, { clock: { ...own, sleep }, random: this.#random });
  }

  #describe(): string {
    const groups = ['root', ...Array.from({ length: this.#wanted }, (_, n) => `index-${n}`)];
    const lines = groups.flatMap((name) =>
      Array.from(this.#nodes.values(), (node) => {
        const group = node.group(name);
        return JSON.stringify([name, node.id, group?.status(), group?.membership().configuration]);
      }),
    );
    return [JSON.stringify(this.#root?.metadataNodes()), ...lines].join('\n');
  }

  async #runUntil(isDone: () => boolean): Promise<void> {
    while (!isDone()) {
      if (this.clock.monotonicMs() > FAULT_MS + RECOVERY_MS_MAX)
        throw new Error(`liveness: ${String(isDone)} stays false\n${this.#describe()}`);
      await this.clock.runUntil(this.clock.monotonicMs() + STEP_MS, () => {
        for (const node of this.#nodes.values()) node.check();
      });
      if (this.#failure !== null) throw this.#failure.error;
    }
  }
}

type SessionOptions = ConstructorParameters<typeof SessionService>[0];

const INITIAL_MEMBER = { incarnation: null, state: 'voter', mayLead: true } as const;
const HOST = { state: 'host', groups: [] } as const;

function addressOf(nodeId: string) {
  return { nodeId, zone: 'z', host: nodeId, port: 1 };
}

function settingsOf(indexGroups: number): ClusterSettings {
  const profile = { k: 1, m: 0 };
  return {
    ...{ clusterId: 'splits', region: 'here', zones: ['z'], applyVersion: APPLY_VERSION },
    ...{ erasureProfile: profile, replicaProfile: profile, indexGroups },
    ...{ inlineBytesMax: 0, replicaBytesMax: 0, blockBytes: 4_096 },
  };
}

function ignore(): void {
  // The simulation checks the resulting state, so a failed request does not matter.
}

/** Runs one seed. @throws RaftSimulationError with the seed, when a property does not hold */
export async function runSplitSimulation(options: SplitSimulationOptions) {
  const simulation = new SplitSimulation(options);
  try {
    return { seed: options.seed, ...(await simulation.run()) };
  } catch (error) {
    throw new RaftSimulationError(options.seed, simulation.clock.executed, error, ' --splits');
  }
}
