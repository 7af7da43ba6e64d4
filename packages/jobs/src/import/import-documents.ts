/** Metadata records of an import from another S3 store. See docs/decisions/0041-import.md. */
import { Documents } from '@azimuth/cluster-client';
import type { DocumentAccess } from '@azimuth/cluster-client';
import type { ImportNote } from '@azimuth/iam';
import type { ListCursor } from '@azimuth/s3-protocol';

/** Name of the one stored `SourceRecord`: a cluster imports from one source at a time. */
export const SOURCE = 'source';
export const IMPORTED_BUCKETS_MAX = 2_000;
const NOTES_MAX = 50;
const NOTE_LENGTH_MAX = 400;

export interface SourceRecord {
  /** A stable id of the import source: its first endpoint, kept even if its address changes. */
  readonly name: string;
  readonly endpoint: string;
  readonly region: string;
  readonly accessKey: string;
  readonly sealedSecretKey: string;
  readonly isMinio: boolean;
  /** True to import all buckets, including those that the source gets later. */
  readonly takesAllBuckets: boolean;
  readonly takesIdentities: boolean;
  /**
   * The last IAM import. `digests` hash the imported identities after each step at which it may
   * have stopped; if none matches, they were edited here. `count` is the source's number of users.
   */
  readonly identities?: { readonly digests: readonly string[]; readonly count: number };
  readonly bytesPerSecond: number | null;
  /** False for a source whose ETags look like MD5 digests but are not. */
  readonly checksEtags: boolean;
  /** True once `import verify --keys-from` has supplied keys, in case the source lists too few. */
  readonly hasKeyList: boolean;
  readonly finishedBuckets: readonly string[];
  /** The buckets that cannot be imported. */
  readonly notes: readonly ImportNote[];
}

/** How thoroughly imported versions are compared with the source, from least to most. */
export type Depth = 'listing' | 'headers' | 'bytes';

/** An operator's request to sync a bucket with its import source once more. */
export interface PassRequest {
  readonly id: number;
  readonly depth: Depth;
  /** True to mirror the import source even if it lost many versions or reverted to older ones. */
  readonly acceptsDeletions: boolean;
}

export const NO_COUNTS = {
  /** Number of versions at the source, including delete markers. */
  versions: 0,
  bytes: 0,
  copiedVersions: 0,
  copiedBytes: 0,
  /** Number of previously imported versions that were deleted or updated to match the source. */
  changedVersions: 0,
};
export type PassCounts = typeof NO_COUNTS;

/** Sample keys on whose existence the import source's listings and lookups disagree. */
export interface Disagreements {
  /** Keys missing from the source's whole-bucket listing, but found by listing just that key. */
  readonly omittedKeys?: readonly string[];
  /** Keys in the whole-bucket listing that neither a HEAD nor a listing of just that key finds. */
  readonly phantomKeys?: readonly string[];
}

/** One import scan of a bucket: it syncs all keys, then retries those that failed earlier. */
export interface Pass extends PassRequest, Disagreements {
  readonly startedMs: number;
  readonly phase: 'keys' | 'reports';
  /**
   * Progress of checking our copy against the source's ListObjectsV2; null once done. This step has
   * no value in `phase`, because a release 1.0 gateway would not know it and skip syncing the keys.
   */
  readonly crossCheck?: ListCursor | null;
  /** All keys up to this one are done. */
  readonly afterKey: string | null;
  readonly counts: PassCounts;
}

/** The progress of importing one bucket from another store. */
export interface BucketImport extends Disagreements {
  readonly bucketId: string;
  readonly request: PassRequest;
  readonly running: Pass | null;
  readonly last: (Pass & { readonly endedMs: number }) | null;
  /**
   * The source's version count at the last trusted listing. If it now lists far fewer, it may have
   * lost data, so the import does not mirror its deletions.
   */
  readonly peakVersions: number;
  /** The latest error, and the number of consecutive failures. */
  readonly failure: { readonly reason: string; readonly count: number } | null;
  /** Per bucket setting: a digest of the source's value and, if we rejected it, the reason. */
  readonly settings: readonly (readonly [name: string, digest: string, refusal?: string])[];
  /** Notes on the bucket settings that were not imported. */
  readonly notes: readonly string[];
  /** Notes on the attributes that imported versions have lost, such as a storage class. */
  readonly remarks: readonly string[];
  readonly quotaBytes: number | null;
  readonly isClosing: boolean;
}

export class ImportDocuments {
  readonly sources: Documents<SourceRecord>;
  readonly buckets: Documents<BucketImport>;

  constructor(access: DocumentAccess) {
    this.sources = new Documents(access, 'import');
    this.buckets = new Documents(access, 'import-bucket');
  }

  /** Changes the record of a bucket, unless its import has ended. */
  async change(
    { name, bucketId }: { readonly name: string; readonly bucketId: string },
    change: (record: BucketImport) => Partial<BucketImport>,
  ): Promise<void> {
    await this.buckets.update(name, (record) =>
      record?.bucketId === bucketId ? { ...record, ...change(record) } : record,
    );
  }
}

/** The encryption context for an import source's secret key, which binds it to `endpoint`. */
export function sourceSecretPurpose(endpoint: string): string {
  return `import ${endpoint}`;
}

export function addCounts(sum: PassCounts, more: Partial<PassCounts>): PassCounts {
  const added = { ...sum };
  for (const [name, count] of Object.entries(more)) added[name as keyof PassCounts] += count;
  return added;
}

/** Deduplicates `lines`, and limits their number and length so that they can be stored. */
export function boundedLines(lines: Iterable<string>, linesMax = NOTES_MAX): string[] {
  const all = [...new Set(lines)].map((line) => wellFormed(line.slice(0, NOTE_LENGTH_MAX)));
  if (all.length <= linesMax) return all;
  return [...all.slice(0, linesMax - 1), `and ${all.length - linesMax + 1} more`];
}

/** Replaces lone surrogates, which truncation may have left. */
function wellFormed(text: string): string {
  return Buffer.from(text).toString();
}
