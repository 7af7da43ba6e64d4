import { horizonReason } from '@azimuth/cluster-client';
import type { ClusterView, MetadataClient } from '@azimuth/cluster-client';
import {
  FairSemaphore,
  noQuorum,
  seededRandom,
  silentLogger,
  StoreError,
  systemClock,
} from '@azimuth/common';
import type { Clock, Random } from '@azimuth/common';
import { indexGroupOfKey, plainAttributes } from '@azimuth/records';
import type { BucketRecord, SentHead, VersionHead } from '@azimuth/records';
import { JobOwnership } from '@azimuth/runtime';
import { requestedCopies } from '@azimuth/s3-protocol';
import type { ReplicationConfiguration } from '@azimuth/s3-protocol';
import { MemoryMetadataClient, VirtualClock } from '@azimuth/testkit';
import { Registry } from 'prom-client';

import { DestinationError } from '../src/destination/destination';
import type { Destination, ErrorScope } from '../src/destination/destination';
import { createReplicationMetrics } from '../src/replication-metrics';
import { ReplicationWorker } from '../src/replication-worker';

export const BUCKET_ID = '00112233445566778899aabbccddeeff';
const INDEX_GROUPS = 2;
const NAME = 'photos';
const RULE = {
  id: 'all',
  isEnabled: true,
  priority: 1,
  prefix: '',
  tags: {},
  copiesDeleteMarkers: true,
  destination: { bucket: NAME, hasTimeControl: true },
};
const RULES: ReplicationConfiguration = { role: 'r', rules: [RULE] };

/** Serialises the fields that a version and its copy must share. */
function described({ sequence, isDeleteMarker, etag, tags }: VersionHead): string {
  return JSON.stringify({ sequence, isDeleteMarker, etag, tags });
}

/** The bucket in the other region. */
export class OtherRegion {
  /** The received copies, by key and version id. */
  readonly copies = new Map<string, string>();
  /** For each key, the sequence of the newest version that has arrived. */
  readonly #newest = new Map<string, number>();
  /** Copies of an older version that came for the first time after a newer one. */
  outOfOrder = 0;
  requests = 0;
  /** The latest recovery point that a copy has carried. */
  #completeMs = 0;
  #revokedMs = 0;
  /** Every request fails with this error. */
  refusal: readonly [ErrorScope, string] | null = null;
  /** One of so many requests fails; 0 for none. */
  failsOneOf = 0;
  /** An object key whose versions the destination rejects. */
  refusedKey: string | null = null;
  refusedScope: ErrorScope = 'version';
  /** The replica horizon: the destination rejects versions with a later date. */
  horizonMs = Infinity;
  readonly #clock: VirtualClock;
  readonly #random: Random;

  constructor(clock: VirtualClock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** The recovery point, as `azimuth region failover` would show it. */
  get completeMs(): number {
    return this.#completeMs > this.#revokedMs ? this.#completeMs : 0;
  }

  open(): Destination {
    const put = async (head: VersionHead): Promise<null> => {
      await this.#request();
      if (head.key === this.refusedKey) {
        throw new DestinationError(this.refusedScope, 'SrcObjectNotEligible');
      }
      if (head.lastModifiedMs > this.horizonMs)
        throw new DestinationError('version', horizonReason(head.lastModifiedMs));
      this.#store(head);
      // The response can be lost too.
      await this.#request();
      return null;
    };
    return {
      putVersion: put,
      putMarker: (head) => put(head).then(() => undefined),
      putAttributes: async (head) => {
        await this.#request();
        if (!this.copies.has(idOf(head))) return false;
        this.copies.set(idOf(head), described(head));
        return true;
      },
      check: () => this.#request(),
      acceptsTime: (timeMs) => Promise.resolve(timeMs <= this.horizonMs),
      close: () => undefined,
    };
  }

  #store(head: SentHead): void {
    this.#completeMs = Math.max(this.#completeMs, head.completeMs ?? 0);
    this.#revokedMs = Math.max(this.#revokedMs, head.revokedMs ?? 0);
    const id = idOf(head);
    if (!this.copies.has(id)) {
      const newest = this.#newest.get(head.key) ?? 0;
      if (head.sequence < newest) this.outOfOrder += 1;
      this.#newest.set(head.key, Math.max(newest, head.sequence));
      this.copies.set(id, described(head));
    }
  }

