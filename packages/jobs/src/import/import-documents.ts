/** The state of an import in the root group. See docs/decisions/0041-import.md. */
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
   * The last IAM import. `digests` hash each state in which it may have left the identities; any
   * other state means a local edit. `count` is the number of users at the source.
   */
  readonly identities?: { readonly digests: readonly string[]; readonly count: number };
  readonly bytesPerSecond: number | null;
  /** False for a source whose ETags look like MD5 digests but are not. */
  readonly checksEtags: boolean;
  /** True once `import verify --keys-from` has supplied object keys that listings may omit. */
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
  /** Keys that the source omits from a whole-bucket listing, but shows when listed one by one. */
  readonly omittedKeys?: readonly string[];
  /** Keys in the whole-bucket listing that neither a HEAD nor a listing of just that key finds. */
  readonly phantomKeys?: readonly string[];
}

/** One import scan of a bucket: it syncs all keys, then retries those that failed earlier. */
export interface Pass extends PassRequest, Disagreements {
  readonly startedMs: number;
  readonly phase: 'keys' | 'reports';
  /**
   * Progress of checking our copy against the source's ListObjectsV2; null once done. This step is
   * not a `phase`, because a release 1.0 gateway that sees an unknown phase skips the key scan.
   */
  readonly crossCheck?: ListCursor | null;
  /** All keys up to this one are done. */
  readonly afterKey: string | null;
  readonly counts: PassCounts;
}

/** The import state of one bucket, with the listing errors that its last verification found. */
export interface BucketImport extends Disagreements {
  readonly bucketId: string;
  readonly request: PassRequest;
  readonly running: Pass | null;
  readonly last: (Pass & { readonly endedMs: number }) | null;
  /** Baseline version count of the source. If it has far fewer, its deletions are not copied. */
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

/** The encryption context of a source's secret. It binds the secret to its endpoint. */
export function sourceSecretPurpose(endpoint: string): string {
  return `import ${endpoint}`;
}

export function addCounts(sum: PassCounts, more: Partial<PassCounts>): PassCounts {
  const added = { ...sum };
  for (const [name, count] of Object.entries(more)) added[name as keyof PassCounts] += count;
  return added;
}

/** Deduplicates and truncates notes, so that they fit in a stored document. */
export function boundedLines(lines: Iterable<string>, linesMax = NOTES_MAX): string[] {
  const all = [...new Set(lines)].map((line) => wellFormed(line.slice(0, NOTE_LENGTH_MAX)));
  if (all.length <= linesMax) return all;
  return [...all.slice(0, linesMax - 1), `and ${all.length - linesMax + 1} more`];
}

/** Replaces lone surrogates, which truncation may have left. */
function wellFormed(text: string): string {
  return Buffer.from(text).toString();
}
