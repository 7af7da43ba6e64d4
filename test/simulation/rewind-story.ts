import { callOperation } from '@azimuth/admin';
import type { InputOf, OperationName } from '@azimuth/admin';
import { findScan, resolveBlobs } from '@azimuth/cluster-client';
import { seededRandom, systemClock, Throttle } from '@azimuth/common';
import type { Clock, Random } from '@azimuth/common';
import {
  encryptedSize,
  indexGroupOfKey,
  indexSlotOfKey,
  newBlobId,
  plainAttributes,
} from '@azimuth/records';
import type { BlobRef, BucketRecord, IndexCommands, VersionDraft } from '@azimuth/records';
import { lifecycleStamp, trackingOf } from '@azimuth/s3-protocol';
import { MemoryMetadataClient } from '@azimuth/testkit';

import { accessTo } from '../../packages/admin/test/memory-cluster';
import type { CuratorContext } from '../../packages/curator/src/curator-context';
import { expireWindows } from '../../packages/curator/src/rewind/expire-windows';
import { rewindBucket } from '../../packages/curator/src/rewind/rewind-bucket';

export const BUCKET = { name: 'photos', bucketId: 'b'.repeat(32) };
export const DAY_MS = 86_400_000;
const INDEX_GROUPS = 2;
const PROFILE = { k: 1, m: 0 };