  async #request(): Promise<void> {
    this.requests += 1;
    await this.#clock.sleep(this.#random.below(50));
    if (this.refusal !== null) throw new DestinationError(...this.refusal);
    if (this.failsOneOf > 0 && this.#random.below(this.failsOneOf) === 0) {
      throw new DestinationError('temporary', 'ServiceUnavailable');
    }
  }
}

function idOf({ key, versionId }: Pick<VersionHead, 'key' | 'versionId'>): string {
  return `${key}?${versionId}`;
}

type Call = (...args: readonly unknown[]) => Promise<unknown>;

/** A process that can crash at any call. Afterwards its calls hang and have no effect. */
class MortalProcess {
  readonly #signal = new AbortController();
  readonly ended: Promise<void>;
  readonly #random: Random;
  /** The number of calls until the process crashes. */
  #callsLeft: number;

  constructor(region: Region, nodeId: string, callsLeft: number) {
    const { random, other, metadata: real } = region;
    this.#random = random;
    this.#callsLeft = callsLeft;
    const calls = real as unknown as Readonly<Record<string, Call>>;
    const through =
      (name: string): Call =>
      (...args) =>
        args[0] === region.leaderless
          ? Promise.reject(noQuorum())
          : this.#call(() => calls[name]!(...region.withLostEvents(args)));
    const names = ['root', 'queryRoot', 'index', 'queryIndex'];
    const entries = names.map((name): [string, Call] => [name, through(name)]);
    const metadata = Object.fromEntries(entries) as unknown as MetadataClient;
    const open = (): Destination => {
      const destination = other.open();
      return {
        putVersion: (...args) => this.#call(() => destination.putVersion(...args)),
        putMarker: (...args) => this.#call(() => destination.putMarker(...args)),
        putAttributes: (...args) => this.#call(() => destination.putAttributes(...args)),
        check: (...args) => this.#call(() => destination.check(...args)),
        acceptsTime: (...args) => this.#call(() => destination.acceptsTime!(...args)),
        close: () => undefined,
      };
    };
    const shared = { metadata, clock: workerClockOf(region), random, logger: silentLogger };
    const isFit = (): boolean => !region.unfit.has(nodeId);
    const worker: ReplicationWorker = new ReplicationWorker(
      {
        ...shared,
        view: region.view,
        ownership: new JobOwnership({
          ...shared,
          name: 'replication',
          view: region.view,
          member: { holder: nodeId, isFit },
        }),
        openDestination: open,
        contentOf: () =>
          Promise.resolve({ parts: null, read: () => ({ readInto: () => Promise.resolve() }) }),
        memory: new FairSemaphore({ permits: 1 }),
        copies: new FairSemaphore({ permits: 2_048 }),
        copiesMax: 8,
        metrics: createReplicationMetrics(new Registry(), () => worker.inFlight()),
      },
      this.#signal.signal,
    );
    this.worker = worker;
    this.ended = worker.run();
  }

  readonly worker: ReplicationWorker;

  kill(): void {
    this.#callsLeft = 0;
  }

  stop(): void {
    this.#signal.abort();
  }

  get isDead(): boolean {
    return this.#callsLeft <= 0;
  }

  /** Runs a call. On the last one, the process crashes before or after its effect. */
  async #call<Result>(call: () => Promise<Result>): Promise<Result> {
    const left = this.#callsLeft;
    this.#callsLeft -= 1;
    if (left <= 0) return forever();
    if (left > 1) {
      const result = await call();
      return this.isDead ? forever() : result;
    }
    if (this.#random.below(2) === 0) await call().catch(() => undefined);
    return forever();
  }
}

