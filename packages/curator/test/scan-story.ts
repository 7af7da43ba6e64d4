import { findScan } from '@azimuth/cluster-client';
import { indexGroupOfSlot } from '@azimuth/placement';
import { indexSlotOfKey } from '@azimuth/records';
import type {
  BucketScan,
  IndexQueries,
  ScanPurpose,
  VersionAttributes,
  VersionHead,
  VersioningState,
} from '@azimuth/records';
import { runningScans } from '@azimuth/runtime';
import { MemoryMetadataClient } from '@azimuth/testkit';

import type { CuratorContext } from '../src/curator-context';
import { REQUESTED_SCANS } from '../src/curator-jobs';
import { FakeCluster } from './fake-cluster';

export const BUCKET = { bucket: 'photos', bucketId: '00112233445566778899aabbccddeeff' };
/** A small page size, so that few versions make many pages. */
const PAGE_VERSIONS = 3;
/** A duration longer than a scan's time slice. */
const LONG_MS = 60_000;

type PageArgs = IndexQueries['ListVersions']['args'];

/** Runs one time slice of each running scan. */
export async function runTimeSlices(context: CuratorContext): Promise<void> {
  // Ignore failures: a failed time slice is retried later, as by the job runner.
  await Promise.allSettled(
    (await runningScans(context, REQUESTED_SCANS)).map((partition) =>
      partition.run(context.signal),
    ),
  );
}

/** The real state machines of the metadata, and a hook before each page that a curator reads. */
export class ScanStory {
  readonly metadata: MemoryMetadataClient;
  readonly #cluster: FakeCluster;
  beforePage: () => Promise<unknown> = () => Promise.resolve();

  private constructor(metadata: MemoryMetadataClient, cluster: FakeCluster) {
    this.metadata = metadata;
    this.#cluster = cluster;
  }

  static async begin(indexGroups = 3): Promise<ScanStory> {
    const cluster = new FakeCluster([]);
    const settings = { ...cluster.map.settings, indexGroups };
    const { clock, random } = cluster.context();
    const metadata = await MemoryMetadataClient.create({ clock, random, settings });
    const bucket = { name: BUCKET.bucket, bucketId: BUCKET.bucketId, owner: 'me' };
    const state = { versioning: 'enabled' as const, configurations: {} };
    await metadata.root('CreateBucket', { ...bucket, ...state });
    return new ScanStory(metadata, cluster);
  }

  /** Creates a curator context. With `moved`, it uses another story's index groups. */
  context(moved?: () => ScanStory): CuratorContext {
    const current = moved ?? ((): ScanStory => this);
    const metadata: CuratorContext['metadata'] = Object.create(this.metadata, {
      root: { value: this.metadata.root.bind(this.metadata) },
      queryRoot: { value: this.metadata.queryRoot.bind(this.metadata) },
      index: { value: this.metadata.index.bind(this.metadata) },
      queryIndex: {
        value: async (group: string, name: 'ListVersions' | 'GetEventLog', args: PageArgs) => {
          if (name !== 'ListVersions') return current().metadata.queryIndex(group, name, args);
          await this.beforePage();
          const limit = Math.min(args.limit, PAGE_VERSIONS);
          return current().metadata.queryIndex(group, name, { ...args, limit });
        },
      },
    });
    const view = {
      ...this.#cluster.context().view,
      map: () => current().metadata.view.map(),
      knownBucket: (name: string) => this.metadata.view.knownBucket(name),
      buckets: () => this.metadata.view.buckets(),
    };
    return { ...this.#cluster.context(), metadata, view };
  }

  /** Advances the clock past the end of the current time slice. */
  endTimeSlice(): Promise<void> {
    this.#cluster.nowMs += LONG_MS;
    return Promise.resolve();
  }

  async put(
    key: string,
    versioning: VersioningState = 'enabled',
    attributes: Partial<VersionAttributes> = {},
  ): Promise<string> {
    const head = { key, sizeBytes: 1, etag: 'e', storageClass: 'STANDARD', owner: 'me' };
    const plain = { headers: {}, userMetadata: {}, checksum: null, tags: {}, acl: null };
    const { versionId } = await this.metadata.index(this.groupOf(key), 'CommitVersion', {
      bucketId: BUCKET.bucketId,
      key,
      versioning,
      precondition: null,
      draft: { ...head, ...plain, ...attributes },
      data: { inline: new Uint8Array(1), blobs: [], missing: [] },
    });
    return versionId;
  }

  /** Deletes a version or, without a version id, creates a delete marker. */
  async delete(key: string, versionId: string | null): Promise<void> {
    await this.metadata.index(this.groupOf(key), 'DeleteVersion', {
      bucketId: BUCKET.bucketId,
      key,
      versionId,
      owner: 'me',
      precondition: null,
      versioning: 'enabled',
    });
  }

  /** All versions of a key, newest first. */
  async heads(key: string): Promise<readonly VersionHead[]> {
    const { entries } = await this.metadata.queryIndex(this.groupOf(key), 'ListVersions', {
      bucketId: BUCKET.bucketId,
      prefix: key,
      delimiter: '',
      after: null,
      limit: 1_000,
      withHeads: true,
    });
    return entries.filter((entry) => entry.key === key).map(({ head }) => head!);
  }

  begin(purpose: ScanPurpose): Promise<BucketScan> {
    return this.metadata.root('BeginBucketScan', { ...BUCKET, purpose });
  }

  scan(purpose: ScanPurpose): Promise<BucketScan | null> {
    return findScan(this.metadata, { bucketId: BUCKET.bucketId, purpose });
  }

  /** Starts a scan, runs it to completion, and returns its result. */
  async finish<Result>(purpose: ScanPurpose): Promise<Result> {
    await this.begin(purpose);
    for (;;) {
      await runTimeSlices(this.context());
      const scan = await this.scan(purpose);
      if (scan?.finishedMs !== null) return scan!.result as Result;
    }
  }

  groupOf(key: string): string {
    const { indexGroups } = this.metadata.view.map().settings;
    return indexGroupOfSlot(indexSlotOfKey(BUCKET.bucketId, key), indexGroups);
  }
}
