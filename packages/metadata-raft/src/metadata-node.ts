import { join } from 'node:path';

import { IndexCommandSet, RootCommandSet } from '@azimuth/catalog';
import type { CommandSet, GroupStateMachine } from '@azimuth/catalog';
import { createMetadataClient, NO_HISTORY } from '@azimuth/cluster-client';
import type { MetadataAdministration } from '@azimuth/cluster-client';
import { CrashLoopDetector, required, startService, ThreadLoad } from '@azimuth/common';
import type { HostPort, MetadataPeer, OnClose, StoreError } from '@azimuth/common';
import { currentHostOf, indexGroupNames } from '@azimuth/placement';
import type { ClusterSettings } from '@azimuth/placement';
import { createRpcTransport, MetadataDriver, QUIESCE_AFTER_MS } from '@azimuth/raft';
import type { PeerGate, RaftGroup, RaftPeer, RaftRpcTransport, VolumeReserve } from '@azimuth/raft';
import {
  encodeRecord,
  handshakeSchema,
  historySchema,
  holdsGroup,
  isIndexHost,
  rootIndexOf,
} from '@azimuth/records';
import type { Handshake, MetadataNodeEntry } from '@azimuth/records';
import {
  dialedAddress,
  metadataService,
  prefaceOf,
  probePort,
  serveSession,
  startRpcServer,
} from '@azimuth/rpc';
import type { Registration, RpcServer } from '@azimuth/rpc';
import type { NodeRuntime } from '@azimuth/runtime';

import { ClusterClock } from './cluster-clock';
import { Controller } from './control/controller';
import { NodeMonitor } from './control/node-monitor';
import { registerNode } from './control/node-registration';
import { GroupEndpoint } from './group-endpoint';
import type { AnyEndpoint } from './group-endpoint';
import { markStateClosed, takeStateClosed } from './integrity/closed-state';
import type { FindingsLog } from './integrity/findings-log';
import { HistoryGuard } from './integrity/history-guard';
import { IntegrityGuard } from './integrity/integrity-guard';
import { MembershipReconciler } from './membership/membership-reconciler';
import { PeerList } from './membership/peer-list';
import {
  confirmLogIsReplicated,
  decodeWith,
  HandshakeClient,
  resolveEmptyLog,
} from './membership/peer-queries';
import type { MetadataConfig } from './metadata-config';
import {
  groupsIn,
  markStatesCorrupt,
  openMachine,
  openNodeDisk,
  openSnapshotDisk,
  quarantineReplica,
  readGroupCount,
  removeGroupFiles,
  removeUnclosedState,
  requireOwnStates,
  writeGroupCount,
} from './node-storage';
import { LOAD_SAMPLE_MS } from './sessions/kept-bodies';
import { SessionService } from './sessions/session-service';

/** How long a down storage node must send steady heartbeats before it is marked up. */
const STEADY_MS = 1_000;
/** Timeout of the TCP probe that tests whether a storage node is still alive. */
const PROBE_MS = 200;

export interface MetadataNodeOptions extends MetadataConfig, NodeRuntime {
  readonly listenHost: string;
  /** The cluster's initial members. A joining node gets the current members from them. */
  readonly peers: readonly MetadataPeer[];
  readonly settings: ClusterSettings;
  readonly findings: FindingsLog;
  /** The disk space set aside for essential writes when the volume of `dataDirectory` fills up. */
  readonly reserve: VolumeReserve;
  /**
   * Called at most once, when the node must stop. After STATE_CORRUPT, LOG_CORRUPT, DISK_FULL or
   * resource exhaustion, a new node can be started over the same directory.
   */
  readonly onFatal: (error: unknown) => void;
}

type Machine<T extends CommandSet> = GroupStateMachine<T>;

interface Network {
  readonly peerList: PeerList;
  readonly transport: RaftRpcTransport;
  readonly client: MetadataAdministration;
}

/** A metadata node: all its groups, their service, and the control loop. */
export class MetadataNode {
  readonly root: GroupEndpoint<RootCommandSet>;
  readonly indexes = new Map<string, GroupEndpoint<IndexCommandSet>>();
  /** State machines by index group, including groups that a split created but not yet started. */
  readonly #machines = new Map<string, Machine<IndexCommandSet>>();
  readonly service: SessionService;
  readonly #driver: MetadataDriver;
  readonly #controller: Controller;
  readonly time: ClusterClock;
  readonly guard: IntegrityGuard;
  readonly #history: HistoryGuard;
  readonly #reconciler: MembershipReconciler;
  readonly #options: MetadataNodeOptions;
  readonly #network: Network;
  readonly #starts: CrashLoopDetector;
  #server: RpcServer | null = null;
  #isFatal = false;
  #groupCount: number;
  readonly #closed = new AbortController();