/** A clock whose timers can fire early, as in Node.js, which truncates fractional delays. */
function workerClockOf(region: Region): Clock {
  const { clock } = region;
  const early = (delayMs: number): number => Math.max(1, Math.trunc(delayMs));
  return {
    ...systemClock,
    wallMs: () => clock.wallMs() + region.workerSkewMs,
    monotonicMs: () => clock.monotonicMs(),
    schedule: (delayMs, callback) => clock.schedule(early(delayMs), callback),
    sleep: (delayMs, signal) => clock.sleep(early(delayMs), signal),
  };
}

function forever(): Promise<never> {
  return new Promise(() => undefined);
}

/** A region with one replicating bucket, over the real state machine of the metadata. */
export class Region {
  readonly clock: VirtualClock;
  readonly random: Random;
  readonly metadata: MemoryMetadataClient;
  readonly other: OtherRegion;
  /** The nodes that lack the root key. */
  readonly unfit = new Set<string>();
  /** An index group that responds to no replication worker. */
  leaderless: string | null = null;
  /** How far the wall clock of the workers is ahead. */
  workerSkewMs = 0;
  #written = 0;

  private constructor(clock: VirtualClock, random: Random, metadata: MemoryMetadataClient) {
    this.clock = clock;
    this.random = random;
    this.metadata = metadata;
    this.other = new OtherRegion(clock, random);
  }

  static async open(seed: number): Promise<Region> {
    const clock = new VirtualClock();
    const random = seededRandom(seed);
    const settings = {
      clusterId: 'test',
      region: 'eu',
      zones: ['z1'],
      erasureProfile: { k: 1, m: 0 },
      replicaProfile: { k: 1, m: 0 },
      inlineBytesMax: 8_192,
      replicaBytesMax: 8_192,
      blockBytes: 4_096,
      indexGroups: INDEX_GROUPS,
    };
    const metadata = await MemoryMetadataClient.create({ clock, random, settings });
    const region = new Region(clock, random, metadata);
    await metadata.root('CreateBucket', {
      name: NAME,
      bucketId: BUCKET_ID,
      owner: 'me',
      versioning: 'enabled',
      configurations: {},
    });
    await region.configure(RULES);
    return region;
  }

  /** Logs have removed all events before this position. */
  lostBefore = 0;

  /** The arguments of a call, or what the call finds in a log that has lost events. */
  withLostEvents(args: readonly unknown[]): readonly unknown[] {
    const [group, name, query, ...options] = args;
    if (name !== 'ReadEvents') return args;
    const { position } = query as { readonly position: number };
    const found = { ...(query as object), position: Math.max(position, this.lostBefore) };
    return [group, name, found, ...options];
  }

  get view(): ClusterView {
    return this.metadata.view;
  }

  async configure(rules: ReplicationConfiguration | null): Promise<void> {
    await this.metadata.root('SetBucketConfiguration', {
      name: NAME,
      bucketId: BUCKET_ID,
      configuration: 'replication',
      document: rules === null ? null : JSON.stringify(rules),
    });
  }

  /** Changes something in the configuration that concerns no version. */
  touch(): Promise<void> {
    return this.configure({ ...RULES, role: 'another' });
  }

  start(nodeId: string, callsLeft = Infinity): MortalProcess {
    return new MortalProcess(this, nodeId, callsLeft);
  }

