import type { Random } from '@azimuth/common';
import { attributesOf, decodeReplicaHeader, encodeReplicaHeader } from '@azimuth/records';
import type {
  ReplicationState,
  SessionResponse,
  VersionEvent,
  VersionHead,
  VersioningState,
} from '@azimuth/records';
import { lockOf } from '@azimuth/s3-protocol';

import { draftOf, IndexDriver, inlineData } from './index-fixture';

const READ_MAX = 1_000;
/** The part numbers of a minimal multipart upload. */
const PART_NUMBERS = [1, 2];
const PART_BYTES = 1;

/** A bucket in one region, with the commands that gateways and replication workers send. */
export class ReplicatingRegion {
  readonly name: string;
  readonly bucketId: string;
  readonly driver: IndexDriver;
  /** The names of the other regions, which are also the names of the destination buckets. */
  readonly others: readonly string[];
  versioning: VersioningState = 'enabled';
  #uploads = 0;

  private constructor(
    driver: IndexDriver,
    of: Pick<ReplicatingRegion, 'name' | 'bucketId' | 'others'>,
  ) {
    this.driver = driver;
    this.name = of.name;
    this.bucketId = of.bucketId;
    this.others = of.others;
  }

  static async open(
    of: Pick<ReplicatingRegion, 'name' | 'bucketId' | 'others'>,
  ): Promise<ReplicatingRegion> {
    const driver = await IndexDriver.open();
    // Two regions whose logs are equally long could give the same id to two versions.
    const noOps = Array.from({ length: 2_000 * of.others.filter((name) => name < of.name).length });
    await driver.machine.apply(
      noOps.map((_, position) => ({ index: position + 1, term: 1, data: Buffer.alloc(0) })),
    );
    return new ReplicatingRegion(driver, of);
  }

  /** Runs a command that must succeed. */
  async run<Result>(name: string, args: object): Promise<Result> {
    const response = await this.try(name, args);
    if (!response.ok) throw new Error(`${name}: ${response.code} ${JSON.stringify(response)}`);
    return response.result as Result;
  }

  try(name: string, args: object): Promise<SessionResponse> {
    return this.driver.run(name, { bucketId: this.bucketId, ...args });
  }

  put(key: string, etag: string): Promise<unknown> {
    return this.#commit({ ...draftOf(key, etag.length, etag), ...this.requestedCopies() });
  }

