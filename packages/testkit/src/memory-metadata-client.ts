import {
  encodeEntry,
  GroupStateMachine,
  HybridClock,
  IndexCommandSet,
  MemoryKeyValueStore,
  queryIndex,
  queryRoot,
  RootCommandSet,
  watchResult,
} from '@azimuth/catalog';
import type { CommandSetFactory } from '@azimuth/catalog';
import { IdentityTable, SuspectDisks } from '@azimuth/cluster-client';
import type {
  CallOptions,
  ClusterView,
  IdentitySnapshot,
  MetadataAdministration,
  MetadataClient,
} from '@azimuth/cluster-client';
import { offAbort, onAbort, refusalError, required, StoreError } from '@azimuth/common';
import type { Clock, Random } from '@azimuth/common';
import type { ClusterMap, ClusterSettings } from '@azimuth/placement';
import { checkCommand, COMMAND_VERSION, decodeRecord, encodeRecord } from '@azimuth/records';
import type {
  BlobWitnesses,
  BucketRecord,
  Command,
  HeartbeatResult,
  MetadataStatus,
  NodeHeartbeat,
  SessionResponse,
} from '@azimuth/records';

import { makeMetadataStatus, makeReplicaStatus } from './metadata-status';

export interface MemoryMetadataOptions {
  readonly settings: ClusterSettings;
  readonly clock: Clock;
  readonly random: Random;
  readonly onApplied?: (applied: AppliedEntry) => void;
}

export interface AppliedEntry {
  readonly kind: 'root' | 'index';
  /** The command before serialization. `data` holds the bytes of its log entry. */
  readonly command: Command;
  readonly data: Buffer;
  readonly response: Buffer;
}

interface MemoryGroup<T extends RootCommandSet | IndexCommandSet> {
  readonly machine: GroupStateMachine<T>;
  nextIndex: number;
  /** The last command. The next command waits for it. */
  tail: Promise<unknown>;
}

/**
 * The metadata service without Raft, network and disk. It runs the real state machines in this
 * process, so all their rules apply, but every command commits immediately. For tests of gateways
 * and curators.
 */
export class MemoryMetadataClient implements MetadataClient {
  readonly #root: MemoryGroup<RootCommandSet>;
  readonly #indexes: ReadonlyMap<string, MemoryGroup<IndexCommandSet>>;
  readonly #options: MemoryMetadataOptions;
  readonly #hybridClock: HybridClock;
  readonly #heartbeats = new Map<string, NodeHeartbeat>();
  readonly view: ClusterView;

  private constructor(
    options: MemoryMetadataOptions,
    root: MemoryGroup<RootCommandSet>,
    indexes: ReadonlyMap<string, MemoryGroup<IndexCommandSet>>,
  ) {
    this.#options = options;
    this.#hybridClock = new HybridClock(options.clock);
    this.#root = root;
    this.#indexes = indexes;
    this.view = new MemoryClusterView(root.machine.commands, options.clock);
  }

  /** Creates an initialized cluster. Tests then register nodes and open placement groups. */
  static async create(options: MemoryMetadataOptions): Promise<MemoryMetadataClient> {
    const root = await openGroup((records, counters) => new RootCommandSet(records, counters));
    const indexes = new Map<string, MemoryGroup<IndexCommandSet>>();
    for (let group = 0; group < options.settings.indexGroups; group += 1) {
      indexes.set(
        `index-${group}`,
        await openGroup((records, counters) => new IndexCommandSet(records, counters)),
      );
    }
    const client = new MemoryMetadataClient(options, root, indexes);
    await client.root('InitializeCluster', { settings: options.settings });
    return client;
  }

  root: MetadataClient['root'] = (name, args, options) =>
    this.#propose('root', this.#root, this.#command(name, args), options);

  queryRoot: MetadataClient['queryRoot'] = (name, args, options) =>
    this.#query(options, () => queryRoot(this.#root.machine.commands.state, name, args));

  index: MetadataClient['index'] = (group, name, args, options) =>
    this.#propose('index', this.#indexGroup(group), this.#command(name, args), options);

  queryIndex: MetadataClient['queryIndex'] = (group, name, args, options) => {
    const { machine } = this.#indexGroup(group);
    return this.#query(options, () => queryIndex(machine.commands.state, name, args));
  };

  /** Returns cluster metadata changes without long polling: at once, even if there are none. */
  watch: MetadataAdministration['watch'] = (request) =>
    this.#query(undefined, () => watchResult(this.#root.machine.commands, request));

  heartbeat(heartbeat: NodeHeartbeat): Promise<HeartbeatResult> {
    this.#heartbeats.set(heartbeat.nodeId, heartbeat);
    const node = this.#root.machine.commands.state.get('node', heartbeat.nodeId);
    return Promise.resolve({ isRegistered: node?.incarnation === heartbeat.incarnation });
  }

  async witnessBlobs(group: string, blobIds: readonly string[]): Promise<BlobWitnesses> {
    const { machine, tail } = this.#indexGroup(group);
    await tail;
    const { blobs } = machine.commands.state;
    const isReferenced = blobIds.map((blobId) => blobs.find(blobId) !== null);
    const witness = { nodeId: 'memory', appliedMs: machine.nowMs, isReferenced };
    return { nodeCount: 1, witnesses: [witness] };
  }

