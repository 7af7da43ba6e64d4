import { queryIndex, queryRoot } from '@azimuth/catalog';
import type { IndexCommandSet, RootCommandSet } from '@azimuth/catalog';
import {
  FairSemaphore,
  hasCode,
  isResourceExhaustion,
  StoreError,
  untilBeatMs,
} from '@azimuth/common';
import type { Clock, Logger, ThreadLoad } from '@azimuth/common';
import { INDEX_GROUPS_MAX } from '@azimuth/placement';
import type { MetadataDriver } from '@azimuth/raft';
import { decodeRecord, decodeRequest, encodeRecord } from '@azimuth/records';
import type {
  BlobWitness,
  GroupLeader,
  Handshake,
  HeartbeatResult,
  History,
  IndexQueries,
  IndexQueryName,
  MetadataIntentResult,
  MetadataStatus,
  RootCommandName,
  RootQueryName,
  SessionRequest,
  SessionResponse,
  VolumeStatus,
} from '@azimuth/records';
import type { PeerIdentity } from '@azimuth/rpc';

import type { ControllerOptions } from '../control/controller';
import type { NodeMonitor } from '../control/node-monitor';
import { storageSightings } from '../control/storage-sightings';
import type { AnyEndpoint, GroupEndpoint } from '../group-endpoint';
import type { FindingsLog } from '../integrity/findings-log';
import { integrityOf, membershipOf } from '../integrity/integrity-guard';
import type { IntegrityGuard } from '../integrity/integrity-guard';
import { checkAccess } from './access-policy';
import { encodeResponse } from './encode-response';
import { HeldResponses } from './held-responses';
import { keptBodyBytes } from './kept-bodies';
import { SnapshotPins } from './snapshot-pins';
import { WatchResponses } from './watch-responses';
import type { EncodedChanges } from './watch-responses';
import { WatcherProgress } from './watcher-progress';

const REQUESTS_MAX = 8_192;
const WATCHES_MAX = 4_096;
/**
 * Maximum concurrent range queries. Each reads ahead up to 1 MiB and encodes its page
 * synchronously, so many at once would add up in memory and delay Raft ticks and heartbeats.
 */
const RANGE_QUERIES_MAX = 4;
/** Queue timeout for range queries. The gateway has given up by then, so the work is wasted. */
const RANGE_WAIT_MS_MAX = 10_000;
const WATCH_MS_MAX = 10_000;
/** Long polls time out at multiples of this interval, so that many share one ReadIndex round. */
const WATCH_GRID_MS = 2_000;
/** Added to a long poll's timer, because if that fired early, the poll would have to repeat. */
const TIMER_SLACK_MS = 5;
/**
 * How long a stopping storage node waits for gateways to learn that it is stopping. Keep it short:
 * the gateway on the same server stops too and never acknowledges, so the wait usually times out.
 */
const STOP_SETTLE_MS_MAX = 250;

/** Commands whose response is delayed until the gateways have seen the change. */
const SETTLING_COMMANDS: ReadonlySet<string> = new Set<RootCommandName>([
  'CreateBucket',
  'SetBucketConfiguration',
  'SetBucketVersioning',
  'MarkBucketDeleting',
  'RemoveBucket',
  'UndeleteBucket',
  'SetRecoveryWindow',
  'RequestRecoveryWindow',
  'CommitIdentities',
  'SetStorageClass',
  'SetDocument',
  'Reseal',
]);

const RANGE_QUERIES: ReadonlySet<string> = new Set<IndexQueryName>([
  'ListObjects',
  'ListVersions',
  'ListParts',
  'ListUploads',
  'ListOutbox',
  'ReadEvents',
  'CountScan',
  'GetCopyBacklog',
  'ListDueRestores',
  'GetVersionAt',
  'ListObjectsAt',
  'PlanRewind',
  'ListChangeCounts',
  'ListKeepingBuckets',
  'ListKeptVersions',
  'ListKeptOfKey',
  'ScanBlobs',
  'FirstBlobTime',
  'ListBodyHolders',
  'ListImportedKeys',
]);

/** Diagnostic requests, which a node serves even when its replica is stale. */
const DIAGNOSES: ReadonlySet<SessionRequest['kind']> = new Set(['greet', 'status']);

type RequestOf<Kind extends SessionRequest['kind']> = Extract<SessionRequest, { kind: Kind }>;

