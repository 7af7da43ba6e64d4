import type { BucketRecord, DeletedBucket, LeaseRecord } from './cluster/bucket-records';
import type { CheckKind, GroupCheck } from './cluster/check-records';
import type { IdentityEntry } from './cluster/identity-records';
import type { RepairRecord } from './cluster/repair-records';
import type { BucketScan } from './cluster/scan-records';
import type { Amount, MeteredUsage } from './cluster/usage-records';
import type { EventLogFilter, EventLogSummary, VersionEvent } from './objects/event-records';
import type { ImportedKey, KeyState } from './objects/import-records';
import type { LockTrailEntry } from './objects/lock-records';
import type {
  BlobOwner,
  BlobRef,
  ChecksumAlgorithm,
  ChecksumType,
  PartRecord,
  UploadRecord,
  VersionBody,
  VersionHead,
} from './objects/object-records';
import type { OutboxEntry, OutboxEntryCounts, OutboxKind } from './objects/outbox-records';
import type {
  ChangeCount,
  PointInTime,
  RemovedVersionId,
  RewindStep,
} from './objects/rewind-records';

interface Of<Args, Result> {
  readonly args: Args;
  readonly result: Result;
}

interface ListQuery<Position> {
  readonly bucketId: string;
  readonly prefix: string;
  /** The S3 delimiter that groups keys into common prefixes; empty for none. */
  readonly delimiter: string;
  readonly after: Position | null;
  readonly limit: number;
  /** Requests the entries in encoded form, as `rows`. A page is then also limited in bytes. */
  readonly withRows?: boolean;
}

interface ObjectAddress {
  readonly bucketId: string;
  readonly key: string;
}

interface VersionAddress extends ObjectAddress {
  readonly versionId: string;
}

/** For each source region, the time up to which all its changes have been replicated here. */
export type RecoveryPoints = readonly (readonly [
  region: string,
  completeMs: number,
  revokedMs: number,
])[];

/** A bucket's backlog of versions that still have to be replicated to other regions. */
export interface CopyBacklog {
  /** Exact counts by replication rule. Rules without a backlog are absent. */
  readonly rules: readonly RuleBacklog[];
  /** For each destination bucket, the version that has waited longest to be replicated. */
  readonly oldest: readonly PendingCopy[];
}

/** The copies that one replication rule still has to make. */
export interface RuleBacklog {
  readonly destination: string;
  readonly rule: string;
  readonly pendingVersions: number;
  readonly pendingBytes: number;
  /** Counts of versions whose replication FAILED, by reason (`Unknown` if none was recorded). */
  readonly failed: Readonly<Record<string, number>>;
}

export interface PendingCopy {
  readonly destination: string;
  readonly key: string;
  readonly versionId: string;
  /** Time of the change that has not been replicated yet. */
  readonly sinceMs: number;
}

/** Start of a list page: after `key`, or with `isPrefix`, after all keys that begin with it. */
export interface ListPosition {
  readonly key: string;
  readonly isPrefix: boolean;
}

export interface ListEntry {
  readonly key: string;
  readonly sizeBytes: number;
  readonly etag: string;
  readonly lastModifiedMs: number;
  readonly storageClass: string;
  readonly owner: string;
  readonly checksumAlgorithm: ChecksumAlgorithm | null;
  readonly checksumType: ChecksumType | null;
}

/** A page of a list, in ascending UTF-8 byte order of the keys. */
interface ListPage<Entry, Position> {
  /** The page's entries. The query's `limit` covers them and the common prefixes together. */
  readonly entries: readonly Entry[];
  /**
   * The encoded entries, instead of `entries`, when the query has `withRows`: see `list-rows.ts`.
   */
  readonly rows?: Uint8Array;
  readonly commonPrefixes: readonly string[];
  readonly isTruncated: boolean;
  /** Position of the last returned entry or prefix; null when there was none. */
  readonly next: Position | null;
}

export type ListObjectsResult = ListPage<ListEntry, ListPosition>;

export interface ListVersionEntry extends ListEntry {
  readonly versionId: string;
  readonly isLatest: boolean;
  readonly isDeleteMarker: boolean;
  /** Everything about the version, when the query has `withHeads`. */
  readonly head?: VersionHead;
}

/**
 * A page of versions starts after this version of `key`. If `versionId` is null, it starts after
 * all versions of `key`; with `isPrefix`, after all keys that begin with `key`.
 */
export interface VersionPosition extends ListPosition {
  readonly versionId: string | null;
}

