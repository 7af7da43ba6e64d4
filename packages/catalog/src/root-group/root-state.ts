import { getOrAdd, invalidArgument } from '@azimuth/common';
import type { WatchLog } from '@azimuth/common';
import type {
  ClusterMap,
  ClusterSettings,
  DiskEntry,
  Intent,
  PlacementGroup,
  RegionState,
  StorageNodeEntry,
} from '@azimuth/placement';
import { decodeRecord, usageOf } from '@azimuth/records';
import type {
  BucketRecord,
  BucketScan,
  DeletedBucket,
  Epoch,
  GroupCheck,
  IdentityEntry,
  LeaseRecord,
  MetadataNodeEntry,
  RepairRecord,
  RootCommands,
  UsageReport,
} from '@azimuth/records';

import type { CommandHandlers } from '../command-context';
import type { Counters } from '../counters';
import type { CheckedStore } from '../engine/checked-store';
import { bucketCharge, documentCharge, identityCharge, RootQuotas } from './root-quotas';
import type { Charge, DocumentRecord } from './root-quotas';

/** The types of the records that the root Raft group stores, by kind. */
export interface RootRecords {
  readonly settings: ClusterSettings;
  readonly node: StorageNodeEntry;
  readonly disk: DiskEntry;
  readonly group: PlacementGroup;
  readonly bucket: BucketRecord;
  /** A deleted bucket that can still be restored, keyed by its id. See `deleted-buckets.ts`. */
  readonly deleted: BucketRecord & DeletedBucket & { readonly isEmpty?: true };
  readonly lease: LeaseRecord;
  /** The latest repair report and verification request. A singleton, keyed by ''. */
  readonly repair: RepairRecord;
  /** The progress of checking a placement group's shards, keyed by `pgId/kind`. */
  readonly check: GroupCheck;
  readonly metadata: MetadataNodeEntry;
  /** An operator's request to take hardware out of service, keyed by `intentKey`. */
  readonly intent: Intent;
  /** An IAM record, keyed by `kind/name`. */
  readonly identity: IdentityEntry;
  /** The log index of the last change to an account's IAM records, keyed by account. */
  readonly revision: number;
  readonly scan: BucketScan;
  readonly document: DocumentRecord;
  /** Whether the region is active or passive. A singleton, keyed by ''. */
  readonly region: RegionState;
  /** The root Raft group's recent terms, one `Epoch` each. Stored as one record with the key ''. */
  readonly epochs: readonly Epoch[];
  /** The latest storage usage report. A singleton, keyed by ''. */
  readonly usage: UsageReport;
}

export type RootHandlers = CommandHandlers<RootState, RootCommands>;
export type RootKind = keyof RootRecords;
type Mirror = { [Kind in RootKind]: Map<string, RootRecords[Kind]> };

const LETTERS: Readonly<Record<RootKind, string>> = {
  settings: 'S',
  node: 'N',
  disk: 'D',
  group: 'G',
  bucket: 'B',
  deleted: 'X',
  lease: 'L',
  repair: 'P',
  check: 'K',
  metadata: 'M',
  intent: 'T',
  identity: 'I',
  revision: 'V',
  scan: 'W',
  document: 'O',
  region: 'R',
  epochs: 'E',
  usage: 'U',
};
const KINDS = Object.keys(LETTERS) as RootKind[];
/** Computes the quota charge for each kind of record that tenants can add. */
const CHARGES: { readonly [Kind in RootKind]?: (record: RootRecords[Kind]) => Charge } = {
  bucket: bucketCharge,
  deleted: bucketCharge,
  identity: identityCharge,
  document: documentCharge,
};
/** Record kinds that are not pushed to cluster map watchers. Their few users query them. */
const UNWATCHED: readonly RootKind[] = [
  'check',
  'deleted',
  'epochs',
  'lease',
  'repair',
  'revision',
  'scan',
];

