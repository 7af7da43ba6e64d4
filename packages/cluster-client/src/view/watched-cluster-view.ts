import {
  backoffMs,
  getOrAdd,
  hasCode,
  noQuorum,
  offAbort,
  onAbort,
  StoreError,
  WatchLog,
} from '@azimuth/common';
import type { Clock, Logger, Random } from '@azimuth/common';
import { intentKey } from '@azimuth/placement';
import type { ClusterMap, Intent, StorageNodeEntry } from '@azimuth/placement';
import { usageOf } from '@azimuth/records';
import type {
  BucketRecord,
  ClusterMapDelta,
  ClusterMapDocument,
  WatchResult,
} from '@azimuth/records';

import type { WatchingMetadataClient } from '../metadata/session-metadata-client';
import { SuspectDisks } from '../storage/suspect-disks';
import type { ClusterView, IdentitySnapshot } from './cluster-view';
import { IdentityTable } from './identity-table';

/**
 * Longest wait of one long poll for cluster map changes. Must stay below `CUT_OFF_AGE_MS`, or a
 * quiet poll would make this process think that it has lost contact with the metadata leader.
 */
const WATCH_WAIT_MS = 2_000;
const WATCH_TIMEOUT_MS = 5_000;
const BACKOFF = { baseMs: 50, maxMs: 500 };

export interface ClusterViewOptions {
  readonly metadata: WatchingMetadataClient;
  /** True to also watch the IAM identities, which only gateways may do. */
  readonly withIdentities?: boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export interface ClosableClusterView extends ClusterView {
  close(): void;
}

/** Creates a view that a long poll on the root leader keeps current until `close`. */
export function createClusterView(options: ClusterViewOptions): ClosableClusterView {
  const view = new WatchedClusterView(options);
  void view.run();
  return view;
}

/** A cluster view fed by long polls. Its maps are immutable, so readers may keep them. */
export class WatchedClusterView implements ClosableClusterView {
  readonly #options: ClusterViewOptions;
  #map: ClusterMap | null = null;
  #buckets = new Map<string, BucketRecord>();
  readonly #changes = new WatchLog();
  #identities = IdentityTable.of(0, []);
  #documents: ReadonlyMap<string, string> = new Map();
  /** The latest monotonic time at which this view is known to have matched the leader's state. */
  #confirmedMs = -Infinity;
  #isQuiesced = false;
  #isClosed = false;
  #waiting = new Set<() => void>();
  readonly #suspects: SuspectDisks;
  readonly #lookups = new Map<string, Promise<BucketRecord | null>>();

  constructor(options: ClusterViewOptions) {
    this.#options = options;
    this.#suspects = new SuspectDisks(options.clock);
  }

  map(): ClusterMap {
    if (this.#map === null) throw noQuorum();
    return this.#map;
  }

  async bucket(name: string, signal?: AbortSignal): Promise<BucketRecord | null> {
    const known = this.#buckets.get(name);
    if (known !== undefined) return known;
    if (signal?.aborted === true) throw new StoreError('CANCELLED');
    // All callers share one lookup, so the signal of the first caller must not end it.
    return getOrAdd(this.#lookups, name, () =>
      this.#options.metadata
        .queryRoot('GetBucket', { name })
        .finally(() => this.#lookups.delete(name)),
    );
  }

  knownBucket(name: string): BucketRecord | null {
    return this.#buckets.get(name) ?? null;
  }

  buckets(): Iterable<BucketRecord> {
    return this.#buckets.values();
  }

  changedBuckets(sinceVersion: number): Iterable<string> | null {
    const changes = this.#changes.since(sinceVersion);
    return changes && (changes.get('bucket') ?? []);
  }

  documents(): ReadonlyMap<string, string> {
    return this.#documents;
  }

  identities(): IdentitySnapshot {
    return this.#identities;
  }

  ageMs(): number {
    return this.#options.clock.monotonicMs() - this.#confirmedMs;
  }

  get isQuiesced(): boolean {
    return this.#isQuiesced;
  }

  waitForChange(timeoutMs: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const finish = (): void => {
        cancelTimer();
        this.#waiting.delete(finish);
        offAbort(signal, finish);
        resolve();
      };
      const cancelTimer = this.#options.clock.schedule(timeoutMs, finish);
      this.#waiting.add(finish);
      onAbort(signal, finish);
    });
  }

  reportDiskFailure(diskId: string): void {
    this.#suspects.report(diskId);
  }

  isSuspect(diskId: string): boolean {
    return this.#suspects.has(diskId);
  }