/** A page of a version listing. The versions of a key come newest first (V-14). */
export type ListVersionsResult = ListPage<ListVersionEntry, VersionPosition>;

/** A blob, and the version or part that references it. */
interface BlobReference {
  readonly blob: BlobRef;
  readonly owner: BlobOwner;
  /** Set when an operator has accepted the blob's loss. */
  readonly isLost?: true;
}

export interface RootQueries {
  readonly GetBucket: Of<{ readonly name: string }, BucketRecord | null>;
  /** Lists the buckets in name order, strictly after `after`. */
  readonly ListBuckets: Of<
    {
      readonly after: string | null;
      readonly prefix: string;
      readonly limit: number;
      /** Ends the page once its configurations total this many characters. Ignored by 1.0. */
      readonly lengthMax?: number;
    },
    { readonly buckets: readonly BucketRecord[]; readonly isTruncated: boolean }
  >;
  /** The deleted buckets that can still be undeleted; with `owner`, only those of this account. */
  readonly ListDeletedBuckets: Of<{ readonly owner?: string }, readonly DeletedBucket[]>;
  /**
   * How many ms each bucket, deleted or not, keeps its removed versions: 0 for an unknown bucket,
   * and null (no limit) while the bucket is being reverted to an earlier time.
   */
  readonly GetRecoveryWindows: Of<
    { readonly bucketIds: readonly string[] },
    readonly (number | null)[]
  >;
  /** Lists IAM records, except access keys and token keys, which are secret. 1.0 ignores `kind`. */
  readonly ListIdentities: Of<{ readonly kind?: IdentityEntry['kind'] }, readonly IdentityEntry[]>;
  readonly GetDocument: Of<{ readonly name: string }, string | null>;
  readonly GetLease: Of<{ readonly name: string }, LeaseRecord | null>;
  /** The leases whose name begins with `prefix`, also those that have expired. */
  readonly ListLeases: Of<{ readonly prefix: string }, readonly LeaseRecord[]>;
  readonly GetRepair: Of<Record<string, never>, RepairRecord | null>;
  /**
   * Lists the placement group consistency checks that are due: first those triggered by an event
   * such as a disk outage, then the periodic ones. A null `periodMs` omits the latter.
   */
  readonly ListDueChecks: Of<
    {
      readonly kinds: readonly CheckKind[];
      readonly periodMs: number | null;
      readonly nowMs: number;
    },
    { readonly checks: readonly GroupCheck[]; readonly verificationRequestedMs: number }
  >;
  /** Each bucket's latest background scan for `purpose`. At most `SCANS_PER_QUERY_MAX` buckets. */
  readonly GetBucketScans: Of<
    { readonly bucketIds: readonly string[]; readonly purpose: BucketScan['purpose'] },
    readonly (BucketScan | null)[]
  >;
  /** The running bucket scans, at most `limit` per account, least recently checkpointed first. */
  readonly ListBucketScans: Of<
    { readonly limit: number; readonly purposes?: readonly string[] },
    readonly BucketScan[]
  >;
}

