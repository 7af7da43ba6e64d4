/** Reads objects from the source store until they are imported (docs/decisions/0041-import.md). */
import { listingGroupOf, overIndexGroups } from '@azimuth/cluster-client';
import { FairSemaphore, groupBy, hasCode, withTimeout } from '@azimuth/common';
import { locateObject } from '@azimuth/objects';
import type { ImportSource, SourceVersion } from '@azimuth/objects';
import { compareKeys, plainAttributes } from '@azimuth/records';
import type { BucketRecord, ListEntry, ListObjectsResult, VersionHead } from '@azimuth/records';
import { isDeletionHeld } from '@azimuth/runtime';
import { DEFAULT_STORAGE_CLASS, S3Error } from '@azimuth/s3-protocol';

import { openSource, SourceLink, SourceLinks, workOn } from './import-context';
import type { BucketWork, ImportContext } from './import-context';
import { ImportDocuments, SOURCE } from './import-documents';
import { isOlderVersion, isSameVersion } from './keys/plan-key';
import { recordOf, syncKey, UNSEEN } from './keys/sync-key';
import type { KeyOutcome } from './keys/sync-key';
import { listPages } from './source/source-listing';
import type { SourceEntry } from './source/source-listing';
import { SourceError } from './source/source-store';
import { attributesIn, headVersion, isPlainKey, readVersion } from './source/source-version';

/** Connection limits for serving client reads from the store that is being imported. */
const LIMITS = { idleTimeoutMs: 10_000, socketsMax: 4_096 };
/** How long requests that can be answered locally skip the import source after it is found down. */
const DOWN_MS = 30_000;
const DOWN_WITHOUT_COPY_MS = 1_000;
const FETCHES_MAX = 32;
const FETCH_WAIT_MS = 10_000;
const LIST_PAGES_MAX = 100;
const LIST_PAGE_ENTRIES = { min: 100, max: 1_000 };
const NO_PAGE = { entries: [], commonPrefixes: [], isTruncated: false, next: null };

type Args<Name extends keyof ImportSource> = Parameters<ImportSource[Name]>;

export class ReadThrough implements ImportSource {
  readonly #context: ImportContext;
  readonly #documents: ImportDocuments;
  readonly #links: SourceLinks;
  readonly #stop = new AbortController();
  readonly #fetching = new Map<string, Promise<KeyOutcome>>();
  readonly #fetches = new FairSemaphore({ permits: FETCHES_MAX, waitingMax: LIMITS.socketsMax });
  #failedMs = -Infinity;
  #isProbing = false;