export interface SessionServiceOptions {
  readonly nodeId: string;
  readonly zone: string;
  readonly root: GroupEndpoint<RootCommandSet>;
  readonly indexes: ReadonlyMap<string, GroupEndpoint<IndexCommandSet>>;
  readonly driver: Pick<MetadataDriver, 'unquiesce' | 'isQuiesced'>;
  readonly monitor: NodeMonitor;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly findings: FindingsLog;
  /** The failure detection timeouts, for status reports. See {@link ControllerOptions}. */
  readonly control: Pick<ControllerOptions, 'heartbeatTimeoutMs' | 'steadyMs' | 'nodeGraceMs'>;
  readonly volume: () => VolumeStatus;
  readonly load: Pick<ThreadLoad, 'isBusy'>;
  readonly isOlderThanDisks: () => boolean;
  readonly clockStatus?: () => MetadataStatus['clock'];
  /** Handles an operator's request to change Raft members or leaders, or to split the index. */
  readonly onIntent: (request: RequestOf<'intent'>) => Promise<MetadataIntentResult>;
  /** Handles an operator's request to skip a Raft log entry that a majority failed to apply. */
  readonly onSkip: IntegrityGuard['skipEntry'];
  /** Called when a storage node announces its stop. Resolves once the control loop has reacted. */
  readonly onStopping: () => Promise<void>;
  readonly onHandshake: (request: RequestOf<'greet'>) => Handshake;
  /** Called when a read found a corrupt record. The replica cannot be used any more. */
  readonly onCorrupt: (group: string, error: StoreError) => void;
}

/** Serves `Metadata/Session` requests. Every failure is encoded as an error response. */
export class SessionService {
  readonly #options: SessionServiceOptions;
  readonly #watchers: WatcherProgress;
  readonly #responses: WatchResponses;
  readonly #held: HeldResponses;
  readonly pins: SnapshotPins;
  /** Limits concurrent range queries, fairly by account. `REQUESTS_MAX` bounds its queue. */
  readonly #ranges = new FairSemaphore({ permits: RANGE_QUERIES_MAX, share: 1 });
  #requests = 0;
  #watches = 0;
  #hints = 0;

  constructor(options: SessionServiceOptions) {
    this.#options = options;
    this.#watchers = new WatcherProgress(options.clock);
    this.#responses = new WatchResponses(options.clock);
    this.#held = new HeldResponses(options.clock);
    this.pins = new SnapshotPins({
      ...options,
      sourceOf: (group) => this.#endpoint(group),
      mapVersion: () => options.root.commands.state.counters.mapVersion,
    });
    options.root.group.onLeadershipChange(({ role, term }) => {
      // Some commands respond only once all watching gateways have seen their change. A new leader
      // knows no watchers yet, so it must give them time to reconnect.
      if (role === 'leader' && term > 1) this.#watchers.lead();
    });
  }

