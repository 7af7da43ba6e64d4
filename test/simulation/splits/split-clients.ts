import assert from 'node:assert/strict';

import { indexGroupOfBlob, indexGroupsOf } from '@azimuth/cluster-client';
import type { MetadataClient } from '@azimuth/cluster-client';
import { hasCode, sumOf } from '@azimuth/common';
import type { Clock, Random } from '@azimuth/common';
import type { ClusterSettings } from '@azimuth/placement';
import { indexGroupOfKey, indexSlotOfKey, newBlobId } from '@azimuth/records';

import {
  blobData,
  blobOf,
  BUCKET_ID as bucketId,
  draftOf,
} from '../../../packages/catalog/test/index-fixture';

const CLIENTS = 3;
const KEYS = 24;
const PAUSE_MS_MAX = 300;
/** A client refreshes its cluster view before one in this many requests. */
const STALENESS = 12;
const NO_RESPONSE = ['UNAVAILABLE', 'TIMEOUT', 'OUTCOME_UNKNOWN', 'OVERLOADED'] as const;

interface SplitClientsOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly metadata: MetadataClient;
  readonly settings: () => ClusterSettings;
  readonly onFailure: (error: unknown) => void;
}

/** A version. Its ETag is the id of its blob. `unsure`: its last request had no response yet. */
interface Version {
  readonly key: string;
  readonly blobId: string;
  versionId: string | null;
  state: 'unsure' | 'stored' | 'deleted';
}

/**
 * Clients with old views. A version that is `stored` before and after a read must be in its
 * response exactly once, and one that was `deleted` before must not.
 */
export class SplitClients {
  readonly counts = { writes: 0, reads: 0, refusals: 0 };
  readonly #options: SplitClientsOptions;
  readonly #versions: Version[] = [];
  #running = 0;
  #isStopped = false;

  constructor(options: SplitClientsOptions) {
    this.#options = options;
  }

  get isIdle(): boolean {
    return this.#running === 0;
  }

  start(): void {
    for (let client = 0; client < CLIENTS; client += 1) this.#spawn(this.#work());
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Checks that nothing is lost or leaked: each blob is referenced or garbage, and only once. */
  checkEnd(): void {
    const { metadata, settings } = this.#options;
    const check = async (): Promise<void> => {
      const listed = await this.#list(settings());
      const garbage: string[] = [];
      let counted = 0;
      for (const group of indexGroupsOf({ settings: settings() })) {
        const page = { kind: 'garbage', afterId: null, limit: 1_000 } as const;
        const { entries } = await metadata.queryIndex(group, 'ListOutbox', page);
        const { garbageEntries } = await metadata.queryIndex(group, 'CountOutbox', {});
        assert.equal(garbageEntries, entries.length, 'the count of the garbage');
        garbage.push(...entries.map(({ blob }) => blob.blobId));
        counted += await metadata.queryIndex(group, 'CountVersions', { bucketId });
      }
      assert.equal(counted, listed.length, 'the count of the versions');
      for (const { blobId, versionId } of this.#versions) {
        const places = sumOf([...listed, ...garbage].map((each) => Number(each === blobId)));
        assert.ok(
          places === 1 || (places === 0 && versionId === null),
          `${blobId}: ${places} places`,
        );
      }
    };
    this.#spawn(check());
  }

  #spawn(work: Promise<void>): void {
    this.#running += 1;
    void work.catch(this.#options.onFailure).finally(() => (this.#running -= 1));
  }

  async #work(): Promise<void> {
    const { clock, random, settings } = this.#options;
    let view = settings();
    while (!this.#isStopped) {
      await clock.sleep(random.below(PAUSE_MS_MAX));
      if (random.below(STALENESS) === 0) view = settings();
      const stored = this.#versions.filter(({ state }) => state === 'stored');
      const version = stored.length === 0 ? undefined : stored[random.below(stored.length)];
      const choice = random.below(8);
      try {
        if (version === undefined || choice < 4) await this.#put(view);
        else if (choice === 4) await this.#delete(version, view);
        else await (choice === 5 ? this.#resolve(version, view) : this.#list(view));
      } catch (error) {
        // Only a request for a whole group is refused. The others follow their key.
        if (hasCode(error, 'WRONG_GROUP') && choice > 5) this.counts.refusals += 1;
        else if (!hasCode(error, ...NO_RESPONSE)) throw error;
      }
    }
  }

  async #put({ indexGroups }: ClusterSettings): Promise<void> {
    const { clock, random, metadata } = this.#options;
    const key = `key-${random.below(KEYS)}`;
    const blobId = newBlobId(indexSlotOfKey(bucketId, key), Math.floor(clock.wallMs()), random);
    const version: Version = { key, blobId, versionId: null, state: 'unsure' };
    this.#versions.push(version);
    const content = {
      draft: draftOf(key, 100, blobId),
      data: blobData(blobOf(key, 0, { blobId })),
    };
    const args = { bucketId, key, versioning: 'enabled', precondition: null, ...content } as const;
    const { versionId } = await metadata.index(
      indexGroupOfKey(args, indexGroups),
      'CommitVersion',
      args,
    );
    Object.assign(version, { versionId, state: 'stored' });
    this.counts.writes += 1;
  }

  async #delete(version: Version, { indexGroups }: ClusterSettings): Promise<void> {
    const { key, versionId } = version;
    version.state = 'unsure';
    const args = { bucketId, key, versionId, versioning: 'enabled', owner: 'me' } as const;
    const group = indexGroupOfKey(args, indexGroups);
    await this.#options.metadata.index(group, 'DeleteVersion', { ...args, precondition: null });
    version.state = 'deleted';
  }

  /** Checks that a stored blob resolves as referenced. Otherwise it could be deleted. */
  async #resolve(version: Version, { indexGroups }: ClusterSettings): Promise<void> {
    const { blobId } = version;
    const group = indexGroupOfBlob(blobId, indexGroups);
    const [found] = await this.#options.metadata.queryIndex(group, 'ResolveBlobs', {
      blobIds: [blobId],
    });
    assert.ok(found !== null || version.state !== 'stored', `${blobId} is called unreferenced`);
    this.counts.reads += 1;
  }

  async #list(settings: ClusterSettings): Promise<string[]> {
    const before = this.#versions.map((version) => [version, version.state] as const);
    const query = { bucketId, prefix: '', delimiter: '', after: null, limit: 1_000 };
    const listed: string[] = [];
    for (const group of indexGroupsOf({ settings })) {
      const { entries } = await this.#options.metadata.queryIndex(group, 'ListVersions', query);
      listed.push(...entries.map(({ etag }) => etag));
    }
    assert.equal(new Set(listed).size, listed.length, 'a version is listed twice');
    for (const [{ blobId, state }, stateBefore] of before) {
      if (state === stateBefore && state !== 'unsure')
        assert.equal(listed.includes(blobId), state === 'stored', `${blobId} is ${state}`);
    }
    this.counts.reads += 1;
    return listed;
  }
}