  constructor(context: ImportContext) {
    this.#context = context;
    this.#documents = new ImportDocuments(context);
    this.#links = new SourceLinks((record) => {
      const rootKey = context.keys.kms.keyring.rootKey.decryptionKeys();
      const source = openSource(record, { ...context, rootKey }, LIMITS);
      // A client waits, so the bandwidth limit does not apply.
      return new SourceLink({ ...record, bytesPerSecond: null }, source, context.clock);
    });
  }

  async find(...[{ bucket, key }, { versionId, here }, signal]: Args<'find'>) {
    // Skip the import source if we have the requested version id: only `null` can be overwritten.
    if (!isPlainKey(key) || (here !== null && (versionId ?? 'null') !== 'null')) return null;
    const [state] = await this.#statesOf(bucket, [key], signal);
    if (state === 'sealed' || (state === 'written' && versionId === null)) return null;
    const find = async (work: BucketWork): Promise<SourceVersion | null> => {
      const found = await headVersion(work.there, key, versionId).catch((error: unknown) => {
        // AWS returns a bare 400 for a version id that is not in its format.
        const isUnknownId =
          error instanceof SourceError && error.status === 400 && error.code === '';
        if (isUnknownId && versionId !== null) return null;
        throw error;
      });
      if (found === null) return null;
      const { entry } = found;
      if (here !== null && !isNewer(entry, here)) return null;
      if (here === null && this.#hasPassed(bucket)) await noteUnseen(work, key);
      const attributes = entry.isDeleteMarker ? null : await attributesIn(work.there, found);
      const read: SourceVersion['read'] = (range, sink) =>
        range.from === range.to
          ? Promise.resolve()
          : readVersion(work.there, entry, range, (body) => body.readInto(sink)).catch(unavailable);
      return { head: { ...headOf(entry, bucket), ...attributes }, body: null, read };
    };
    return this.#request(bucket, signal, find, here === null ? undefined : null);
  }

  list(...[bucket, query, signal]: Args<'list'>): Promise<ListObjectsResult> {
    const { prefix, delimiter, after, limit } = query;
    const { min, max } = LIST_PAGE_ENTRIES;
    const listing = { bucket: bucket.name, operation: 'ListObjects', prefix, delimiter } as const;
    const part = { afterKey: after?.key ?? null, limit: Math.max(min, Math.min(max, limit + 1)) };
    const isWanted = (key: string): boolean =>
      key.startsWith(prefix) &&
      (after === null || compareKeys(key, after.key) > 0) &&
      !(after?.isPrefix === true && key.startsWith(after.key));
    const list = async ({ there }: BucketWork): Promise<ListObjectsResult> => {
      const [entries, prefixes] = [new Map<string, ListEntry>(), new Set<string>()];
      let pagesCount = 0;
      for await (const page of listPages(there.source, { ...listing, ...part }, signal)) {
        const wanted = page.entries.filter(({ key }) => isWanted(key));
        const states = await this.#statesOf(
          bucket,
          wanted.map(({ key }) => key),
          signal,
        );
        for (const entry of wanted.filter((_, at) => states[at] === 'following'))
          entries.set(entry.key, listEntryOf(entry, bucket));
        for (const each of page.prefixes.filter(isWanted)) prefixes.add(each);
        if (entries.size + prefixes.size > limit) break;
        if ((pagesCount += 1) === LIST_PAGES_MAX)
          throw new SourceError('the source lists too many keys that were deleted here');
      }
      // No cursor is needed: if the source has more keys, the caller sees over `limit` results.
      return { ...NO_PAGE, entries: [...entries.values()], commonPrefixes: [...prefixes] };
    };
    return this.#request(bucket, signal, list, this.#hasPassed(bucket) ? NO_PAGE : undefined);
  }

  async fetchNullVersion(...[at, { here, waitMs }, signal]: Args<'fetchNullVersion'>) {
    const versionId = at.bucket.versioning === 'unversioned' ? null : 'null';
    // True if the source may have a version that we lack. A HEAD tells, except for a key such as
    // `a/../b`, which the source may normalize to another key. Assume that such a key exists there,
    // unless the source is MinIO, which cannot store it.
    const isMissing = isPlainKey(at.key)
      ? (await this.find(at, { versionId, here }, signal)) !== null
      : (await this.#documents.sources.find(SOURCE))?.isMinio !== true;
    if (!isMissing) return;
    const outcome = await this.#sync(at, waitMs);
    if (here !== null || outcome === null) return;
    // Fail the client's write if the source's `null` version was not copied, or it would be lost.
    const isListed = outcome.view.there.some((entry) => entry.versionId === 'null');
    if (outcome.rejectedIds.includes('null') || (isPlainKey(at.key) && !isListed))
      unavailable(new SourceError('the object cannot be copied from the source'));
  }

  async fetch(at: Args<'fetch'>[0], waitMs?: number): Promise<void> {
    await this.#sync(at, waitMs);
  }

  /** Imports a key now; concurrent callers share the work. Null if the key is closed to imports. */
  async #sync(
    { bucket, key }: Args<'fetch'>[0],
    waitMs = FETCH_WAIT_MS,
  ): Promise<KeyOutcome | null> {
    const { signal } = this.#stop;
    if ((await this.#statesOf(bucket, [key], signal))[0] === 'sealed') return null;
    const id = `${bucket.bucketId}/${key}`;
    const sync = async (work: BucketWork): Promise<KeyOutcome> => {
      const outcome = await syncKey(work, key, { depth: 'listing', isForClient: true });
      if (outcome.isIncomplete)
        throw new SourceError('a version of this key cannot be copied from the source');
      return outcome;
    };
    const run = () => this.#request(bucket, signal, sync);
    const fetching =
      this.#fetching.get(id) ??
      this.#fetches.run(run, bucket.name, 1, signal).finally(() => this.#fetching.delete(id));
    this.#fetching.set(id, fetching);
    // The key's import continues after the timeout, so that the client's retry can succeed.
    return withTimeout(fetching, waitMs, this.#context.clock).catch((error: unknown) => {
      const message = 'The key is being copied from the source of the import. Please try again.';
      throw hasCode(error, 'TIMEOUT') ? new S3Error('SlowDown', {}, { message }) : error;
    });
  }

  close(): void {
    this.#stop.abort();
    this.#links.close();
  }

  /** Queries the store being imported. On failure, returns `fallback` if given, or else throws. */
  async #request<Result>(
    bucket: BucketRecord,
    signal: AbortSignal,
    request: (work: BucketWork) => Promise<Result>,
    fallback?: Result,
  ): Promise<Result> {
    const { clock, view } = this.#context;
    // `isDeletionHeld` means that the metadata was just restored to an older state. That may have
    // revived a finished import, whose source store is now stale, so prefer `fallback`.
    if (fallback !== undefined && isDeletionHeld(view)) return fallback;
    let link: SourceLink | undefined;
    try {
      const record = await this.#documents.sources.find(SOURCE);
      const downMs = fallback === undefined ? DOWN_WITHOUT_COPY_MS : DOWN_MS;
      if (record === null || clock.monotonicMs() - this.#failedMs < downMs)
        throw new SourceError('the source does not respond');
      link = this.#links.of(record);
      const result = await request(workOn(bucket, link, this.#context, signal));
      this.#failedMs = -Infinity;
      return result;
    } catch (error) {
      if (error instanceof SourceError && error.status === 0 && link !== undefined)
        void this.#probe(link);
      return error instanceof SourceError && fallback !== undefined ? fallback : unavailable(error);
    }
  }

  /** Marks the source as down if a probe fails. One tenant's bad object must not cause that. */
  async #probe({ source }: SourceLink): Promise<void> {
    if (this.#isProbing) return;
    this.#isProbing = true;
    await source.probe(this.#stop.signal).catch(() => {
      this.#failedMs = this.#context.clock.monotonicMs();
    });
    this.#isProbing = false;
  }

  #hasPassed({ name }: BucketRecord): boolean {
    return this.#documents.buckets.all().get(name)?.last != null;
  }

  async #statesOf({ bucketId }: BucketRecord, keys: readonly string[], signal: AbortSignal) {
    const { metadata, view } = this.#context;
    const request = async ([group, own]: readonly [string, string[]]) => {
      const query = { bucketId, keys: own };
      const states = await metadata.queryIndex(group, 'GetKeyStates', query, { signal });
      return own.map((key, at) => [key, states[at]] as const);
    };
    const groupOf = (key: string): string => listingGroupOf({ bucketId, key }, view.map());
    const responses = await overIndexGroups(view, () =>
      Promise.all([...groupBy(keys, groupOf)].map(request)),
    );
    const states = new Map(responses.flat());
    return keys.map((key) => states.get(key));
  }
}

