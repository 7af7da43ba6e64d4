import {
  backoffMs,
  getOrAdd,
  hasCode,
  isNoQuorum,
  offAbort,
  onAbort,
  refusalError,
  required,
  StoreError,
} from '@azimuth/common';
import type { Clock, ErrorDetail, Logger, Random } from '@azimuth/common';
import { COMMAND_VERSION, decodeRecord, encodeRecord } from '@azimuth/records';
import type {
  BlobWitness,
  BlobWitnesses,
  FailedEntry,
  GroupLeader,
  HeartbeatResult,
  MetadataIntent,
  MetadataIntentResult,
  MetadataNodeEntry,
  MetadataStatus,
  NodeHeartbeat,
  SessionRequest,
  SessionResponse,
  WatchResult,
} from '@azimuth/records';
import { SessionClient } from '@azimuth/rpc';
import type { RpcAccess } from '@azimuth/rpc';

import { parseIndexGroup } from '../view/index-groups';
import { QueueProgress } from '../queue-progress';
import { Attempts } from './attempts';
import { GroupOutages } from './group-outages';
import type { LeaderTable } from './leader-table';
import { localFirstSession } from './local-nodes';
import type { LocalAccess } from './local-nodes';
import type { CallOptions, MetadataClient } from './metadata-client';
import type { NodeAddress } from './node-address';
import { SeenHistory } from './seen-history';
import { SessionTable } from './session-table';
import type { MetadataSession } from './session-table';
import type { SendWatch, WatchRequest } from './shared-watch';

const TIMEOUT_MS = 10_000;
const STATUS_TIMEOUT_MS = 2_000;
const BACKOFF = { baseMs: 25, maxMs: 250 };
/** The backoff doubles only every this many retry rounds, to stay short during an election. */
const ROUNDS_PER_DOUBLING = 4;
/** Retry rounds (enough for an election) on a Raft group's hosts before trying all nodes. */
const ROUNDS_AMONG_HOSTS = 16;
/** How often a command rejected with COMMAND_EXPIRED is resent with a fresh timestamp. */
const REISSUES_MAX = 3;
/** Failures after which another node, or the same node later, may succeed. */
const NODE_FAILURES = [
  'UNAVAILABLE',
  'TIMEOUT',
  'OVERLOADED',
  'UNAUTHENTICATED',
  'PERMISSION_DENIED',
] as const;

const TRANSIENT_ERRORS: ReadonlySet<string> = new Set([
  'OUTCOME_UNKNOWN',
  'UNAVAILABLE',
  'OVERLOADED',
]);