  status(): Promise<readonly MetadataStatus[]> {
    const groups = [['root', this.#root] as const, ...this.#indexes].map(([group, { machine }]) => {
      const index = machine.lastApplied();
      const status = makeReplicaStatus({
        group,
        leader: 'memory',
        commitIndex: index,
        lastApplied: index,
      });
      return { ...status, membership: { ...status.membership, voters: ['memory'] } };
    });
    const storage = [...this.#heartbeats.values()].map((heartbeat) => ({ ...heartbeat, ageMs: 0 }));
    const zone = this.#root.machine.commands.state.map().settings.zones[0] ?? '';
    return Promise.resolve([makeMetadataStatus({ nodeId: 'memory', zone, groups, storage })]);
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #command<Name extends string>(name: Name, args: unknown): Command<Name> {
    return {
      version: COMMAND_VERSION,
      name,
      commandId: this.#options.random.bytes(16).toString('hex'),
      issuedMs: Math.floor(this.#options.clock.wallMs()),
      args,
    };
  }

  async #propose<Result>(
    kind: 'root' | 'index',
    group: MemoryGroup<RootCommandSet | IndexCommandSet>,
    command: Command,
    options: CallOptions | undefined,
  ): Promise<Result> {
    throwIfAborted(options);
    checkCommand(kind, decodeRecord(encodeRecord(command)));
    const data = encodeEntry(this.#hybridClock.now(), command);
    const index = group.nextIndex;
    group.nextIndex += 1;
    const responses = group.tail.then(() => group.machine.apply([{ index, term: 1, data }]));
    group.tail = responses;
    const encoded = required((await responses)[0], 'response');
    this.#options.onApplied?.({ kind, command, data, response: encoded });
    return unwrap(encoded) as Result;
  }

  /** Runs a query, and serializes its result so that the values match those over the network. */
  async #query<Result>(
    options: CallOptions | undefined,
    read: () => Result | Promise<Result>,
  ): Promise<Result> {
    throwIfAborted(options);
    await Promise.all([this.#root, ...this.#indexes.values()].map(({ tail }) => tail));
    return decodeRecord(encodeRecord(await read())) as Result;
  }

  #indexGroup(group: string): MemoryGroup<IndexCommandSet> {
    const found = this.#indexes.get(group);
    if (found === undefined) throw new StoreError('INVALID_ARGUMENT', { group });
    return found;
  }
}

class MemoryClusterView implements ClusterView {
  readonly #commands: RootCommandSet;
  readonly #clock: Clock;
  readonly #suspects: SuspectDisks;
  #identities = IdentityTable.of(0, []);

  constructor(commands: RootCommandSet, clock: Clock) {
    this.#commands = commands;
    this.#clock = clock;
    this.#suspects = new SuspectDisks(clock);
  }

  map(): ClusterMap {
    return this.#commands.state.map();
  }

  bucket(name: string): Promise<BucketRecord | null> {
    return Promise.resolve(this.#commands.state.get('bucket', name));
  }

  knownBucket(name: string): BucketRecord | null {
    return this.#commands.state.get('bucket', name) ?? null;
  }

  buckets(): Iterable<BucketRecord> {
    return this.#commands.state.all('bucket');
  }

  changedBuckets(sinceVersion: number): Iterable<string> | null {
    const changes = this.#commands.watchLog.since(sinceVersion);
    return changes && (changes.get('bucket') ?? []);
  }

  documents(): ReadonlyMap<string, string> {
    return new Map([...this.#commands.state.all('document')].map(([name, text]) => [name, text]));
  }

  identities(): IdentitySnapshot {
    const { state } = this.#commands;
    const { identityRevision } = state.counters;
    if (this.#identities.revision !== identityRevision) {
      this.#identities = IdentityTable.of(identityRevision, state.all('identity'));
    }
    return this.#identities;
  }

  ageMs(): number {
    return 0;
  }

  waitForChange(timeoutMs: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const finish = (): void => {
        stopWaiting();
        cancelTimer();
        offAbort(signal, finish);
        resolve();
      };
      const stopWaiting = this.#commands.watchLog.onChange(finish);
      const cancelTimer = this.#clock.schedule(timeoutMs, finish);
      onAbort(signal, finish);
    });
  }

  reportDiskFailure(diskId: string): void {
    this.#suspects.report(diskId);
  }

  isSuspect(diskId: string): boolean {
    return this.#suspects.has(diskId);
  }
}

async function openGroup<T extends RootCommandSet | IndexCommandSet>(
  create: CommandSetFactory<T>,
): Promise<MemoryGroup<T>> {
  const machine = await GroupStateMachine.open(new MemoryKeyValueStore(), create);
  return { machine, nextIndex: 1, tail: Promise.resolve() };
}

function throwIfAborted(options: CallOptions | undefined): void {
  if (options?.signal?.aborted === true) throw new StoreError('CANCELLED');
}

function unwrap(encoded: Buffer): unknown {
  const response = decodeRecord(encoded) as SessionResponse;
  if (response.ok) return response.result;
  throw refusalError(response);
}