  /** Serves one encoded request. `admit` throws if this node must not serve `peer` now. */
  async handle(body: Buffer, peer: PeerIdentity, admit?: () => void): Promise<Buffer> {
    try {
      const request = decodeRequest(body);
      checkAccess(request, peer);
      if (!DIAGNOSES.has(request.kind)) admit?.();
      // Watches are long polls and mostly idle, so they have a separate concurrency limit.
      if (request.kind === 'watch') return await this.#watchBounded(request, peer);
      if (this.#requests >= REQUESTS_MAX) throw new StoreError('OVERLOADED');
      this.#requests += 1;
      try {
        if (request.kind === 'propose') return await this.#propose(request, body);
        if (request.kind === 'query') return await this.#serveQuery(request);
        return encodeResponse((await this.#dispatch(request)) ?? null);
      } finally {
        this.#requests -= 1;
      }
    } catch (error) {
      return this.#encodeFailure(error);
    }
  }

  forget(peer: PeerIdentity): void {
    this.#watchers.forget(peer);
  }

  #dispatch(request: Exclude<SessionRequest, { kind: 'watch' | 'propose' | 'query' }>): unknown {
    switch (request.kind) {
      case 'heartbeat':
        return request.heartbeat.isStopping === true
          ? this.#lastHeartbeat(request)
          : this.#heartbeat(request);
      case 'witness':
        return this.#witness(request);
      case 'status':
        return this.status();
      case 'leaders':
        if (request.isBusy === true) this.#options.driver.unquiesce();
        return this.#leaders();
      case 'greet':
        return this.#options.onHandshake(request);
      case 'lead':
        return this.#endpoint(request.group).group.transferLeadership(request.target);
      case 'members': {
        const { group, voters, learners, expectedIndex } = request;
        return this.#endpoint(group).group.changeMembership({ voters, learners }, expectedIndex);
      }
      case 'skip':
        return this.#options.onSkip(this.#endpoint(request.group), request);
      case 'snapshot':
        return this.pins.handle(request);
      case 'intent':
        return this.#options.onIntent(request);
    }
  }

  async #propose(
    { group, command, wantsIndex }: RequestOf<'propose'>,
    body: Buffer,
  ): Promise<Buffer> {
    let logIndex: number | null = null;
    const onApplied = (index: number): void => {
      logIndex = index;
    };
    const response = await this.#endpoint(group).submit(command, onApplied, body);
    if (group === 'root' && SETTLING_COMMANDS.has(command.name)) {
      await this.#watchers.settled(this.#options.root.commands.state.counters.mapVersion);
    }
    const held = this.#held.endOf(command);
    if (held !== undefined) await held;
    if (wantsIndex !== true) return response;
    return encodeRecord({ ...(decodeRecord(response) as SessionResponse), logIndex });
  }

  async #serveQuery(request: RequestOf<'query'>): Promise<Buffer> {
    if (request.wantsIndex !== true) return encodeResponse(await this.#query(request));
    let logIndex: number | null = null;
    const result = await this.#query(request, (index) => (logIndex = index));
    return encodeRecord({ ok: true, result, logIndex } satisfies SessionResponse);
  }

  /** Runs a linearizable query. Calls `onRead` with the log index that it read at, if known. */
  async #query(
    { group, name, args, sender, split }: RequestOf<'query'>,
    onRead: (logIndex: number) => void = () => undefined,
  ): Promise<unknown> {
    const { root } = this.#options;
    try {
      if (group === 'root') {
        await root.confirm();
        root.requireReadable();
        onRead(root.machine.visibleIndex);
        return queryRoot(root.commands.state, name as RootQueryName, args as never);
      }
      const endpoint = this.#indexEndpoint(group);
      // `OpenScan` snapshots each index group separately. Delay write acknowledgements, starting
      // before the ReadIndex round below. Otherwise a client's write could miss this snapshot while
      // its next write appears in that of another group.
      if (name === 'OpenScan') this.#held.hold(args as never);
      await endpoint.confirm();
      const { commands, machine } = endpoint;
      const { visibleIndex } = machine;
      const release = RANGE_QUERIES.has(name) ? await this.#awaitRange(sender) : null;
      try {
        endpoint.requireReadable();
        const asked = name === 'NextOldBodies' ? this.#deferMoves(endpoint, args as never) : args;
        const reading = queryIndex(commands.state, name as IndexQueryName, asked as never, split);
        // Await only if needed. Raft entries can be applied during an await, and then we cannot
        // tell `onRead` which log index the result reflects. Backups need that index.
        const result: unknown = reading instanceof Promise ? await reading : reading;
        if (machine.visibleIndex === visibleIndex) onRead(visibleIndex);
        return result;
      } finally {
        release?.();
      }
    } catch (error) {
      throw this.#afterRead(group, error);
    }
  }