/**
 * The root group's state. It is small, so it is fully mirrored in memory, write-through. Records
 * are immutable, so callers may hold on to them.
 */
export class RootState {
  readonly counters: Counters;
  readonly quotas = new RootQuotas();
  /** `serialOf` the log entry being applied. Watchers see it as the version of the changes. */
  entryIndex = 0;
  /**
   * Log index of the last `MarkHistory` that this process applied. That no-op advances the root log
   * after object writes, so that a rollback of those writes is detectable. Kept only in memory.
   */
  markIndex = 0;
  readonly #records: CheckedStore;
  readonly #watchLog: WatchLog;
  readonly #mirror = Object.fromEntries(KINDS.map((kind) => [kind, new Map()])) as Mirror;
  /** Record kinds whose in-memory records are not sorted by name yet. */
  readonly #unordered = new Set<RootKind>(KINDS);
  readonly #runningScans = new Set<BucketScan>();
  readonly #openChecks = new Set<GroupCheck>();
  #map: ClusterMap | null = null;
  /** Cached fields of the cluster map, by record kind. Planners detect changes by `!==`. */
  readonly #parts = new Map<RootKind, unknown>();

  constructor(records: CheckedStore, counters: Counters, watchLog: WatchLog) {
    this.#records = records;
    this.counters = counters;
    this.#watchLog = watchLog;
  }

  get<Kind extends RootKind>(kind: Kind, name: string): RootRecords[Kind] | null {
    return this.#mirror[kind].get(name) ?? null;
  }

  /** Returns the records sorted by name, so that commands iterate alike on all Raft replicas. */
  all<Kind extends RootKind>(kind: Kind): IterableIterator<RootRecords[Kind]> {
    return this.#ordered(kind).values();
  }