  close(): void {
    this.#isClosed = true;
    for (const finish of [...this.#waiting]) finish();
  }

  /** Long-polls for cluster map changes until `close`. Never rejects. */
  async run(): Promise<void> {
    const { metadata, clock, random, logger, withIdentities = false } = this.#options;
    let failures = 0;
    while (!this.#isClosed) {
      const queriedMs = clock.monotonicMs();
      try {
        // If our cluster map was not confirmed recently, ask for an immediate response.
        const waitMs = this.ageMs() < WATCH_WAIT_MS / 4 ? WATCH_WAIT_MS : 0;
        const since = this.#map?.version ?? 0;
        const request = { since, waitMs, withIdentities };
        const result = await metadata.watch(request, { timeoutMs: WATCH_TIMEOUT_MS });
        this.#take(result, queriedMs);
        failures = 0;
      } catch (error) {
        // CANCELLED means that the metadata client was closed.
        if (hasCode(error, 'CANCELLED')) return;
        if (failures === 0)
          logger.warn({ error }, 'cannot watch the cluster map; using the last one');
        await clock.sleep(backoffMs(failures, BACKOFF, random));
        failures += 1;
      }
    }
  }

  #take(result: WatchResult, queriedMs: number): void {
    const { waitedMs = 0, isQuiet = false } = result;
    this.#confirmedMs = Math.min(queriedMs + waitedMs, this.#options.clock.monotonicMs());
    this.#isQuiesced = isQuiet && result.kind === 'unchanged';
    if (result.kind === 'unchanged') return;
    const before = this.#map;
    if (result.kind === 'full') {
      this.#map = changedMap({ settings: result.map.settings }, result.map, result.version);
      this.#buckets = new Map(result.map.buckets.map((bucket) => [bucket.name, bucket]));
      // Invalidate caches by forcing a higher version: a disaster recovery may reuse map versions.
      this.#changes.restart(Math.max(result.version, (before?.version ?? 0) + 1));
      this.#documents = new Map(result.map.documents);
      const { identityRevision, identities } = result.map;
      this.#identities = IdentityTable.of(identityRevision, identities);
    } else {
      this.#map = changedMap(this.map(), result.map, result.version);
      this.#documents = changeDocuments(this.#documents, result.map);
      this.#changeBuckets(result.map, result.version);
      // Cluster settings can affect any bucket, so reset the change log to invalidate all caches.
      if (result.map.settings !== undefined) this.#changes.restart(result.version);
      this.#identities = this.#identities.changed(result.map);
    }
    this.#clearSuspicions(result.map.nodes, before);
    for (const finish of [...this.#waiting]) finish();
  }

  #changeBuckets({ buckets, removedBuckets }: ClusterMapDelta, version: number): void {
    for (const name of removedBuckets) this.#buckets.delete(name);
    for (const bucket of buckets) this.#buckets.set(bucket.name, bucket);
    for (const name of [...removedBuckets, ...buckets.map((bucket) => bucket.name)])
      this.#changes.add(version, 'bucket', name);
  }

  /**
   * Lets writes use the disks of restarted nodes again, despite earlier failures. The temporary
   * placement groups that bypass a down node are closed when it returns, so a write that still
   * avoided its disks could find no group to write to.
   */
  #clearSuspicions(nodes: readonly StorageNodeEntry[], before: ClusterMap | null): void {
    for (const { nodeId, incarnation } of nodes) {
      if (before?.nodes.get(nodeId)?.incarnation === incarnation) continue;
      for (const disk of this.map().disks.values()) {
        if (disk.nodeId === nodeId) this.#suspects.forget(disk.diskId);
      }
    }
  }
}

function changedMap(
  map: Pick<ClusterMap, 'settings'> & Partial<ClusterMap>,
  delta: Omit<ClusterMapDocument, 'settings'> & Partial<ClusterMapDelta>,
  version: number,
): ClusterMap {
  const usage = delta.usage === undefined ? map.usage : usageOf(delta.usage);
  return {
    version,
    settings: delta.settings ?? map.settings,
    nodes: changed(map.nodes, delta.nodes, ({ nodeId }) => nodeId, delta.removedNodes),
    disks: changed(map.disks, delta.disks, ({ diskId }) => diskId, delta.removedDisks),
    groups: changed(map.groups, delta.groups, ({ pgId }) => pgId, delta.removedGroups),
    intents: changed(map.intents, delta.intents, keyOf, delta.removedIntents),
    ...(usage !== undefined && { usage }),
    ...(delta.regionState != null && { regionState: delta.regionState }),
  };
}

function keyOf({ scope, name }: Intent): string {
  return intentKey(scope, name);
}

function changed<Key, Entry>(
  before: ReadonlyMap<Key, Entry> | undefined,
  present: readonly Entry[],
  nameOf: (entry: Entry) => Key,
  removed: readonly Key[] = [],
): ReadonlyMap<Key, Entry> {
  // Return the same Map if nothing changed: placement caches its results by object identity.
  if (before !== undefined && present.length + removed.length === 0) return before;
  const entries = new Map(before);
  for (const key of removed) entries.delete(key);
  for (const entry of present) entries.set(nameOf(entry), entry);
  return entries;
}

function changeDocuments(
  before: ReadonlyMap<string, string>,
  { documents, removedDocuments }: ClusterMapDelta,
): ReadonlyMap<string, string> {
  if (documents.length + removedDocuments.length === 0) return before;
  return new Map([...before, ...documents].filter(([name]) => !removedDocuments.includes(name)));
}
