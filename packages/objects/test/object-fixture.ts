import { ObjectKeys } from '@azimuth/cluster-client';
import { seededRandom, systemClock, systemFiles, systemNetwork } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { accessOf, rootOfAccount } from '@azimuth/iam';
import { plainAttributes } from '@azimuth/records';
import type { BucketRecord } from '@azimuth/records';
import { toS3Error } from '@azimuth/s3-protocol';
import { MemoryMetadataClient, TEST_ROOT_KEY, VirtualClock } from '@azimuth/testkit';

import { deleteVersion } from '../src/delete-version';
import { decisionOn, requireVersion } from '../src/find-version';
import { objectContextOf } from '../src/object-context';
import type { Caller, ObjectContext } from '../src/object-context';
import { locateObject } from '../src/object-location';
import type { ObjectLocation } from '../src/object-location';
import { openContent } from '../src/read-content';
import { contentOf } from '../src/write/store-content';
import { storeVersion } from '../src/write/store-version';
import type { NewVersion, VersionIntent } from '../src/write/store-version';
import { MemoryDataPath } from './memory-data-path';

export const OWNER = rootOfAccount({
  accountId: '000000000001',
  canonicalId: '1'.repeat(64),
  displayName: 'owner',
});
export const STRANGER = rootOfAccount({
  accountId: '000000000002',
  canonicalId: '2'.repeat(64),
  displayName: 'stranger',
});
export const BUCKET = 'some-bucket';
export const { signal } = new AbortController();

const SETTINGS = {
  clusterId: 'c'.repeat(32),
  region: 'us-east-1',
  zones: ['a', 'b', 'c'],
  erasureProfile: { k: 4, m: 2 },
  replicaProfile: { k: 1, m: 2 },
  inlineBytesMax: 8192,
  replicaBytesMax: 131_072,
  blockBytes: 65_536,
  indexGroups: 3,
};
const NO_CONDITIONS = { ifMatch: null, lastModifiedMs: null, sizeBytes: null };

export type Attributes = Partial<NewVersion['attributes']>;
type Put = Partial<Omit<VersionIntent, 'attributes'>> & {
  bucket?: string;
  attributes?: Attributes;
  /** Overrides the context, to simulate a write through another gateway. */
  context?: ObjectContext;
};

/** The reference models with one bucket, on Friday, 2 January 2026 at 03:04:05. */
export class ObjectFixture {
  readonly clock: VirtualClock;
  readonly metadata: MemoryMetadataClient;
  readonly dataPath: MemoryDataPath;
  readonly context: ObjectContext;
  viewAgeMs = 0;
  /** The actions that the caller may not take. */
  readonly denied = new Set<string>();

  private constructor(metadata: MemoryMetadataClient, clock: VirtualClock, random: Random) {
    const { view } = metadata;
    view.ageMs = () => this.viewAgeMs;
    this.clock = clock;
    this.metadata = metadata;
    this.dataPath = new MemoryDataPath(random, () => clock.wallMs());
    const parts = { metadata, view, clock, random, dataPath: this.dataPath };
    const keys = new ObjectKeys(
      { rootKey: TEST_ROOT_KEY },
      { ...parts, files: systemFiles, network: systemNetwork },
    );
    this.context = objectContextOf({
      ...parts,
      keys,
      region: SETTINGS.region,
      encryptByDefault: true,
    });
  }

  static async open(indexGroups = SETTINGS.indexGroups): Promise<ObjectFixture> {
    const [clock, random] = [new VirtualClock(), seededRandom(20_261_122)];
    await clock.runUntil(Date.UTC(2026, 0, 2, 3, 4, 5) - clock.wallMs());
    const settings = { ...SETTINGS, indexGroups };
    const metadata = await MemoryMetadataClient.create({ settings, clock, random });
    const fixture = new ObjectFixture(metadata, clock, random);
    await fixture.createBucket(BUCKET);
    return fixture;
  }

  advance(ms: number): Promise<void> {
    return this.clock.runUntil(this.clock.monotonicMs() + ms);
  }

  bucket(name = BUCKET): BucketRecord {
    return this.context.view.knownBucket(name)!;
  }

  async createBucket(name: string, { canonicalId: owner } = OWNER): Promise<void> {
    const bucketId = this.context.random.bytes(16).toString('hex');
    await this.metadata.root('CreateBucket', {
      name,
      bucketId,
      owner,
      versioning: 'unversioned',
      configurations: {},
    });
  }

  async deleteBucket(name: string): Promise<void> {
    const bucket = { name, bucketId: this.bucket(name).bucketId };
    const { mark } = await this.metadata.root('MarkBucketDeleting', {
      ...bucket,
      isDeleting: true,
    });
    await this.metadata.root('RemoveBucket', { ...bucket, mark });
  }

  async configure(configuration: string, value: unknown, name = BUCKET): Promise<void> {
    const { bucketId } = this.bucket(name);
    const document = JSON.stringify(value);
    await this.metadata.root('SetBucketConfiguration', { name, bucketId, configuration, document });
  }

  async setVersioning(versioning: 'enabled' | 'suspended'): Promise<void> {
    const { name, bucketId } = this.bucket(BUCKET);
    await this.metadata.root('SetBucketVersioning', { name, bucketId, versioning });
  }

  put(
    key: string,
    content: string | Uint8Array,
    { bucket, attributes, context, ...more }: Put = {},
  ) {
    const bytes = Buffer.from(content);
    const intent: VersionIntent = {
      source: contentOf({ readInto: async (sink) => sink(bytes) }, bytes.length),
      attributes: { ...plainAttributes(OWNER.canonicalId), storageClass: null, ...attributes },
      algorithm: null,
      precondition: null,
      ...more,
    };
    const { location, caller } = this.#at(key, bucket);
    return storeVersion(location, intent, caller, context ?? this.context);
  }

  async get(key: string, { bucket = BUCKET, customerKey = null as Buffer | null } = {}) {
    const { location, caller } = this.#at(key, bucket);
    const query = { versionId: null, withBody: true };
    const version = await requireVersion(location, query, caller, this.context);
    const read = await openContent(location, version, customerKey, caller, this.context);
    const chunks: Buffer[] = [];
    await read(
      { from: 0, to: version.head.sizeBytes },
      (chunk) => void chunks.push(Buffer.from(chunk)),
    );
    return { head: version.head, bytes: Buffer.concat(chunks) };
  }

  delete(key: string, target: Partial<Parameters<typeof deleteVersion>[1]> = {}) {
    const { location, caller } = this.#at(key);
    const plain = { versionId: null, conditions: NO_CONDITIONS, bypassesGovernance: false };
    return deleteVersion(location, { ...plain, ...target }, caller, this.context);
  }

  #at(key: string, bucket?: string): { location: ObjectLocation; caller: Caller } {
    const location = locateObject(this.bucket(bucket), key, this.context);
    const isAllowed = ({ action }: { action: string }): boolean => !this.denied.has(action);
    const facts = {
      sourceIp: '',
      isSecure: true,
      nowMs: 0,
      headers: new Map(),
      query: new Map(),
      signature: null,
    };
    const access = accessOf({ isAllowed }, OWNER, facts, systemClock);
    const decision = decisionOn(() => location, { versionId: null, signal }, this.context);
    return { location, caller: { principal: OWNER, access, decision, signal } };
  }
}

/** The code of the error with which a call fails; null when it succeeds. */
export function codeOf(call: Promise<unknown>): Promise<string | null> {
  return call.then(
    () => null,
    (error: unknown) => toS3Error(error).code,
  );
}