  #commit(draft: ReturnType<typeof draftOf>): Promise<unknown> {
    const data = inlineData(draft.etag);
    const { versioning } = this;
    return this.run('CommitVersion', {
      key: draft.key,
      versioning,
      draft,
      data,
      precondition: null,
    });
  }

  /** Only the last part can be inline, so the first one is a part that the completion leaves out. */
  async putInParts(draft: ReturnType<typeof draftOf>): Promise<void> {
    this.#uploads += 1;
    const { bucketId, versioning } = this;
    const { key } = draft;
    const uploadId = `upload${this.#uploads}`;
    const checksums = { checksumAlgorithm: null, checksumType: null };
    const upload = { ...attributesOf(draft), bucketId, key, uploadId, ...checksums };
    await this.run('CreateUpload', { upload });
    for (const partNumber of PART_NUMBERS) {
      const part = { partNumber, etag: 'part', sizeBytes: PART_BYTES, checksum: null };
      await this.run('CommitPart', { key, uploadId, part, data: inlineData('x') });
    }
    const parts = PART_NUMBERS.slice(-1).map((partNumber) => ({ partNumber, etag: 'part' }));
    const whole = { ...draft, sizeBytes: PART_BYTES };
    await this.run('CompleteUpload', {
      key,
      uploadId,
      versioning,
      draft: whole,
      parts,
      precondition: null,
    });
  }

  delete(key: string, versionId: string | null = null): Promise<unknown> {
    const marker = versionId === null ? this.requestedCopies() : {};
    return this.#remove(key, versionId, marker);
  }

  #remove(key: string, versionId: string | null, marker: object): Promise<unknown> {
    const { versioning } = this;
    const args = { key, versioning, versionId, owner: 'me', precondition: null, marker };
    return this.run('DeleteVersion', args);
  }

  change({ key, versionId }: VersionHead, what: object): Promise<unknown> {
    const { replication: replicaCopies } = this.requestedCopies();
    return this.run('UpdateVersion', { key, versionId, change: this.name, replicaCopies, ...what });
  }

  requestedCopies(): { replication?: Readonly<Record<string, ReplicationState>> } {
    if (this.versioning !== 'enabled') return {};
    return { replication: this.#statesOf('PENDING') };
  }

  #statesOf(status: ReplicationState['status']): Readonly<Record<string, ReplicationState>> {
    return Object.fromEntries(this.others.map((name) => [name, { rule: 'all', status }]));
  }

  /** Asks for the copies of versions that have none, or whose events were lost. */
  async requestCopies(): Promise<void> {
    for (const head of await this.heads()) {
      const open = Object.values(head.replication ?? {}).some(({ status }) => status === 'PENDING');
      const isOld = head.replica === undefined && head.replication === undefined;
      if (!open && !isOld) continue;
      const { key, versionId, sequence } = head;
      const replication = { states: head.replication ?? this.#statesOf('PENDING'), changedMs: 0 };
      await this.run('UpdateVersion', { key, versionId, sequence, replication });
    }
  }

  /** Records, as the replication worker would, that `destination` has the copy of `head`. */
  async acknowledge(head: VersionHead, destination: string): Promise<void> {
    const { key, versionId, sequence } = head;
    const states = { [destination]: { rule: 'all', status: 'COMPLETED' } };
    const { timeMs: changedMs = 0, region: changedRegion } = head.changed ?? {};
    const replication = { states, changedMs, changedRegion };
    await this.try('UpdateVersion', { key, versionId, sequence, replication });
  }

  /** Takes a copy of a version. Resolves when it is here, or was deleted here. */
  async receive(head: VersionHead, region: string, random: Random): Promise<void> {
    const attributes = decodeReplicaHeader(encodeReplicaHeader(head, region))!;
    const { key, etag, sizeBytes, checksum } = head;
    const isChange = head.changed !== undefined && !head.isDeleteMarker;
    if (isChange && (head.replica !== undefined || random.below(2) === 0)) {
      const { versionId, sequence } = attributes.replica;
      const { changed: change, tags, acl } = attributes;
      const args = { key, versionId, sequence, change, tags, acl, remoteLock: lockOf(attributes) };
      const response = await this.try('UpdateVersion', args);
      // A replica is never sent as a version. The region where it was written sends it.
      if (response.ok || head.replica !== undefined) return;
    }
    if (head.isDeleteMarker) {
      await this.#remove(key, null, { replica: attributes.replica });
    } else if (head.partsCount > 0) {
      await this.putInParts({ ...attributes, key, etag, sizeBytes, checksum });
    } else {
      await this.#commit({ ...attributes, key, etag, sizeBytes, checksum });
    }
  }

  /** Everything in the bucket, keys ascending, newest first. */
  async heads(prefix = ''): Promise<VersionHead[]> {
    const { bucketId } = this;
    const args = { bucketId, prefix, delimiter: '', after: null, limit: READ_MAX };
    const { entries } = await this.driver.query('ListVersions', args);
    const heads = entries.map(({ key, versionId }) => this.head(key, versionId));
    return (await Promise.all(heads)).filter((head) => head !== null);
  }

  async head(key: string, versionId: string | null): Promise<VersionHead | null> {
    const { bucketId } = this;
    const args = { bucketId, key, versionId, withBody: false };
    return (await this.driver.query('GetVersion', args))?.head ?? null;
  }

  /** The events that the worker for `destination` has not handled. */
  async events(destination: string, limit: number): Promise<readonly VersionEvent[]> {
    const { bucketId } = this;
    const log = await this.driver.query('GetEventLog', { bucketId });
    const position = log?.consumers.find(({ name }) => name === destination)?.position ?? 0;
    return this.driver.query('ReadEvents', { bucketId, position, limit });
  }
}