export interface MetadataClientOptions extends RpcAccess {
  /** The first nodes to contact. The cluster tells us of the others. */
  readonly peers: readonly NodeAddress[];
  readonly local?: LocalAccess | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** Called when `nodeId` responded. `groups` is null when it refused to list the leaders. */
export type LeadersListener = (nodeId: string, groups: readonly GroupLeader[] | null) => void;

/** A metadata client that can also watch the root state and the leaders of the groups. */
export type WatchingMetadataClient = MetadataClient &
  Pick<SessionMetadataClient, 'queryLeaders' | 'watch'>;

/** A metadata client that also has the administrative requests of nodes and operators. */
export type MetadataAdministration = WatchingMetadataClient &
  Pick<
    SessionMetadataClient,
    'follow' | 'lead' | 'changeMembers' | 'skipEntry' | 'intend' | 'callNode' | 'statusOf'
  >;

export type MembersRequest = Omit<Extract<SessionRequest, { kind: 'members' }>, 'kind'>;

/** Creates a metadata client with one session to each metadata node. */
export function createMetadataClient(options: MetadataClientOptions): MetadataAdministration {
  const { rpc, tls, local, clusterId, clock, random } = options;
  const seen = local?.nodes.seen ?? new SeenHistory();
  const preface = (): Buffer => encodeRecord(seen.current);
  const open = ({ nodeId, host, port }: NodeAddress): MetadataSession => {
    const expected = { expectedRole: 'metadata', expectedNodeId: nodeId } as const;
    const peer = { host, port, rpc, tls, clusterId, ...expected };
    const remote = new SessionClient(peer, { clock, random, preface });
    return local === undefined ? remote : localFirstSession(nodeId, remote, local, clock);
  };
  const sessions = new Map(options.peers.map((peer) => [peer.nodeId, open(peer)]));
  return new SessionMetadataClient(sessions, { ...options, open, seen });
}

/** The state of one request that all its attempts share. */
interface Request {
  group: string;
  body: Buffer;
  /**
   * The first attempt of a long poll, which the server may hold for `waitMs`. Retries send `body`,
   * which requests an immediate response, because the caller has waited already.
   */
  readonly poll?: { readonly body: Buffer; readonly waitMs: number };
  /** Extra time that the server may need to respond. Added to each attempt's timeout. */
  readonly waitMs: number;
  /** Re-encodes a command rejected for clock skew with a new time. Null for other requests. */
  readonly reissue: ((group: string, nowMs: number) => Buffer) | null;
}

type Verdict = 'hop' | 'retry';

/**
 * The metadata client over gRPC sessions. It follows Raft leaders and retries.
 *
 * F1 A command keeps its id over all attempts, so the state machine applies it once.
 * F2 After an attempt that may have reached a leader, the outcome is uncertain until a response for
 *    the same id arrives. If the deadline passes or the caller aborts before that, the command ends
 *    as OUTCOME_UNKNOWN. CANCELLED means that the command was not applied.
 * F3 A command may be issued again under another id only when it was certainly not applied.
 * F4 A request follows its key to the index group that has split off. That group inherits its
 *    parent's deduplication table, so F1 holds.
 */
export class SessionMetadataClient implements MetadataClient {
  readonly #sessions: SessionTable;
  readonly #leaders: LeaderTable;
  readonly #outages = new GroupOutages();
  readonly #progress = new Map<string, QueueProgress>();
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #seen: SeenHistory | undefined;
  readonly #local: LocalAccess | undefined;
  /** The cluster's time minus our wall clock, when a node last told us. 0 before that. */
  #clockOffsetMs = 0;

  constructor(
    sessions: ReadonlyMap<string, MetadataSession>,
    options: Pick<MetadataClientOptions, 'clock' | 'random' | 'local'> & {
      /**
       * Opens sessions to nodes that are not in `sessions`. Without it only those nodes are used.
       */
      readonly open?: (address: NodeAddress) => MetadataSession;
      readonly seen?: SeenHistory;
    },
  ) {
    this.#sessions = new SessionTable(sessions, options.open ?? null, options.clock);
    this.#leaders = this.#sessions.leaders;
    this.#clock = options.clock;
    this.#random = options.random;
    this.#seen = options.seen;
    this.#local = options.local;
  }

  root: MetadataClient['root'] = (name, args, options) =>
    this.#propose({ group: 'root' }, name, args, options);

  queryRoot: MetadataClient['queryRoot'] = (name, args, options) =>
    this.#query('root', { kind: 'query', group: 'root', name, args }, options);

  index: MetadataClient['index'] = (group, name, args, options) =>
    this.#propose(parseIndexGroup(group), name, args, options);

  queryIndex: MetadataClient['queryIndex'] = (groupName, name, args, options) => {
    const { group, split } = parseIndexGroup(groupName);
    const request = { kind: 'query', group, name, args, sender: options?.sender } as const;
    return this.#query(group, split === undefined ? request : { ...request, split }, options);
  };

  async heartbeat(heartbeat: NodeHeartbeat, options?: CallOptions): Promise<HeartbeatResult> {
    const request = { kind: 'heartbeat' as const, heartbeat };
    const result = await this.#query<HeartbeatResult>('root', request, options);
    this.#seen?.advance(result.history);
    this.follow(result.metadataNodes);
    return result;
  }

