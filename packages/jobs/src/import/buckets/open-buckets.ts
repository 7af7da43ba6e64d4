/** Begins and ends the import of buckets. */
import { indexGroupsOf, overIndexGroups, scanUploads } from '@azimuth/cluster-client';
import { hasCode, mapLimited, secureBytes } from '@azimuth/common';
import { clusterRootPrincipal } from '@azimuth/iam';
import type { ImportNote } from '@azimuth/iam';
import { DEFAULT_CONFIGURATIONS, isBucketName } from '@azimuth/s3-protocol';

import type { ImportContext } from '../import-context';
import { boundedLines, IMPORTED_BUCKETS_MAX, SOURCE } from '../import-documents';
import type { BucketImport, ImportDocuments } from '../import-documents';
import { UPLOAD_PREFIX } from '../keys/copy-version';
import { listBuckets, listPages } from '../source/source-listing';
import { SourceError } from '../source/source-store';
import type { SourceStore } from '../source/source-store';
import { readSettings } from './source-settings';
import type { SourceSettings } from './source-settings';

const BUCKETS_IN_PARALLEL = 8;
const KEYS_PER_COMMAND = 100;
const NOTES_MAX = 200;
const EXISTS = 'a bucket with this name exists here';

export interface Opening extends Pick<ImportContext, 'metadata' | 'view'> {
  readonly documents: ImportDocuments;
  readonly source: SourceStore;
  readonly signal: AbortSignal;
}

/** Returns a source bucket's settings, or the reason why it cannot be imported. Read-only. */
export async function inspectBucket(
  { metadata, documents, source, signal }: Opening,
  name: string,
): Promise<SourceSettings | string> {
  if (!isBucketName(name)) return 'its name is not allowed here';
  const here = await metadata.queryRoot('GetBucket', { name });
  if (here !== null && here.bucketId !== (await documents.buckets.read(name))?.bucketId)
    return EXISTS;
  try {
    await listPages(
      source,
      { bucket: name, operation: 'ListObjectVersions', limit: 1 },
      signal,
    ).next();
    return await readSettings(source, name, signal);
  } catch (error) {
    if (error instanceof SourceError && error.status > 0 && error.status < 500)
      return error.message;
    throw error;
  }
}

/** Creates a bucket to import into. Returns null, or why it cannot. Safe to rerun after a crash. */
export async function openBucket(opening: Opening, name: string): Promise<string | null> {
  const { metadata, view, documents } = opening;
  const settings = await inspectBucket(opening, name);
  if (typeof settings === 'string') return settings;
  const known = await documents.buckets.read(name);
  if (known === null && documents.buckets.all().size >= IMPORTED_BUCKETS_MAX)
    return `an import has at most ${IMPORTED_BUCKETS_MAX} buckets at a time`;
  const fresh = newImport(secureBytes(16).toString('hex'));
  const { bucketId } = known ?? (await documents.buckets.update(name, (each) => each ?? fresh));
  // If an earlier run created the bucket, stop here, so that a finished import is not reopened.
  if ((await metadata.queryRoot('GetBucket', { name }))?.bucketId === bucketId) return null;
  await overIndexGroups(view, (groups) =>
    Promise.all(groups.map((group) => metadata.index(group, 'OpenImport', { bucketId }))),
  );
  const hasLock = settings.documents.get('ObjectLockConfiguration') != null;
  const hasVersions = hasLock || settings.documents.get('BucketVersioning') != null;
  const lock = hasLock && { 'object-lock': { rule: null } };
  const configurations = Object.entries({ ...DEFAULT_CONFIGURATIONS, ...lock, import: true }).map(
    ([kind, value]) => [kind, JSON.stringify(value)] as const,
  );
  try {
    await metadata.root('CreateBucket', {
      ...{ name, bucketId, configurations: Object.fromEntries(configurations) },
      owner: clusterRootPrincipal(view.map().settings.clusterId).canonicalId,
      versioning: hasVersions ? 'enabled' : 'unversioned',
    });
    return null;
  } catch (error) {
    if (!hasCode(error, 'BUCKET_EXISTS', 'INVALID_ARGUMENT')) throw error;
    if ((await metadata.queryRoot('GetBucket', { name }))?.bucketId === bucketId) return null;
    await documents.buckets.update(name, () => null);
    return error.code === 'BUCKET_EXISTS' ? EXISTS : `it cannot be created: ${error.message}`;
  }
}

