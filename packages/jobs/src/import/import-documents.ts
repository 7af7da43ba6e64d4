/** The state of an import in the root group. See docs/decisions/0041-import.md. */
import { Documents } from '@azimuth/cluster-client';
import type { DocumentAccess } from '@azimuth/cluster-client';
import type { ImportNote } from '@azimuth/iam';
import type { ListCursor } from '@azimuth/s3-protocol';

/** A cluster imports from one source at a time. Its document has this name. */
export const SOURCE = 'source';
export const IMPORTED_BUCKETS_MAX = 2_000;
const NOTES_MAX = 50;
const NOTE_LENGTH_MAX = 400;

export interface SourceRecord {
  /** The source's original endpoint, kept if its address changes. Imported identities carry it. */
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
   * Digests of the imported identities after each step of the last sync, which reveal local
   * changes, and the source's user count at that sync.
   */
  readonly identities?: { readonly digests: readonly string[]; readonly count: number };
  readonly bytesPerSecond: number | null;
  /** False for a source whose ETags look like MD5 digests but are not. */
  readonly checksEtags: boolean;
  /** True once an operator has supplied the keys that are on the drives of the source. */
  readonly hasKeyList: boolean;
  readonly finishedBuckets: readonly string[];
  /** The buckets that cannot be imported. */
  readonly notes: readonly ImportNote[];
}

/** What a pass compares. Each depth includes those before it. */
export type Depth = 'listing' | 'headers' | 'bytes';

/** An operator's request for a pass. */
export interface PassRequest {
  readonly id: number;
  readonly depth: Depth;
  /** True to mirror the source even after mass deletions or a rollback. */
  readonly acceptsDeletions: boolean;
}

export const NO_COUNTS = {
  /** Number of versions at the source, including delete markers. */
  versions: 0,
  bytes: 0,
  copiedVersions: 0,
  copiedBytes: 0,
  /** Versions that were removed here, or got other attributes. */
  changedVersions: 0,
};
export type PassCounts = typeof NO_COUNTS;

/** Examples of keys on which the source contradicts itself. Records of 1.0 lack the fields. */
export interface Disagreements {
  /** Keys that the listing of all versions omits, although a listing of each key shows it. */
  readonly omittedKeys?: readonly string[];
  /** Keys that a listing shows, but that neither a HEAD nor a listing of the key finds. */
  readonly phantomKeys?: readonly string[];
}

/** One import scan: over all source and local keys, then over the keys with recorded problems. */
export interface Pass extends PassRequest, Disagreements {
  readonly startedMs: number;
  readonly phase: 'keys' | 'reports';
  /**
   * The cursor of the ListObjectsV2 cross-check that starts a requested pass; null once done. It is
   * not a `phase`, because a 1.0 gateway would skip the keys after an unknown phase.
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
  /** The source's highest version count since deletions were last mirrored. Detects mass loss. */
  readonly peakVersions: number;
  /** The latest error, and the number of consecutive failures. */
  readonly failure: { readonly reason: string; readonly count: number } | null;
  /** For each setting: a digest of what the source had, and why it was refused here. */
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
  /** The import state of each bucket, by bucket name. */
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