  private constructor(
    options: MetadataNodeOptions,
    driver: MetadataDriver,
    network: Network,
    root: Machine<RootCommandSet>,
    starts: CrashLoopDetector,
  ) {
    this.#options = options;
    this.#driver = driver;
    this.#network = network;
    this.#starts = starts;
    this.#groupCount = readGroupCount(options.files, options.dataDirectory) || 0;
    const { client, peerList } = network;
    this.time = new ClusterClock({ ...options, client, peerList, driver, root: () => this.root });
    this.root = this.#endpointOf('root', driver.addGroup('root', root), root);
    this.#history = this.#openHistory();
    const parts = { ...options, root: this.root, indexes: this.indexes, driver, client };
    const onCorrupt = (group: string, error: StoreError): void => this.#rebuild(group, error);
    this.#reconciler = new MembershipReconciler({
      ...parts,
      onCorrupt,
      initialMembers: () => options.peers.map(initialMemberOf),
      isTrusted: () => this.#history.isTrusted,
      dropReplica: (group) => this.#dropIndex(group),
    });
    const monitor = new NodeMonitor(options.heartbeatTimeoutMs / 2);
    const { heartbeatTimeoutMs, nodeGraceMs } = options;
    const control = { heartbeatTimeoutMs, nodeGraceMs, steadyMs: STEADY_MS };
    this.service = new SessionService({
      ...parts,
      monitor,
      control,
      volume: () => options.reserve.status(),
      load: new ThreadLoad(options.clock, LOAD_SAMPLE_MS),
      isOlderThanDisks: () => this.#history.isOlderThanDisks,
      clockStatus: () => this.time.status(),
      onIntent: (request) => this.#reconciler.onIntent(request),
      onSkip: (endpoint, entry) => this.guard.skipEntry(endpoint, entry),
      onStopping: () => this.#controller.runRound(),
      onHandshake: (request) => this.#history.respond(request),
      onCorrupt,
    });
    this.guard = new IntegrityGuard({
      ...parts,
      endpoints: () => this.endpoints(),
      periodMs: options.scrubPeriodMs,
      fetchPeerStatuses: () => client.statusOf(this.#neighbours().map(({ nodeId }) => nodeId)),
      onCorrupt,
    });
    this.#controller = new Controller({
      ...parts,
      ...control,
      monitor,
      probe: (node) => {
        const address = { host: currentHostOf(node), port: node.bulkPort };
        return probePort(dialedAddress(options.tls.addressMap, address), PROBE_MS, options);
      },
    });
  }

  #endpointOf<T extends CommandSet>(name: string, group: RaftGroup, machine: Machine<T>) {
    // Any command wakes Raft from idle mode, except lease renewals, which never stop.
    const onCommand = (command: string): void => {
      if (command !== 'AcquireLease') this.#driver.unquiesce();
    };
    const { random } = this.#options;
    const clocks = { clock: this.time.majority, clusterClock: this.time };
    return new GroupEndpoint({ name, group, machine, ...clocks, random, onCommand });
  }

  async #openIndex(group: string, crashedLogStart?: number): Promise<Machine<IndexCommandSet>> {
    if (crashedLogStart !== undefined)
      await removeUnclosedState(this.#options, group, crashedLogStart);
    const { groups = this.#recordedGroups() } =
      this.root.commands.state.get('metadata', this.#options.nodeId) ?? {};
    const machine = await openMachine(
      this.#options,
      group,
      (records, counters) => new IndexCommandSet(records, counters, { group }),
      Math.max(groups.length, this.#machines.size + 1),
    );
    this.#machines.set(group, machine);
    return machine;
  }

  #addIndex(name: string, group: RaftGroup): void {
    const machine = required(this.#machines.get(name), 'state of the group');
    this.indexes.set(name, this.#endpointOf(name, group, machine));
  }

  async #dropIndex(group: string): Promise<void> {
    // Keep the replica while a backup has pinned its snapshot.
    if (this.service.pins.isPinned(group)) return;
    const machine = required(this.#machines.get(group), 'state of the group');
    this.indexes.delete(group);
    await this.#driver.dropGroup(group);
    this.#machines.delete(group);
    await machine.close();
    await removeGroupFiles(this.#options.files, this.#options.dataDirectory, group);
    this.#options.logger.info({ group }, 'deleted a replica that has moved to another node');
  }

  /** Returns the peers to handshake with: `root` voters, and nodes that share an index group. */
  #neighbours(): RaftPeer[] {
    const { state } = this.root.commands;
    const { nodeId: self } = this.#options;
    const held = [...(state.get('metadata', self)?.groups ?? []), ...this.indexes.keys()];
    const voters = this.endpoints().flatMap((endpoint) => endpoint.voters);
    return this.#network.peerList.peers.filter(({ nodeId }) => {
      const node = state.get('metadata', nodeId);
      const isSharing =
        voters.includes(nodeId) || held.some((group) => node?.groups?.includes(group));
      return nodeId !== self && (node === null || !isIndexHost(node) || isSharing);
    });
  }

  #recordedGroups(): string[] {
    const { indexGroups } = this.root.commands.state.settings() ?? this.#options.settings;
    return indexGroupNames(indexGroups);
  }

  #openHistory(): HistoryGuard {
    const options = this.#options;
    const { nodes } = options.local;
    return new HistoryGuard({
      ...options,
      requiredName: 'log',
      root: this.root,
      driver: this.#driver,
      seen: nodes.seen,
      commitsElsewhere: () => this.#reconciler.commitsElsewhere,
      // Also contact the configured peers: if our metadata is an old copy, it may not list them.
      handshakes: new HandshakeClient(options, () => [...options.peers, ...this.#neighbours()]),
      onPeer: (handshake) => this.#learnPeers(handshake),
      onStale: (staleness) => nodes.onStale(staleness),
    });
  }

  /** Starts a node. A failed startup releases its locks and files, so the caller may retry. */
  static start(options: MetadataNodeOptions): Promise<MetadataNode> {
    const starts = new CrashLoopDetector(join(options.dataDirectory, 'state.starts'), options);
    return starts.guard(async (isCrashLoop) => {
      const { node } = await startService(async (onFailure) => ({
        node: await MetadataNode.#open(options, starts, isCrashLoop, onFailure),
      }));
      return node;
    });
  }

  static async #open(
    options: MetadataNodeOptions,
    starts: CrashLoopDetector,
    isStateSuspected: boolean,
    onFailure: OnClose,
  ): Promise<MetadataNode> {
    const { dataDirectory } = options;
    requireOwnStates(options.files, dataDirectory);
    if (isStateSuspected) markStatesCorrupt(options);
    const wasCleanShutdown = takeStateClosed(options.files, dataDirectory);
    const root = await openMachine(
      options,
      'root',
      (records, counters) => new RootCommandSet(records, counters),
    );
    let node: MetadataNode | null = null;
    onFailure(() => (node === null ? root.close().catch(() => undefined) : node.#closeState()));
    const peerList = new PeerList(options.files, dataDirectory, options.peers);
    const gate = gateOf(() => required(node, 'node').#history);
    const onUnreachable = (peer: HostPort): void => options.local.nodes.onUnreachable(peer);
    const transport = createRpcTransport({
      ...options,
      gate,
      onUnreachable,
      peers: peerList.peers,
    });
    const client = createMetadataClient({ ...options, peers: peerList.peers });
    onFailure(() => Promise.all([transport.close(), client.close()]));
    const disk = await openNodeDisk(join(dataDirectory, 'log'), options);
    const driver = new MetadataDriver({
      ...options,
      voters: options.peers.map(({ nodeId }) => nodeId),
      disk,
      openSnapshotDisk: (group) => openSnapshotDisk(options, group),
      children: {
        initial: initialGroups(options, root.commands),
        // If this node missed a split, create a replica of the new index group only while the root
        // group has not yet recorded which nodes should host it.
        isWanted: (group) => !required(node, 'node').#recordedGroups().includes(group),
        open: (...child) => required(node, 'node').#openIndex(...child),
        onAdded: (name, group) => required(node, 'node').#addIndex(name, group),
      },
      whenEmpty: await resolveEmptyLog(options, disk),
      wasCleanShutdown,
      isStateSuspected,
      compactionBytesMin: options.snapshotLogBytes,
      transport,
      isHeldByOthers: (group, tail) => confirmLogIsReplicated(options, peerList.peers, group, tail),
      beforeForget: () => quarantineReplica(options),
      onFinding: (finding) => options.findings.add(finding),
      volume: options.reserve,
      admits: (...message) => required(node, 'node').#history.admits(...message),
      quiesceAfterMs: QUIESCE_AFTER_MS,
      silenceMs: options.peerSilenceMs,
      onSuspicion: (peer, isSuspected) => {
        if (node !== null) node.#onSuspicion(peer, isSuspected);
      },
      onFatal: (error) => node?.fail(error),
    });
    onFailure(() => driver.close());
    const network = { peerList, transport, client };
    node = new MetadataNode(options, driver, network, root, starts);
    await driver.start();
    await node.#serve();
    return node;
  }

  async #serve(): Promise<void> {
    const { nodeId, zone, host, listenHost, rpcPort, local, dataDirectory } = this.#options;
    this.#history.holdVotes();
    // Finish any replica deletion that a crash interrupted.
    for (const group of groupsIn(this.#options.files, dataDirectory, 'snapshots')) {
      if (this.#driver.isDropped(group))
        await removeGroupFiles(this.#options.files, dataDirectory, group);
    }
    this.#server = await startRpcServer({ ...this.#options, host: listenHost, port: rpcPort }, [
      this.#serviceRegistration(),
      this.#network.transport.registration,
    ]);
    const admit = this.#history.admission();
    local.nodes.metadata.set(nodeId, (body, peer) => this.service.handle(body, peer, admit));
    this.#history.start();
    this.#driver.seekLeaders();
    this.time.majority.start();
    this.#controller.start();
    this.guard.start();
    this.#reconciler.start();
    this.#failOnError(() => this.#followPeers());
    const { incarnation } = this.#driver;
    // With `rejoin`, an operator lets the node keep its name although its log was lost.
    const isRejoining = this.#options.whenEmpty === 'rejoin';
    void registerNode(
      { nodeId, zone, host, port: this.rpcPort, incarnation, isRejoining },
      { ...this.#options, client: this.#network.client, onRefused: (error) => this.fail(error) },
      this.#closed.signal,
    );
  }

  get rpcPort(): number {
    return this.#server?.port ?? 0;
  }

  /** Disk space that compactions may need because snapshots pin the files that they replace. */
  get snapshotBytes(): number {
    return this.#driver.snapshotBytes;
  }

  /** True while this node knows the leader of `root` and of each group it hosts as a voter. */
  get isReady(): boolean {
    if (this.#history.isFenced || !this.#driver.isRunning) return false;
    const { nodeId } = this.#options;
    const self = this.root.commands.state.get('metadata', nodeId);
    const isOwn = ({ name, voters }: AnyEndpoint): boolean =>
      (self === null || holdsGroup(self, name)) && voters.includes(nodeId);
    const own = [this.root, ...this.endpoints().filter(isOwn)];
    return own.every(({ group }) => group.leader() !== null);
  }

  get isRunning(): boolean {
    return this.#driver.isRunning;
  }

  endpoints(): AnyEndpoint[] {
    return [this.root, ...this.indexes.values()];
  }

  fail(error: unknown): void {
    if (this.#isFatal) return;
    this.#isFatal = true;
    this.#starts.reset();
    this.#options.onFatal(error);
  }

  async close(): Promise<void> {
    this.#closed.abort();
    this.#options.local.nodes.metadata.delete(this.#options.nodeId);
    this.time.majority.close();
    await this.#history.close();
    await this.#reconciler.close();
    await this.#controller.close();
    await this.guard.close();
    await this.#network.client.close();
    await this.#server?.close();
    this.service.pins.close();
    await this.#driver.close();
    this.#options.local.nodes.unresponsivePeers.clear();
    await this.#closeState();
    this.#starts.reset();
  }

  /** Closes all state machines. If one cannot be made durable, the next startup rebuilds it. */
  async #closeState(): Promise<void> {
    const { dataDirectory, logger } = this.#options;
    const closings = Array.from(this.#machines.values(), (each) => each.close());
    await Promise.allSettled(closings);
    // Close `root` last, because its database lock keeps a second process out. That process would
    // find no clean-shutdown marker, and delete the still open state machines to rebuild them.
    closings.push(this.root.machine.close());
    await Promise.allSettled(closings);
    try {
      await Promise.all(closings);
      // Without `#server`, startup did not finish, so the state may not be recovered and clean.
      if (this.#server !== null) markStateClosed(this.#options.files, dataDirectory);
    } catch (error) {
      logger.warn({ error }, 'state could not be made durable; the next startup rebuilds it');
    }
  }

  /** Probes the zone of an unresponsive peer, since all of it may be frozen or cut off. */
  #onSuspicion(peer: string, isSuspected: boolean): void {
    const { local, logger } = this.#options;
    local.nodes.unresponsivePeers.set(peer, isSuspected);
    const entry = this.root.commands.state.get('metadata', peer);
    if (!isSuspected || entry === null) return;
    logger.info({ peer }, 'metadata node missed its heartbeats');
    this.#controller.suspectZone(entry.zone);
  }

  #rebuild(group: string, error: StoreError): void {
    const endpoint = group === 'root' ? this.root : this.indexes.get(group);
    // Ignore errors from a replica that is being deleted.
    if (endpoint === undefined) return;
    endpoint.machine.markCorrupt();
    this.fail(error);
  }

  /** Keeps our peer connections in step with the metadata nodes listed in the root Raft group. */
  #followPeers(): void {
    if (this.#closed.signal.aborted) return;
    const { peerList, transport, client } = this.#network;
    const { state, watchLog } = this.root.commands;
    const nodes = state.metadataNodes();
    const { mapVersion } = state.counters;
    if (peerList.follow(nodes, mapVersion, this.root.group.isReplayed(rootIndexOf(mapVersion)))) {
      transport.setPeers(peerList.peers);
      this.#options.logger.info({ peers: peerList.peers }, 'metadata nodes changed');
    }
    if (!peerList.isAheadOf(mapVersion)) client.follow(nodes.map((node) => peerList.located(node)));
    const count = nodes.some(({ groups }) => groups !== undefined)
      ? this.#recordedGroups().length
      : 0;
    if (count > this.#groupCount)
      writeGroupCount(this.#options.files, this.#options.dataDirectory, count);
    this.#groupCount = Math.max(this.#groupCount, count);
    watchLog.onChange(() => {
      this.#controller.wake();
      this.#followPeers();
    });
  }

  /** Adopts a peer's newer member list, as the leader may be a node that we do not know yet. */
  #learnPeers({ members, mapVersion }: Handshake): void {
    const { peerList, transport } = this.#network;
    const isNews = members.some(
      ({ nodeId }) => !peerList.peers.some((peer) => peer.nodeId === nodeId),
    );
    const isNewer = mapVersion > this.root.commands.state.counters.mapVersion;
    if (this.#closed.signal.aborted || !isNews || !isNewer) return;
    this.#failOnError(() => {
      if (peerList.learn(members, mapVersion, this.root.voters)) transport.setPeers(peerList.peers);
    });
  }

  #failOnError(write: () => void): void {
    try {
      write();
    } catch (error) {
      this.fail(error);
    }
  }

  #serviceRegistration(): Registration {
    const { clock, logger } = this.#options;
    return {
      service: metadataService,
      allow: { Session: ['gateway', 'curator', 'replication', 'storage', 'admin', 'metadata'] },
      implementation: {
        Session: (call) => {
          const { peer } = call;
          const onClose = (): void => {
            this.service.forget(peer);
            if (peer.role === 'storage') this.#controller.suspect(peer.nodeId);
          };
          const preface = prefaceOf(call);
          let admit: (() => void) | undefined;
          // `preface` is the client's session handshake. Decode it within a request, so that a
          // malformed one fails that request instead of crashing the process.
          const check = (): void => {
            admit ??= this.#history.admission(
              preface === null ? NO_HISTORY : decodeWith(historySchema, preface),
            );
            admit();
          };
          const handle = (body: Buffer): Promise<Buffer> => this.service.handle(body, peer, check);
          return serveSession(call, handle, { clock, logger, onClose });
        },
      },
    };
  }
}

function gateOf(history: () => HistoryGuard): PeerGate {
  return {
    handshake: () => encodeRecord(history().handshake()),
    hear: (nodeId, bytes) => history().hear({ ...decodeWith(handshakeSchema, bytes), nodeId }),
    trusts: (nodeId) => history().trusts(nodeId),
  };
}

function initialMemberOf({ nodeId, zone, host, port }: MetadataPeer): MetadataNodeEntry {
  return { nodeId, zone, host, port, incarnation: null, state: 'voter', mayLead: true };
}

/**
 * Returns the index groups created at bootstrap. Raising `indexGroups` later has no effect: a new
 * group must get its keys by splitting an existing one, and cannot start empty.
 */
function initialGroups({ settings, logger }: MetadataNodeOptions, root: RootCommandSet): string[] {
  const { indexGroups, foundedIndexGroups = indexGroups } = root.state.settings() ?? settings;
  if (settings.indexGroups > indexGroups) {
    const hint = 'run `azimuth metadata split`';
    logger.warn({ indexGroups, hint }, 'the setting `indexGroups` applies only at bootstrap');
  }
  return indexGroupNames(Math.min(foundedIndexGroups, settings.indexGroups));
}