  /** Advances the time, with the scans that the curator would do. */
  async pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      await this.clock.runUntil(this.clock.monotonicMs() + 1_000);
      await this.#scan();
    }
  }

  async bucket(): Promise<BucketRecord> {
    return (await this.view.bucket(NAME))!;
  }

  async put(key: string): Promise<void> {
    this.#written += 1;
    const attributes = { ...plainAttributes('me'), key };
    const replication = requestedCopies(await this.bucket(), {
      ...attributes,
      isDeleteMarker: false,
    });
    const draft = {
      ...attributes,
      ...replication,
      sizeBytes: 1,
      etag: `e${this.#written}`,
      checksum: null,
    };
    const data = { inline: Buffer.from('x'), blobs: [], missing: [] };
    const args = { bucketId: BUCKET_ID, key, versioning: 'enabled', draft, data } as const;
    await this.metadata.index(groupOf(key), 'CommitVersion', { ...args, precondition: null });
  }

  async remove(key: string): Promise<void> {
    const version = { key, tags: {}, isDeleteMarker: true };
    const marker = requestedCopies(await this.bucket(), version);
    const at = { bucketId: BUCKET_ID, key, versioning: 'enabled', versionId: null } as const;
    const args = { ...at, owner: 'me', precondition: null, marker };
    await this.metadata.index(groupOf(key), 'DeleteVersion', args);
  }

  /** Tags the current version, unless it is a marker or there is none. */
  async tag(key: string): Promise<void> {
    this.#written += 1;
    const args = { bucketId: BUCKET_ID, key, versionId: null, change: 'eu' };
    const tags = { written: String(this.#written) };
    await this.metadata
      .index(groupOf(key), 'UpdateVersion', { ...args, tags })
      .catch((error: unknown) => {
        if (!(error instanceof StoreError)) throw error;
      });
  }

  async heads(): Promise<VersionHead[]> {
    const heads: VersionHead[] = [];
    for (let index = 0; index < INDEX_GROUPS; index += 1) {
      const group = `index-${index}`;
      const query = { bucketId: BUCKET_ID, prefix: '', delimiter: '', after: null, limit: 1_000 };
      const { entries } = await this.metadata.queryIndex(group, 'ListVersions', query);
      for (const { key, versionId } of entries) {
        const at = { bucketId: BUCKET_ID, key, versionId, withBody: false };
        heads.push((await this.metadata.queryIndex(group, 'GetVersion', at))!.head);
      }
    }
    return heads;
  }

  async statuses(): Promise<readonly string[]> {
    const heads = await this.heads();
    return [...new Set(heads.map(({ replication }) => replication?.[NAME]?.status ?? 'none'))];
  }

  /** Versions from before the recovery point that the other region lacks. */
  async missingBeforeRecoveryPoint(): Promise<readonly string[]> {
    const { completeMs, copies } = this.other;
    const promised = (await this.heads()).filter((head) => head.lastModifiedMs < completeMs);
    return promised.map(idOf).filter((id) => !copies.has(id));
  }

  /** Asserts that the other region has the same versions as this one. */
  async expectEqual(): Promise<void> {
    const heads = await this.heads();
    const expected = heads.map((head): [string, string] => [idOf(head), described(head)]);
    expect([...this.other.copies].sort()).toEqual(expected.sort());
    expect(await this.statuses()).toEqual(['COMPLETED']);
  }

  /** Asks for copies as the scans of the curator do. */
  async #scan(): Promise<void> {
    for (const scan of await this.metadata.queryRoot('ListBucketScans', { limit: 10 })) {
      if (scan.purpose === 'replication-repair') continue;
      const wanted = scan.purpose === 'replication-retry' ? 'FAILED' : 'PENDING';
      for (const { key, versionId, sequence, replication } of await this.heads()) {
        const state = replication?.[NAME];
        if (state?.status !== wanted) continue;
        const states = { [NAME]: { rule: state.rule, status: 'PENDING' } } as const;
        const args = { bucketId: BUCKET_ID, key, versionId, sequence };
        const update = { ...args, replication: { states, changedMs: 0 } };
        await this.metadata.index(groupOf(key), 'UpdateVersion', update);
      }
      const { bucketId, purpose, revision } = scan;
      const saved = { bucketId, purpose, revision, afterKey: null, result: null, isFinished: true };
      await this.metadata.root('SaveBucketScan', saved).catch(() => undefined);
    }
  }
}

function groupOf(key: string): string {
  return indexGroupOfKey({ bucketId: BUCKET_ID, key }, INDEX_GROUPS);
}