  /** Long-polls the root state: resolves at the next change after `since`, or after `waitMs`. */
  async watch(request: WatchRequest, options?: CallOptions): Promise<WatchResult> {
    const send: SendWatch = (fields) => {
      const asked = { kind: 'watch' as const, ...fields, takesSettings: true };
      const poll = { body: encodeRecord(asked), waitMs: fields.waitMs };
      const body = encodeRecord({ ...asked, waitMs: 0 });
      const watch = { group: 'root', body, poll, waitMs: 0, reissue: null };
      return this.#send(watch, options) as Promise<WatchResult>;
    };
    const local = this.#local;
    const part = local?.caller.role === 'gateway' ? 'lead' : 'follow';
    const result = await (local?.nodes.watch[part](request, send, this.#clock) ?? send(request));
    this.#seen?.advance(result.history);
    if (result.kind !== 'unchanged') this.follow(result.map.metadataNodes);
    return result;
  }

  /** Replaces the list of metadata nodes. */
  follow(nodes: readonly MetadataNodeEntry[] | undefined): void {
    this.#sessions.follow(nodes);
  }

  /** Moves the leadership of `group` to `target`. Resolves when the old leader has given it up. */
  async lead(group: string, target: string, options?: CallOptions): Promise<void> {
    await this.#query(group, { kind: 'lead', group, target }, options);
  }

  /** Changes the members of a group. @throws StoreError as `RaftGroup.changeMembership` */
  async changeMembers(request: MembersRequest, options?: CallOptions): Promise<void> {
    await this.#query(request.group, { kind: 'members', ...request }, options);
  }

  /**
   * Makes all replicas of `group` skip an entry that they cannot apply.
   *
   * @throws StoreError PRECONDITION_FAILED unless the leader and a majority have halted there
   */
  async skipEntry(
    group: string,
    { index, term }: FailedEntry,
    options?: CallOptions,
  ): Promise<void> {
    // Use a longer timeout: the leader first asks its peers if they halted, and one may be down.
    await this.#query(group, { kind: 'skip', group, index, term }, options, STATUS_TIMEOUT_MS);
  }

  /** Changes the metadata nodes. @throws StoreError INVALID_ARGUMENT if quorum would be lost */
  intend(
    intent: MetadataIntent,
    isDryRun: boolean,
    options?: CallOptions,
  ): Promise<MetadataIntentResult> {
    return this.#query('root', { kind: 'intent', intent, isDryRun }, options);
  }

  /** Sends a request to one node, once. @throws StoreError the refusal or failure of that node */
  async callNode(nodeId: string, request: SessionRequest, timeoutMs: number): Promise<unknown> {
    const session = this.#sessions.get(nodeId);
    if (session === undefined) throw new StoreError('UNAVAILABLE', { peer: nodeId });
    const body = await session.call(encodeRecord(request), timeoutMs);
    const response = decodeRecord(body) as SessionResponse;
    if (response.ok) return response.result;
    throw refusalError(response);
  }

  async witnessBlobs(
    group: string,
    blobIds: readonly string[],
    options?: CallOptions,
  ): Promise<BlobWitnesses> {
    const request = { kind: 'witness', group: parseIndexGroup(group).group, blobIds } as const;
    const hosts = this.#sessions.hostsOf(request.group);
    const responses = await this.#queryAll(request, options, hosts);
    return { nodeCount: hosts.length, witnesses: responses as BlobWitness[] };
  }

  status: MetadataClient['status'] = async (options) => {
    const only = options?.isRootOnly === true ? this.#sessions.hostsOf('root') : undefined;
    return (await this.#queryAll({ kind: 'status' }, options, only)) as MetadataStatus[];
  };

  /** Returns the status of only these metadata nodes, which avoids a full mesh of connections. */
  async statusOf(nodeIds: readonly string[]): Promise<readonly MetadataStatus[]> {
    return (await this.#queryAll({ kind: 'status' }, undefined, nodeIds)) as MetadataStatus[];
  }

  /**
   * Asks metadata nodes who leads each Raft group, and calls `listener` per response. Returns the
   * ids of the nodes asked. Nodes with an unknown address are skipped. Unless `only` is set, asks:
   * - the voters of the `root` group;
   * - for each group on other nodes, its leader, or all its hosts if no known leader responds.
   */
  queryLeaders(
    listener: LeadersListener,
    options?: CallOptions & { readonly isBusy?: boolean; readonly only?: readonly NodeAddress[] },
  ): readonly string[] {
    const { isBusy = false, only } = options ?? {};
    for (const node of only ?? [])
      if (this.#sessions.get(node.nodeId) === undefined) this.#sessions.learn(node);
    const body = encodeRecord({ kind: 'leaders', isBusy } satisfies SessionRequest);
    const timeoutMs = options?.timeoutMs ?? STATUS_TIMEOUT_MS;
    const spread = only === undefined ? this.#sessions.spreadGroups : [];
    const query = async (nodeId: string, session: MetadataSession): Promise<void> => {
      let groups: GroupLeader[] | null = null;
      try {
        const response = decodeRecord(await session.call(body, timeoutMs)) as SessionResponse;
        if (response.ok) groups = response.result as GroupLeader[];
        listener(nodeId, groups);
      } finally {
        for (const name of spread) {
          const isLeader = groups?.some(({ group, leader }) => group === name && leader === nodeId);
          if (isLeader === true) this.#leaders.set(name, nodeId);
          else this.#leaders.forget(name, nodeId);
        }
      }
    };
    const asked = this.#sessions.byNode([
      ...(only?.map(({ nodeId }) => nodeId) ?? this.#sessions.hostsOf('root')),
      ...spread.flatMap((group) => this.#leaders.get(group) ?? this.#sessions.hostsOf(group)),
    ]);
    void Promise.allSettled(asked.map((each) => query(...each)));
    return asked.map(([nodeId]) => nodeId);
  }

  close(): Promise<void> {
    this.#sessions.close();
    return Promise.resolve();
  }

  /** Sends a request to all nodes, or to `only`. Returns the successful results; never rejects. */
  async #queryAll(
    request: SessionRequest,
    options: CallOptions | undefined,
    only?: readonly string[],
  ): Promise<unknown[]> {
    const body = encodeRecord(request);
    const timeoutMs = options?.timeoutMs ?? STATUS_TIMEOUT_MS;
    const responses = await Promise.allSettled(
      this.#sessions.byNode(only).map(([, session]) => session.call(body, timeoutMs)),
    );
    return responses
      .filter((outcome) => outcome.status === 'fulfilled')
      .map((outcome) => decodeRecord(outcome.value) as SessionResponse)
      .filter((response) => response.ok)
      .map((response) => response.result);
  }

  #propose<Result>(
    { group, split }: ReturnType<typeof parseIndexGroup>,
    name: string,
    args: unknown,
    options: CallOptions | undefined,
  ): Promise<Result> {
    const issue = (to: string, issuedMs: number): Buffer => {
      const commandId = this.#random.bytes(16).toString('hex');
      const plain = { version: COMMAND_VERSION, name, commandId, issuedMs, args };
      const command = split === undefined ? plain : { ...plain, split };
      const request: SessionRequest = { kind: 'propose', group: to, command };
      return encodeRecord(options?.onLogIndex === undefined ? request : wantingIndex(request));
    };
    const body = issue(group, Math.floor(this.#clock.wallMs()) + this.#clockOffsetMs);
    return this.#send({ group, waitMs: 0, body, reissue: issue }, options) as Promise<Result>;
  }

  #query<Result>(
    group: string,
    request: SessionRequest,
    options: CallOptions | undefined,
    waitMs = 0,
  ): Promise<Result> {
    const body = encodeRecord(options?.onLogIndex === undefined ? request : wantingIndex(request));
    return this.#send({ group, waitMs, body, reissue: null }, options) as Promise<Result>;
  }

  #send(request: Request, options: CallOptions | undefined): Promise<unknown> {
    const signal = options?.signal;
    const attempts = new Attempts();
    if (signal === undefined) return this.#attemptAll(request, attempts, options);
    if (signal.aborted) return Promise.reject(new StoreError('CANCELLED'));
    return new Promise((resolve, reject) => {
      const giveUp = (): void => reject(attempts.abandonedError(request.reissue !== null));
      onAbort(signal, giveUp);
      const settle =
        <T>(take: (value: T) => void) =>
        (value: T): void => {
          offAbort(signal, giveUp);
          take(value);
        };
      this.#attemptAll(request, attempts, options).then(settle(resolve), settle(reject));
    });
  }

  async #attemptAll(
    request: Request,
    attempts: Attempts,
    options: CallOptions | undefined,
  ): Promise<unknown> {
    const startMs = this.#clock.monotonicMs();
    for (let { poll } = request; ; poll = undefined) {
      const { body, waitMs } = poll ?? request;
      const deadlineMs = this.#deadlineMs(request, attempts, startMs, options);
      const leftMs = deadlineMs - this.#clock.monotonicMs();
      if (leftMs <= 0 || options?.signal?.aborted === true) {
        const error = attempts.finalError(request.reissue !== null);
        if (isNoQuorum(error))
          this.#outages.noteFailure(request.group, startMs, deadlineMs - leftMs);
        throw error;
      }
      const nodeId = this.#leaders.choose(request.group, attempts.failed, () =>
        this.#candidates(request.group, attempts),
      );
      const session = required(this.#sessions.get(nodeId), 'session');
      let response: SessionResponse;
      try {
        const timeoutMs = Math.min(leftMs, waitMs + attempts.timeoutMsOf(nodeId));
        attempts.isInFlight = true;
        response = decodeRecord(await session.call(body, timeoutMs, waitMs)) as SessionResponse;
      } catch (error) {
        if (!hasCode(error, ...NODE_FAILURES)) throw error;
        this.#leaders.forget(request.group, nodeId);
        attempts.note(nodeId, error, error.detail['sent'] !== false);
        await this.#pause(request, attempts, deadlineMs);
        continue;
      }
      reportLogIndex(request, response, attempts, options);
      if (isFromLeader(response)) this.#outages.noteLeader(request.group);
      if (response.ok) {
        this.#leaders.set(request.group, nodeId);
        this.#progressOf(request).noteCompletion(this.#clock.monotonicMs());
        return response.result;
      }
      const verdict = this.#handleRefusal(request, nodeId, response, attempts);
      if (verdict === 'retry') await this.#pause(request, attempts, deadlineMs);
    }
  }

  /** Returns a request's deadline. Without `timeoutMs`, it extends while the group progresses. */
  #deadlineMs(
    request: Request,
    attempts: Attempts,
    startMs: number,
    options?: CallOptions,
  ): number {
    if (options?.timeoutMs !== undefined) return startMs + options.timeoutMs;
    const deadlineMs = startMs + TIMEOUT_MS;
    return attempts.hasTimedOut ? this.#progressOf(request).extend(deadlineMs) : deadlineMs;
  }

  #progressOf({ group }: Request): QueueProgress {
    return getOrAdd(this.#progress, group, () => new QueueProgress());
  }

  /** Decides how to retry after a node's error response. @throws StoreError if not retryable */
  #handleRefusal(
    request: Request,
    nodeId: string,
    response: Extract<SessionResponse, { ok: false }>,
    attempts: Attempts,
  ): Verdict {
    const error = refusalError(response);
    const { code } = error;
    if (code === 'NOT_LEADER') {
      attempts.note(nodeId, error, false);
      const { leader } = response.detail;
      const isKnown = typeof leader === 'string' && this.#isReachable(leader, response.detail);
      if (!isKnown || attempts.failed.has(leader)) {
        this.#leaders.forget(request.group, nodeId);
        return 'retry';
      }
      this.#leaders.set(request.group, leader);
      return 'hop';
    }
    const { group } = error.detail;
    if (code === 'WRONG_GROUP' && typeof group === 'string') {
      request.group = group;
      request.body = encodeRecord({ ...(decodeRecord(request.body) as object), group });
      attempts.isRerouted = true;
      attempts.isInFlight = false;
      attempts.failed.clear();
      return 'hop';
    }
    if (code === 'COMMAND_EXPIRED') return this.#reissue(request, error, attempts);
    // DISK_FULL tells the caller that nothing changed, so retry if an earlier attempt may have.
    const isOver = code === 'DISK_FULL' ? !attempts.isUncertain : !TRANSIENT_ERRORS.has(code);
    if (isOver) throw error;
    this.#leaders.forget(request.group, nodeId);
    attempts.note(nodeId, error, code === 'OUTCOME_UNKNOWN');
    if (code === 'UNAVAILABLE' && 'reason' in error.detail) attempts.reasons.set(nodeId, error);
    return 'retry';
  }