/** Starts importing the source's new buckets, and records why any of them cannot be imported. */
export async function openNewBuckets(opening: Opening): Promise<void> {
  const { documents, view, source, signal } = opening;
  const record = await documents.sources.read(SOURCE);
  if (record?.takesAllBuckets !== true) return;
  const isKnown = (name: string): boolean =>
    record.finishedBuckets.includes(name) ||
    (documents.buckets.all().has(name) && view.knownBucket(name) !== null);
  const names = (await listBuckets(source, signal)).filter((name) => !isKnown(name));
  const refusals = await mapLimited(names, BUCKETS_IN_PARALLEL, async (name) => {
    const reason = await openBucket(opening, name);
    return reason === null ? [] : [bucketNote(name, reason)];
  });
  const all = refusals.flat();
  const more = { subject: `${all.length - NOTES_MAX} more buckets`, problem: 'they are left out' };
  const notes = all.length > NOTES_MAX ? [...all.slice(0, NOTES_MAX), more] : all;
  await documents.sources.update(SOURCE, (now) => now && { ...now, notes });
}

export function bucketNote(name: string, problem: string): ImportNote {
  return { subject: `bucket ${name.slice(0, 255)}`, problem: boundedLines([problem]).join() };
}

/** Permanently ends a bucket's import. After a crash at any step, a new call completes it. */
export async function closeBucket(
  { metadata, view, documents }: Pick<Opening, 'metadata' | 'view' | 'documents'>,
  name: string,
  { bucketId, quotaBytes }: BucketImport,
): Promise<void> {
  await documents.change({ name, bucketId }, () => ({ isClosing: true }));
  await overIndexGroups(view, async (groups) => {
    for (const group of groups) {
      for (let keys: string[] | null = []; keys !== null;) {
        await metadata.index(group, 'CloseImport', { bucketId, keys });
        const query = { bucketId, fromKey: keys.at(-1) ?? '', limit: KEYS_PER_COMMAND };
        const page: readonly { key: string }[] = await metadata.queryIndex(
          group,
          'ListImportedKeys',
          query,
        );
        keys = page.length === 0 ? null : page.map(({ key }) => key);
      }
    }
  });
  const scan = { indexGroups: indexGroupsOf(view.map()), bucketId };
  for await (const { group, upload } of scanUploads(metadata, scan)) {
    const { key, uploadId } = upload;
    if (uploadId.startsWith(UPLOAD_PREFIX))
      await metadata.index(group, 'AbortUpload', { bucketId, key, uploadId });
  }
  const bucket = await metadata.queryRoot('GetBucket', { name });
  if (bucket?.bucketId === bucketId) {
    const set = (configuration: string, document: string | null) =>
      metadata.root('SetBucketConfiguration', { name, bucketId, configuration, document });
    // Set the quota only after the import, which would fail if the source's data exceeded it.
    if (quotaBytes !== null && !('quota' in bucket.configurations))
      await set('quota', JSON.stringify({ bytes: quotaBytes }));
    await set('import', null);
  }
  await documents.sources.update(
    SOURCE,
    (now) => now && { ...now, finishedBuckets: [...new Set([...now.finishedBuckets, name])] },
  );
  await documents.buckets.update(name, () => null);
}

function newImport(bucketId: string): BucketImport {
  return {
    bucketId,
    request: { id: 0, depth: 'listing', acceptsDeletions: false },
    ...{ running: null, last: null, peakVersions: 0, failure: null, isClosing: false },
    ...{ settings: [], notes: [], remarks: [], quotaBytes: null },
  };
}