/** The real state machines, admin operations and jobs for one bucket, on a clock that is set. */
export class RewindStory {
  nowMs = 1_800_000_000_000;
  metadata!: MemoryMetadataClient;
  /** Runs before each command of a job. It may write, or throw to kill the job. */
  beforeCommand: (name: string) => Promise<unknown> = () => Promise.resolve();
  readonly random: Random;
  readonly #clock: Clock = {
    ...systemClock,
    wallMs: () => this.nowMs,
    monotonicMs: () => this.nowMs,
    schedule: () => () => undefined,
    sleep: () => Promise.resolve(),
  };

  private constructor(seed: number) {
    this.random = seededRandom(seed);
  }

  static async begin(versioning: BucketRecord['versioning'], seed = 1): Promise<RewindStory> {
    const story = new RewindStory(seed);
    const sizes = { inlineBytesMax: 8192, replicaBytesMax: 131_072, blockBytes: 65_536 };
    const settings = {
      ...{ clusterId: 'c'.repeat(32), region: 'east', zones: ['a'], indexGroups: INDEX_GROUPS },
      ...{ erasureProfile: PROFILE, replicaProfile: PROFILE, ...sizes },
    };
    const { random } = story;
    story.metadata = await MemoryMetadataClient.create({ clock: story.#clock, random, settings });
    const bucket = { ...BUCKET, owner: 'me', versioning, configurations: {} };
    await story.metadata.root('CreateBucket', bucket);
    return story;
  }

  get bucket(): BucketRecord {
    return this.metadata.view.knownBucket(BUCKET.name)!;
  }

  /** Lets a millisecond pass, and returns the time before. */
  mark(): number {
    this.nowMs += 1;
    return this.nowMs - 1;
  }

  call<Name extends OperationName>(name: Name, input: InputOf<Name>) {
    return callOperation(accessTo(this.metadata, this.#clock), name, input);
  }

  /** Calls an operation as the admin API does for a caller with only an access key. */
  callRemotely<Name extends OperationName>(name: Name, input: InputOf<Name>) {
    return callOperation(accessTo(this.metadata, this.#clock), name, input, { isRemote: true });
  }

  setWindow(days: number) {
    return this.call('SetRecoveryWindow', { bucket: BUCKET.name, days, yes: true });
  }

  newBlob(key: string): BlobRef {
    const blobId = newBlobId(indexSlotOfKey(BUCKET.bucketId, key), this.nowMs, this.random);
    return { blobId, pgId: 1, sizeBytes: 10, profile: PROFILE, blockBytes: 10, isReduced: false };
  }

  async put(key: string, etag: string, more: Partial<VersionDraft> = {}, author = 'AKAPP') {
    const blob = this.newBlob(key);
    const draft = { key, etag, sizeBytes: 10, checksum: null, ...plainAttributes('me'), ...more };
    const streams = more.encryption && { streams: [{ number: 1, sizeBytes: 10, nonce: '' }] };
    const sizeBytes = streams ? encryptedSize(streams.streams) : 10;
    const data = { inline: null, blobs: [{ ...blob, sizeBytes }], missing: [], ...streams };
    const args = { ...this.#write(key, author), draft, data, precondition: null };
    return { ...(await this.metadata.index(this.groupOf(key), 'CommitVersion', args)), ...blob };
  }

  delete(key: string, versionId: string | null = null, author = 'AKAPP') {
    const args = { ...this.#write(key, author), versionId, owner: 'me', precondition: null };
    return this.metadata.index(this.groupOf(key), 'DeleteVersion', args);
  }

  async applyLifecycle(
    key: string,
    versionId: string,
    effect: IndexCommands['ApplyLifecycle']['args']['effect'],
    blob?: BlobRef,
  ): Promise<void> {
    const stamp = lifecycleStamp((await this.find(key, versionId))!.head);
    const data = blob === undefined ? null : { inline: null, blobs: [blob], missing: [] };
    const action = {
      versionId,
      stamp,
      effect,
      dueMs: 0,
      condition: { place: 'any' },
      data,
    } as const;
    const args = { ...this.#write(key, 'lifecycle'), ...action };
    await this.metadata.index(this.groupOf(key), 'ApplyLifecycle', args);
  }

  find(key: string, versionId: string | null = null) {
    const query = { bucketId: BUCKET.bucketId, key, versionId, withBody: true };
    return this.metadata.queryIndex(this.groupOf(key), 'GetVersion', query);
  }

  findAt(key: string, timeMs: number) {
    const query = { bucketId: BUCKET.bucketId, key, timeMs, withKept: true, withBody: true };
    return this.metadata.queryIndex(this.groupOf(key), 'GetVersionAt', query);
  }

  async referenced(blobIds: readonly string[]): Promise<string[]> {
    const resolved = await resolveBlobs(this.metadata, INDEX_GROUPS, blobIds, {});
    return blobIds.filter((blobId) => resolved.get(blobId) !== null);
  }

  beginRewind(toMs: number, prefix = '') {
    const to = new Date(toMs).toISOString();
    return this.call('RewindBucket', { bucket: BUCKET.name, to, prefix });
  }

  /** Runs the rewind job as one owner, from its stored position. */
  async runRewind() {
    const scan = await findScan(this.metadata, { bucketId: BUCKET.bucketId, purpose: 'rewind' });
    await rewindBucket(this.#curator(), scan!);
    return (await this.call('GetRewind', { bucket: BUCKET.name }))!;
  }

  async rewind(toMs: number, prefix = '') {
    await this.beginRewind(toMs, prefix);
    this.mark();
    return this.runRewind();
  }

  expire(): Promise<void> {
    return expireWindows(this.#curator());
  }

  groupOf(key: string): string {
    return indexGroupOfKey({ bucketId: BUCKET.bucketId, key }, INDEX_GROUPS);
  }

  #write(key: string, author: string) {
    const { bucketId, versioning } = this.bucket;
    const tracking = trackingOf(this.bucket, author, this.metadata.view.documents());
    return { bucketId, key, versioning, ...tracking };
  }

  #curator(): CuratorContext {
    const { root, index, queryRoot, queryIndex, view } = this.metadata;
    const metadata: Partial<CuratorContext['metadata']> = {
      queryRoot,
      queryIndex,
      root: (name, args) => this.beforeCommand(name).then(() => root(name, args)),
      index: (group, name, args) => this.beforeCommand(name).then(() => index(group, name, args)),
    };
    const [throttle, { signal }] = [new Throttle(this.#clock, 0), new AbortController()];
    return { metadata, view, throttle, signal, trustedNowMs: () => this.nowMs } as CuratorContext;
  }
}