  /** True when we have a session to the node, or can open one to the address in the redirect. */
  #isReachable(nodeId: string, { host, port }: ErrorDetail): boolean {
    if (this.#sessions.get(nodeId) !== undefined) return true;
    if (typeof host !== 'string' || typeof port !== 'number') return false;
    return this.#sessions.learn({ nodeId, host, port });
  }

  /** After a rejection for clock skew, retries the command with the server's time from `error`. */
  #reissue(request: Request, error: StoreError, attempts: Attempts): Verdict {
    const { nowMs } = error.detail;
    if (request.reissue === null || typeof nowMs !== 'number' || attempts.reissues >= REISSUES_MAX)
      throw error;
    if (attempts.isUncertain) throw new StoreError('OUTCOME_UNKNOWN', {}, error);
    attempts.reissues += 1;
    this.#clockOffsetMs = nowMs - Math.floor(this.#clock.wallMs());
    request.body = request.reissue(request.group, nowMs);
    return 'hop';
  }

  /** The nodes to try: the Raft group's known hosts, and later all nodes, in case it has moved. */
  #candidates(group: string, { rounds }: Attempts): readonly string[] {
    if (rounds < ROUNDS_AMONG_HOSTS) return this.#sessions.hostsOf(group);
    return this.#sessions.byNode().map(([nodeId]) => nodeId);
  }

  /** Backs off between retry rounds. @throws StoreError when the group is known to be leaderless */
  async #pause({ group, reissue }: Request, attempts: Attempts, deadlineMs: number): Promise<void> {
    // Back off only after all candidate nodes have been tried.
    if (this.#candidates(group, attempts).some((nodeId) => !attempts.failed.has(nodeId))) return;
    const step = this.#outages.nextStep(group, this.#clock.monotonicMs());
    if (step === 'fail') throw attempts.finalError(reissue !== null);
    attempts.failed.clear();
    if (step === 'ask-all') {
      attempts.rounds = ROUNDS_AMONG_HOSTS;
      return;
    }
    const delayMs = backoffMs(attempts.rounds / ROUNDS_PER_DOUBLING, BACKOFF, this.#random);
    attempts.rounds += 1;
    await this.#clock.sleep(Math.min(delayMs, deadlineMs - this.#clock.monotonicMs()));
  }
}

function isFromLeader(response: SessionResponse): boolean {
  return response.ok || !['NOT_LEADER', 'UNAVAILABLE', 'OUTCOME_UNKNOWN'].includes(response.code);
}

function reportLogIndex(
  request: Request,
  response: SessionResponse,
  attempts: Attempts,
  options: CallOptions | undefined,
): void {
  const { logIndex } = response;
  if (logIndex === undefined || options?.onLogIndex === undefined) return;
  if (!response.ok && response.code === 'WRONG_GROUP') return;
  // True if this may be the cached result of an earlier attempt, whose log index is unknown.
  const isKept = request.reissue !== null && attempts.isUncertain;
  options.onLogIndex(isKept || attempts.isRerouted ? null : logIndex);
}

function wantingIndex(request: SessionRequest): SessionRequest {
  const { kind } = request;
  return kind === 'propose' || kind === 'query' ? { ...request, wantsIndex: true } : request;
}