  /** Returns a copy of the names and records, in the order of {@link all}. */
  entries<Kind extends RootKind>(kind: Kind): [string, RootRecords[Kind]][] {
    return [...this.#ordered(kind)];
  }

  put<Kind extends RootKind>(kind: Kind, name: string, record: RootRecords[Kind]): void {
    const mirror = this.#mirror[kind];
    if (!mirror.has(name)) this.#unordered.add(kind);
    this.#count(kind, this.get(kind, name), -1);
    mirror.set(name, record);
    this.#count(kind, record, 1);
    this.#records.putRecord(rootKey(kind, name), record);
    this.#changed(kind, name);
  }

  delete(kind: RootKind, name: string): void {
    this.#count(kind, this.get(kind, name), -1);
    if (!this.#mirror[kind].delete(name)) return;
    this.#records.delete(rootKey(kind, name));
    this.#changed(kind, name);
  }

  bucketWithId(bucketId: string): BucketRecord | null {
    const byId = () => new Map(Array.from(this.all('bucket'), (each) => [each.bucketId, each]));
    return this.#part('bucket', byId).get(bucketId) ?? null;
  }

  /** The unfinished bucket scans, least recently checkpointed first. */
  runningScans(): BucketScan[] {
    return [...this.#runningScans].sort((a, b) => a.revision - b.revision);
  }

  /** Returns the unfinished background checks of placement groups' shards, unordered. */
  openChecks(): Iterable<GroupCheck> {
    return this.#openChecks;
  }

  metadataNodes(): MetadataNodeEntry[] {
    return [...this.#mirror.metadata.values()].sort((a, b) => (a.nodeId < b.nodeId ? -1 : 1));
  }

  /** The root Raft group's recent terms, each with its first log index, oldest first. */
  epochs(): readonly Epoch[] {
    return this.get('epochs', '') ?? [];
  }

  settings(): ClusterSettings | null {
    return this.get('settings', '');
  }

  /**
   * Returns the current map. It is the same object until the map changes.
   *
   * @throws StoreError INVALID_ARGUMENT before InitializeCluster
   */
  map(): ClusterMap {
    const groups = (): ClusterMap['groups'] =>
      new Map(Array.from(this.all('group'), (group) => [group.pgId, group]));
    return (this.#map ??= this.#mapWith(this.#part('group', groups)));
  }

  #mapWith(groups: ClusterMap['groups']): ClusterMap {
    const settings = this.settings();
    if (settings === null) throw invalidArgument('the cluster is not initialized');
    const regionState = this.get('region', '');
    const usage = this.get('usage', '');
    return {
      version: this.counters.mapVersion,
      settings,
      nodes: this.#part('node', () => new Map(this.#ordered('node'))),
      disks: this.#part('disk', () => new Map(this.#ordered('disk'))),
      groups,
      intents: this.#part('intent', () => new Map(this.#ordered('intent'))),
      ...(usage === null ? {} : { usage: this.#part('usage', () => usageOf(usage)) }),
      ...(regionState === null ? {} : { regionState }),
    };
  }

  /** The cluster map without its placement groups, which are many and costly to collect. */
  hardware(): ClusterMap {
    return this.#mapWith(new Map());
  }

  #part<Part>(kind: RootKind, make: () => Part): Part {
    return getOrAdd(this.#parts, kind, make) as Part;
  }

  async load(): Promise<void> {
    const loaded = [];
    for (const kind of KINDS) loaded.push([kind, await this.#readKind(kind)] as const);
    // Swap in all records at once, so that no reader sees a partial load.
    Object.assign(this.#mirror, Object.fromEntries(loaded));
    this.quotas.clear();
    this.#runningScans.clear();
    this.#openChecks.clear();
    for (const kind of KINDS) {
      this.#unordered.add(kind);
      for (const record of this.#mirror[kind].values()) this.#count(kind, record, 1);
    }
    this.#map = null;
    this.#parts.clear();
    // Wake the watchers last: they read at once, and must see the fully loaded state.
    this.#watchLog.restart(this.counters.mapVersion);
  }

  async #readKind(kind: RootKind): Promise<Map<string, unknown>> {
    const mirror = new Map<string, unknown>();
    const letter = LETTERS[kind].charCodeAt(0);
    const keys = { from: Buffer.from([letter]), to: Buffer.from([letter + 1]) };
    await this.#records.readAll(keys, (key, content) => {
      mirror.set(key.toString('utf8', 1), decodeRecord(content));
    });
    return mirror;
  }

  /** Returns a kind's records sorted by name, since insertion order differs between replicas. */
  #ordered<Kind extends RootKind>(kind: Kind): ReadonlyMap<string, RootRecords[Kind]> {
    if (this.#unordered.delete(kind)) {
      const entries = [...this.#mirror[kind]].sort(([a], [b]) => (a < b ? -1 : 1));
      this.#mirror[kind] = new Map(entries) as Mirror[Kind];
    }
    return this.#mirror[kind];
  }

  #count<Kind extends RootKind>(kind: Kind, record: RootRecords[Kind] | null, sign: 1 | -1): void {
    const charge = record === null ? undefined : CHARGES[kind]?.(record);
    if (charge !== undefined) this.quotas.count(charge, sign);
    const scan = kind === 'scan' ? (record as BucketScan | null) : null;
    if (scan?.finishedMs === null) this.#runningScans[sign > 0 ? 'add' : 'delete'](scan);
    const check = kind === 'check' ? (record as GroupCheck | null) : null;
    if (check?.doneMs === null) this.#openChecks[sign > 0 ? 'add' : 'delete'](check);
  }

  #changed(kind: RootKind, name: string): void {
    if (UNWATCHED.includes(kind)) return;
    this.#map = null;
    this.#parts.delete(kind);
    this.counters.mapVersion = this.entryIndex;
    this.#watchLog.add(this.entryIndex, kind, name);
  }
}

function rootKey(kind: RootKind, name: string): Buffer {
  return Buffer.from(LETTERS[kind] + name, 'utf8');
}