export interface IndexQueries {
  /** With `versionId` null, returns the current version, which may be a delete marker. */
  readonly GetVersion: Of<
    ObjectAddress & { readonly versionId: string | null; readonly withBody: boolean },
    { readonly head: VersionHead; readonly body: VersionBody | null } | null
  >;
  readonly ListObjects: Of<ListQuery<ListPosition>, ListObjectsResult>;
  /** Returns the version that was current at a time, or `gone` if it was permanently deleted. */
  readonly GetVersionAt: Of<
    ObjectAddress & PointInTime & { readonly withBody: boolean },
    IndexQueries['GetVersion']['result'] | 'gone'
  >;
  /**
   * Lists the versions that were current at a time, except those permanently deleted since. Even a
   * short or empty page may be followed by more; its `next` is then the last key examined.
   */
  readonly ListObjectsAt: Of<ListQuery<ListPosition> & PointInTime, ListObjectsResult>;
  /**
   * Plans one page of a rewind, which restores a bucket to its state at `toMs`. `rewindMs` is when
   * the rewind was started; null for a preview.
   */
  readonly PlanRewind: Of<
    {
      readonly bucketId: string;
      readonly prefix: string;
      readonly afterKey: string | null;
      readonly toMs: number;
      readonly rewindMs: number | null;
      readonly from?: HistoryPosition | undefined;
    },
    {
      readonly steps: readonly RewindStep[];
      readonly isTruncated: boolean;
      /** Where to resume if this (possibly empty) page ends partway through one key's versions. */
      readonly next?: HistoryPosition;
    }
  >;
  /** When the bucket last discarded a version that point-in-time reads would need; 0 for never. */
  readonly GetForgottenTime: Of<{ readonly bucketId: string }, number>;
  /** Lists a bucket's overwrite and delete counts from `sinceMs` on, oldest first, in pages. */
  readonly ListChangeCounts: Of<
    { readonly bucketId: string; readonly sinceMs: number; readonly from: Uint8Array | null },
    { readonly counts: readonly ChangeCount[]; readonly next: Uint8Array | null }
  >;
  /** Lists the buckets that hold recoverable deleted versions, with the oldest deletion time. */
  readonly ListKeepingBuckets: Of<
    { readonly after: string | null },
    readonly { readonly bucketId: string; readonly oldestMs: number }[]
  >;
  /** Lists a bucket's oldest deleted but recoverable versions, up to deletion time `untilMs`. */
  readonly ListKeptVersions: Of<
    { readonly bucketId: string; readonly untilMs: number },
    readonly RemovedVersionId[]
  >;
  /** Lists a key's deleted but recoverable versions. Only a null `next` marks the last page. */
  readonly ListKeptOfKey: Of<
    ObjectAddress & { readonly from: Uint8Array | null },
    { readonly versions: readonly RemovedVersionId[]; readonly next: Uint8Array | null }
  >;
  /** Returns for each key whether a running import from another store may still change it. */
  readonly GetKeyStates: Of<
    { readonly bucketId: string; readonly keys: readonly string[] },
    readonly KeyState[]
  >;
  /** Lists keys, from `fromKey` on, whose import failed or was stopped by a client's change. */
  readonly ListImportedKeys: Of<
    { readonly bucketId: string; readonly fromKey: string; readonly limit: number },
    readonly ImportedKey[]
  >;
  /** Lists versions and delete markers. A cursor stays valid if its version is removed (V-15). */
  readonly ListVersions: Of<
    ListQuery<VersionPosition> & {
      readonly withHeads?: boolean;
      /** Lists the snapshot that `OpenScan` took under this id. Errors: NOT_FOUND. */
      readonly scanId?: string;
    },
    ListVersionsResult
  >;
  readonly GetUpload: Of<ObjectAddress & { readonly uploadId: string }, UploadRecord | null>;
  /** Looks up a part. Null if the upload is unknown or aborted, or its completed object is gone. */
  readonly GetPart: Of<
    ObjectAddress & { readonly uploadId: string; readonly partNumber: number },
    | { readonly status: 'open'; readonly upload: UploadRecord; readonly part: PartRecord | null }
    | { readonly status: 'completed'; readonly versionId: string }
    | null
  >;
  /** Lists an upload's parts after `afterPartNumber`; null when the upload does not exist. */
  readonly ListParts: Of<
    ObjectAddress & {
      readonly uploadId: string;
      readonly afterPartNumber: number;
      readonly limit: number;
    },
    {
      readonly upload: UploadRecord;
      readonly parts: readonly Omit<PartRecord, 'inline' | 'blobs'>[];
      readonly isTruncated: boolean;
      /** Number of parts in the entire upload, not only on this page. */
      readonly partsCount: number;
    } | null
  >;
  /** Lists open multipart uploads by key, initiation time and id, strictly after `after`. */
  readonly ListUploads: Of<
    {
      readonly bucketId: string;
      readonly prefix: string;
      readonly after: { readonly key: string; readonly uploadId: string | null } | null;
      readonly limit: number;
    },
    { readonly uploads: readonly UploadRecord[]; readonly isTruncated: boolean }
  >;
  /** Finds the version or part that references each blob, in request order; null if none does. */
  readonly ResolveBlobs: Of<
    { readonly blobIds: readonly string[] },
    readonly (BlobReference | null)[]
  >;
  /**
   * Lists the referenced blobs that are in one of `pgIds` or are marked as lost. A page may be
   * empty; the scan is complete only when `next` is null.
   */
  readonly ScanBlobs: Of<
    { readonly pgIds: readonly number[]; readonly after: string | null },
    { readonly blobs: readonly BlobReference[]; readonly next: string | null }
  >;
  /** The earliest creation time, from `fromMs` on, of a referenced blob; null when there is none. */
  readonly FirstBlobTime: Of<{ readonly fromMs: number }, number | null>;
  /** Lists a key's versions that share the same stored bytes. `kept`: deleted but restorable. */
  readonly ListBodyHolders: Of<
    ObjectAddress & { readonly bodyId: number },
    readonly (Pick<
      VersionHead,
      'versionId' | 'sizeBytes' | 'partsCount' | 'retention' | 'legalHold'
    > & {
      readonly state: 'current' | 'noncurrent' | 'kept';
    })[]
  >;
  /** Lists queued background work of one kind, oldest first, strictly after `afterId`. */
  readonly ListOutbox: Of<
    { readonly kind: OutboxKind; readonly afterId: string | null; readonly limit: number },
    { readonly entries: readonly OutboxEntry[]; readonly isTruncated: boolean }
  >;
  /** The summary of a bucket's event log in this index group; null when it has no consumer. */
  readonly GetEventLog: Of<{ readonly bucketId: string }, EventLogSummary | null>;
  /** Lists event log summaries by bucket id, strictly after `after`. */
  readonly ListEventLogs: Of<
    { readonly after: string | null; readonly limit: number } & EventLogFilter,
    readonly EventLogSummary[]
  >;
  /** Reads this index group's log of a bucket's object changes, from `position` on. */
  readonly ReadEvents: Of<
    { readonly bucketId: string; readonly position: number; readonly limit: number },
    readonly VersionEvent[]
  >;
  /** For each source region, the time up to which this index group knows the bucket is in sync. */
  readonly GetRecoveryPoints: Of<{ readonly bucketId: string }, RecoveryPoints>;
  /** What replication still has to copy of the bucket's versions in this group. */
  readonly GetCopyBacklog: Of<{ readonly bucketId: string }, CopyBacklog>;
  /** Entries of the Object Lock audit log from `position` on, and the log's total length. */
  readonly ReadLockTrail: Of<
    { readonly position: number; readonly limit: number },
    { readonly entries: readonly LockTrailEntry[]; readonly length: number }
  >;
  /** The versions whose RestoreObject is due to complete or expire, the most urgent first. */
  readonly ListDueRestores: Of<
    { readonly nowMs: number; readonly limit: number },
    readonly VersionAddress[]
  >;
  /**
   * Returns the next inline object data to move into blobs, oldest first. At least the newest
   * `keptBytes` stay inline. Each replica has its own order, so the responding node keeps the
   * cursor. `isRewound` or a restart resets it. Only `isAtEnd` marks the end, not an empty page.
   */
  readonly NextOldBodies: Of<
    { readonly keptBytes: number; readonly isRewound: boolean },
    {
      readonly bodies: readonly {
        readonly bucketId: string;
        readonly key: string;
        readonly sequence: number;
        readonly inline: Uint8Array;
      }[];
      readonly isAtEnd: boolean;
    }
  >;
  /** True if the bucket ever had an Intelligent-Tiering or archived version in this index group. */
  readonly HasTieredVersions: Of<{ readonly bucketId: string }, boolean>;
  /** When the last Object Lock on a version under this KMS key expires; see `lockEndMs`. */
  readonly GetLockEndOfKey: Of<{ readonly keyArn: string }, number>;
  /** The stored number of versions and delete markers of a bucket in this group. */
  readonly CountVersions: Of<{ readonly bucketId: string }, number>;
  /** The metered usage of each bucket in this index group, in request order. */
  readonly GetUsage: Of<
    { readonly bucketIds: readonly string[]; readonly nowMs: number },
    readonly MeteredUsage[]
  >;
  /**
   * Takes a read snapshot for later queries with this id. It lives in the leader's memory, so it
   * ends with a leader change, and after ten minutes without a query.
   */
  readonly OpenScan: Of<
    { readonly scanId: string; readonly bucketId: string; readonly isHeld: boolean },
    null
  >;
  readonly CloseScan: Of<{ readonly scanId: string }, null>;
  /**
   * Counts the bytes and versions in one page of the read snapshot `scanId`. To check the total
   * against, one page also returns the bucket's stored usage counters (`meter`). Errors: NOT_FOUND.
   */
  readonly CountScan: Of<
    { readonly scanId: string; readonly bucketId: string; readonly from: Uint8Array | null },
    {
      readonly counted: Amount;
      readonly meter: (Amount & { readonly revision: number }) | null;
      readonly next: Uint8Array | null;
    }
  >;
  readonly CountOutbox: Of<
    Record<string, never>,
    OutboxEntryCounts & {
      /** Total number of shards that are queued for repair. */
      readonly missingShards: number;
    }
  >;
}

export type RootQueryName = keyof RootQueries;
export type IndexQueryName = keyof IndexQueries;

/** A cursor among a key's versions. `serial` is the log entry that deleted one; null if live. */
export interface HistoryPosition {
  readonly key: string;
  readonly sequence: number;
  readonly serial: number | null;
}