/** True if the import source's `entry` supersedes ours, as any undated delete marker does. */
function isNewer(entry: SourceEntry, here: VersionHead): boolean {
  const isTimeless = entry.isDeleteMarker && entry.lastModifiedMs === 0;
  return !isSameVersion(entry, here) && (isTimeless || !isOlderVersion(entry, here));
}

/** Queues for import a key that a client read from the source, but the import's scan missed. */
async function noteUnseen(work: BucketWork, key: string): Promise<void> {
  const { bucket, context, caller } = work;
  const location = locateObject(bucket, key, context);
  if ((await recordOf(work, location)) !== undefined) return;
  const args = { ...location.address, report: UNSEEN };
  // Ignore a failure, so that the client's read succeeds even when the cluster is out of space.
  await context.metadata.index(location.group, 'ReportImportedKey', args, caller).catch(() => null);
}

function listEntryOf(entry: SourceEntry, { owner }: BucketRecord): ListEntry {
  const { key, sizeBytes, etag, lastModifiedMs } = entry;
  const rest = { storageClass: DEFAULT_STORAGE_CLASS, checksumAlgorithm: null, checksumType: null };
  return { key, sizeBytes, etag, lastModifiedMs, owner, ...rest };
}

function headOf(entry: SourceEntry, { owner }: BucketRecord): VersionHead {
  const { key, versionId, isDeleteMarker, sizeBytes, etag, lastModifiedMs } = entry;
  return {
    ...{ key, versionId, isDeleteMarker, sizeBytes, etag, lastModifiedMs },
    ...{ sequence: 0, checksum: null, partsCount: 0, isImported: true },
    ...plainAttributes(owner),
  };
}

/** Rethrows an import source's error as a generic 503, which reveals no details to clients. */
function unavailable(error: unknown): never {
  if (!(error instanceof SourceError)) throw error;
  const message = 'The bucket is being imported, and its source cannot serve this request.';
  throw new S3Error('ServiceUnavailable', {}, { message, cause: error });
}