  #deferMoves({ group }: AnyEndpoint, args: IndexQueries['NextOldBodies']['args']): typeof args {
    const { load, volume, indexes } = this.#options;
    const node = { isBusy: load.isBusy(), volume: volume(), indexGroups: indexes.size };
    return {
      ...args,
      keptBytes: keptBodyBytes(args.keptBytes, { ...node, spaceLevel: group.spaceLevel() }),
    };
  }

  /** Acquires a range query permit; returns its release function. @throws StoreError OVERLOADED */
  async #awaitRange(sender: string | undefined): Promise<() => void> {
    const late = new AbortController();
    const cancel = this.#options.clock.schedule(RANGE_WAIT_MS_MAX, () => late.abort());
    try {
      return await this.#ranges.acquire(sender, 1, late.signal);
    } catch (error) {
      const reason = 'the query has waited too long in the queue';
      throw new StoreError('OVERLOADED', { reason }, error);
    } finally {
      cancel();
    }
  }

  /** Reports which of the blobs are referenced according to the local replica, which may lag. */
  #witness({ group, blobIds }: RequestOf<'witness'>): BlobWitness {
    const { nodeId } = this.#options;
    const { machine, commands } = this.#indexEndpoint(group);
    try {
      const references = queryIndex(commands.state, 'ResolveBlobs', { blobIds }) as unknown[];
      const isReferenced = references.map((reference) => reference !== null);
      return { nodeId, appliedMs: machine.time.trustedMs, isReferenced };
    } catch (error) {
      throw this.#afterRead(group, error);
    }
  }

  /** Maps a read's STATE_CORRUPT error to UNAVAILABLE, and starts rebuilding the local replica. */
  #afterRead(group: string, error: unknown): unknown {
    if (!hasCode(error, 'STATE_CORRUPT')) return error;
    this.#options.onCorrupt(group, error);
    return new StoreError('UNAVAILABLE', { group, reason: 'the replica is being rebuilt' });
  }

  async #watchBounded(request: RequestOf<'watch'>, peer: PeerIdentity): Promise<Buffer> {
    if (this.#watches >= WATCHES_MAX) throw new StoreError('OVERLOADED');
    this.#watches += 1;
    // Note the gateway's map version by session (`peer`), as gateways may share a certificate.
    if (peer.role === 'gateway') this.#watchers.hear(peer, request.since);
    try {
      const { waitedMs, ...changes } = await this.#watch(request);
      const fields = {
        waitedMs,
        history: this.#historyEnd(),
        isQuiet: this.#options.driver.isQuiesced,
      };
      return await this.#responses.respond(changes, fields, this.#watches);
    } finally {
      this.#watches -= 1;
    }
  }

  /**
   * Long-polls for cluster map changes. A quorum confirms the state after the wait, so a deposed
   * leader returns NOT_LEADER.
   */
  async #watch(request: RequestOf<'watch'>): Promise<EncodedChanges & { waitedMs: number }> {
    const { root, clock } = this.#options;
    const { since, waitMs } = request;
    const { commands } = root;
    const waitMsBounded = Math.min(Math.max(0, waitMs), WATCH_MS_MAX);
    const arrivedMs = clock.monotonicMs();
    let deadlineMs = arrivedMs + waitMsBounded;
    if (waitMsBounded >= WATCH_GRID_MS)
      deadlineMs += untilBeatMs(clock, WATCH_GRID_MS) - WATCH_GRID_MS;
    for (;;) {
      const waitableMs = deadlineMs - clock.monotonicMs();
      const isCurrent = isInitialized(commands) && commands.state.counters.mapVersion === since;
      // A stale `isLeader` affects only this wait: `confirm` asks a quorum before we respond.
      if (waitableMs > 0 && isCurrent && root.isLeader)
        await this.#nextChange(waitableMs + TIMER_SLACK_MS);
      const waitedMs = Math.floor(clock.monotonicMs() - arrivedMs);
      await root.confirm();
      root.requireReadable();
      const result = isInitialized(commands) ? this.#responses.changesFor(commands, request) : null;
      const leftMs = deadlineMs - clock.monotonicMs();
      if (result !== null && (result.kind !== 'unchanged' || leftMs <= 0))
        return { ...result, waitedMs };
      if (leftMs <= 0)
        throw new StoreError('UNAVAILABLE', { reason: 'the cluster is not initialized yet' });
      if (result === null) await this.#nextChange(leftMs);
    }
  }

  #nextChange(timeoutMs: number): Promise<void> {
    const { clock, root } = this.#options;
    return new Promise((resolve) => {
      const finish = (): void => {
        for (const stop of stops) stop();
        resolve();
      };
      const stops = [
        root.commands.watchLog.onChange(finish),
        root.group.onLeadershipChange(finish),
        clock.schedule(timeoutMs, finish),
      ];
    });
  }

  #heartbeat({ heartbeat }: RequestOf<'heartbeat'>): HeartbeatResult {
    const { root, monitor, clock } = this.#options;
    if (!root.isLeader) throw root.notLeader();
    monitor.hear(heartbeat, clock.monotonicMs());
    // A new leader may not have applied the node's registration yet, so assume it is registered.
    // Waiting to catch up would delay the heartbeat and make the node look unresponsive.
    if (!root.group.status().isTermApplied) return { isRegistered: true };
    const node = root.commands.state.get('node', heartbeat.nodeId);
    return {
      isRegistered: node?.incarnation === heartbeat.incarnation,
      metadataNodes: root.commands.state.metadataNodes(),
      history: this.#historyEnd(),
    };
  }

  /** Handles a stopping node's heartbeat. Responds once the gateways stop using the node. */
  async #lastHeartbeat(request: RequestOf<'heartbeat'>): Promise<HeartbeatResult> {
    const { counters } = this.#options.root.commands.state;
    const before = counters.mapVersion;
    const result = this.#heartbeat(request);
    await this.#options.onStopping();
    if (counters.mapVersion === before) return result;
    const settled = this.#watchers.settled(counters.mapVersion);
    await Promise.race([settled, this.#options.clock.sleep(STOP_SETTLE_MS_MAX)]);
    return result;
  }

  #historyEnd(): History {
    const { history } = this.#options.root.commands;
    return { ...history, epochs: history.epochs.slice(-1) };
  }

  #leaders(): GroupLeader[] {
    const { root, indexes } = this.#options;
    return [root, ...indexes.values()].map((endpoint) => {
      const { term, leader } = endpoint.group.status();
      return { group: endpoint.name, term, leader, wallMs: this.#options.clock.wallMs() };
    });
  }

  status(): MetadataStatus {
    const { nodeId, zone, root, indexes, findings } = this.#options;
    const groups = [root, ...indexes.values()].map((endpoint) => {
      const { role, term, leader, commitIndex, lastApplied } = endpoint.group.status();
      return {
        group: endpoint.name,
        role,
        term,
        leader,
        commitIndex,
        lastApplied,
        membership: membershipOf(endpoint.group.membership()),
        integrity: integrityOf(endpoint),
        failedEntry: endpoint.group.failedEntry() ?? undefined,
        slots: slotsOf(indexes.get(endpoint.name)),
      };
    });
    const metadataNodes = root.commands.state.metadataNodes();
    const own = {
      volume: this.#options.volume(),
      isOlderThanDisks: this.#options.isOlderThanDisks(),
      clock: this.#options.clockStatus?.(),
    };
    const status = { nodeId, zone, groups, metadataNodes, findings: findings.list, ...own };
    if (!root.isLeader) return { ...status, storage: [] };
    const { monitor, clock, control } = this.#options;
    const { sightings } = monitor;
    const map = root.commands.state.map();
    const storage = storageSightings({ ...control, map, sightings, nowMs: clock.monotonicMs() });
    return { ...status, storage, nodeGraceMs: control.nodeGraceMs };
  }

  #endpoint(group: string): AnyEndpoint {
    return group === 'root' ? this.#options.root : this.#indexEndpoint(group);
  }

  #indexEndpoint(group: string): GroupEndpoint<IndexCommandSet> {
    const endpoint = this.#options.indexes.get(group);
    if (endpoint !== undefined) return endpoint;
    // A valid index group may be hosted elsewhere, so redirect the client.
    const isPossible = Number(/^index-(\d+)$/.exec(group)?.[1]) < INDEX_GROUPS_MAX;
    if (!isPossible) throw new StoreError('INVALID_ARGUMENT', { group });
    throw new StoreError('NOT_LEADER', { group, ...this.#hostOf(group) });
  }

  /** Picks another node with a replica of `group`, round-robin, to redirect a client to. */
  #hostOf(group: string): { readonly leader?: string } {
    const { root, nodeId } = this.#options;
    const hosts = root.commands.state
      .metadataNodes()
      .filter((node) => node.nodeId !== nodeId && node.groups?.includes(group));
    this.#hints += 1;
    const host = hosts[this.#hints % hosts.length];
    return host === undefined ? {} : { leader: host.nodeId };
  }

  /** Returns the address of the leader, because the client may not know that node yet. */
  #addressOf(error: StoreError): { readonly host?: string; readonly port?: number } {
    const { leader } = error.detail;
    if (error.code !== 'NOT_LEADER' || typeof leader !== 'string') return {};
    const node = this.#options.root.commands.state.get('metadata', leader);
    return node === null ? {} : { host: node.host, port: node.port };
  }

  #encodeFailure(error: unknown): Buffer {
    if (error instanceof StoreError) {
      const { code } = error;
      const detail = { ...error.detail, ...this.#addressOf(error) };
      return encodeRecord({ ok: false, code, detail } satisfies SessionResponse);
    }
    this.#options.logger.error({ error }, 'request failed with an internal error');
    const code = isResourceExhaustion(error) ? 'UNAVAILABLE' : 'INTERNAL';
    return encodeRecord({ ok: false, code, detail: {} } satisfies SessionResponse);
  }
}

function slotsOf(endpoint: GroupEndpoint<IndexCommandSet> | undefined) {
  if (endpoint === undefined) return undefined;
  const { slots, counters } = endpoint.commands.state;
  const isSweeping = slots.last?.sweepFrom != null;
  const sizeBytes = endpoint.group.snapshotCounts()?.sizeBytes ?? 0;
  return { split: slots.split, isSweeping, versions: counters.versions, sizeBytes };
}

function isInitialized(commands: RootCommandSet): boolean {
  return commands.state.settings() !== null;
}
