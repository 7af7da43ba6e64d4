import { INDEX_GROUPS_MAX, SHARDS_PER_BLOB_MAX } from '@azimuth/placement';
import * as z from 'zod';

import { METADATA_NODES_MAX } from '../cluster/metadata-records';
import type { Amount } from '../cluster/usage-records';
import {
  count,
  hexId,
  name,
  profile,
  regionMode,
  storageClass,
  text,
  versioning,
} from '../field-schemas';
import type { Commands, Infer } from '../field-schemas';
import { isBlobId } from '../objects/blob-id';
import { REQUEST_STREAMS_MAX } from '../objects/encryption-records';
import { PROBLEM_LENGTH_MAX, PROBLEMS_PER_KEY_MAX } from '../objects/import-records';
import {
  ACCESS_TIERS,
  NEWER_VERSIONS_MAX,
  RESTORE_DAYS_MAX,
  RESTORE_DELAY_MS_MAX,
  RESTORE_TIERS,
} from '../objects/lifecycle-records';
import type { LifecycleEffect } from '../objects/lifecycle-records';
import { PERIOD_DAYS_MAX, PERIOD_UNITS, RETENTION_MODES } from '../objects/lock-records';
import type { Actor, VersionLock } from '../objects/lock-records';
import { CHECKSUM_ALGORITHMS } from '../objects/object-records';
import type {
  BlobRef,
  MissingShards,
  UploadRecord,
  VersionBody,
  VersionDraft,
} from '../objects/object-records';
import { isTracking, KEYS_PER_COMMAND_MAX } from '../objects/rewind-records';
import type { Tracking } from '../objects/rewind-records';
import { ATTRIBUTE_CHECKS, isAttributeChange } from '../objects/version-attributes';
import type { AttributeChange, VersionAttributes } from '../objects/version-attributes';
import { isInlineBytes, isObjectKey, isStream } from './plain-commit';

const PART_NUMBER_MAX = 10_000;
const DAY_MS = 24 * 3_600_000;

/** The data of a new version or part, as stored by the data path. */
export interface CommittedData extends Pick<VersionBody, 'streams'> {
  readonly inline: Uint8Array | null;
  readonly blobs: readonly BlobRef[];
  readonly missing: readonly MissingShards[];
  /**
   * The oldest cluster map version that the writer used to check the placement of `blobs`. The
   * commit is rejected if one of their disks began to be replaced since. Absent for inline data.
   */
  readonly mapVersion?: number;
}

export interface CommitVersionResult {
  readonly versionId: string;
  readonly sequence: number;
  readonly lastModifiedMs: number;
}

// The fields that appear in every commit use hand-written validators, which are faster than Zod's.
const key = z.custom<string>(isObjectKey);
const uploadId = z.string().regex(/^[\x21-\x7e]{1,128}$/);
const blobId = z.string().refine(isBlobId);

const attributes = Object.fromEntries(
  Object.entries(ATTRIBUTE_CHECKS).map(([field, isValid]) => {
    const schema = z.custom(isValid);
    return [field, isValid(undefined) ? schema.optional() : schema];
  }),
) as unknown as {
  readonly [Name in keyof VersionAttributes]-?: z.ZodType<Required<VersionAttributes>[Name]>;
};
const { owner, tags, acl, replica, replication, retention, legalHold, imported } = attributes;
const defaultRetention = z
  .strictObject({
    mode: z.enum(RETENTION_MODES),
    periodMs: count,
    eventHold: z
      .strictObject({ unit: z.enum(PERIOD_UNITS), count: count.min(1).max(PERIOD_DAYS_MAX) })
      .optional(),
  })
  .optional();

const checksumAlgorithm = z.enum(CHECKSUM_ALGORITHMS);
const checksumType = z.enum(['FULL_OBJECT', 'COMPOSITE']);
const checksum = z.strictObject({ algorithm: checksumAlgorithm, type: checksumType, value: text });
const shardIndexes = z.array(count.max(SHARDS_PER_BLOB_MAX - 1)).max(SHARDS_PER_BLOB_MAX);

const blob = z.strictObject({
  blobId,
  pgId: count,
  sizeBytes: count,
  profile,
  blockBytes: count,
  isReduced: z.boolean(),
  plainBytes: count.optional(),
}) as z.ZodType<BlobRef>;
const missing = z.strictObject({ blobId, shardIndexes });
const data = z.strictObject({
  streams: z.array(z.custom(isStream)).max(PART_NUMBER_MAX).optional(),
  inline: z.custom(isInlineBytes).nullable(),
  blobs: z.array(blob).max(PART_NUMBER_MAX),
  missing: z.array(missing).max(PART_NUMBER_MAX),
  mapVersion: count.optional(),
}) as z.ZodType<CommittedData>;
const draft: z.ZodType<VersionDraft> = z.strictObject({
  key,
  sizeBytes: count,
  etag: text,
  checksum: checksum.nullable(),
  ...attributes,
});
const marker: z.ZodType<Pick<VersionAttributes, 'replica' | 'replication' | 'imported'>> =
  z.strictObject({ replica, replication, imported });
const lock: z.ZodType<VersionLock> = z.strictObject({ retention, legalHold });
const etags = z.array(text).max(1_000).nullable();
const precondition = z.strictObject({ ifMatch: etags, ifNoneMatch: etags }).nullable();
const address = { bucketId: hexId, key };
const actor = z.strictObject({
  name: text,
  bypassesGovernance: z.boolean(),
  allowance: z.strictObject({ account: text, entriesPerDay: count }).optional(),
}) as z.ZodType<Actor>;
const tracking = z.custom<Tracking>(isTracking);
/**
 * Set if the write may overwrite an object that a running import has not copied yet. The bucket
 * then cannot be restored to a time before this write. Since state machine version 28.
 */
const mayReplaceUncopied = z.literal(true).optional();
/** The bucket's or account's metadata size quota, if any, divided by the number of index groups. */
const budget = z.strictObject({ account: text, scope: text, bytes: count }).optional();
const removal = { sequence: count, serial: count };
/** Common fields of a write whose permission depends on the version that it replaces or changes. */
const decided = {
  /** The caller, for the Object Lock audit log. Locks are enforced even if it is absent. */
  actor: actor.optional(),
  /**
   * The target version's owner, tags and ACL when the request was authorized; null if no version
   * existed, and absent when the permission does not depend on them. If they differ now, the
   * command fails with VERSION_CHANGED. Uploaded data is kept, so the gateway can retry.
   */
  decidedOn: z
    .strictObject({ isDeleteMarker: z.boolean(), owner, tags, acl })
    .nullable()
    .optional(),
};

/** New states for the copies of a version in other regions. */
export type ReplicationUpdate = Infer<typeof replicationUpdate>;
const replicationUpdate = z.strictObject({
  /**
   * New states by destination. PENDING queues the version for replication, unless the state has
   * `isOverdue` set, which only marks an already pending copy as late.
   */
  states: replication.nonoptional(),
  /**
   * Time of the last tag or ACL change that was sent to the destination, or 0. A report of
   * COMPLETED or FAILED is ignored if the version's tags or ACL have changed since then, or if the
   * destination's state is already COMPLETED.
   */
  changedMs: count,
  /** The region that made the change at `changedMs`. Breaks ties within one millisecond. */
  changedRegion: name.optional(),
});

/** What a version must still be, such as noncurrent, for lifecycle to act on it (L-16, L-17). */
export type LifecycleCondition = Infer<typeof condition>;
const condition = z.discriminatedUnion('place', [
  z.strictObject({ place: z.enum(['any', 'current', 'only']) }),
  z.strictObject({
    place: z.literal('noncurrent'),
    /** The version must have become noncurrent at this time or earlier (L-7). */
    sinceMsMax: z.number(),
    /** The key must have at least this many newer noncurrent versions (L-8). */
    newerMin: count.max(NEWER_VERSIONS_MAX),
  }),
]);

const split = count.min(2).max(INDEX_GROUPS_MAX);
const recordKey = z.custom<Uint8Array>(
  (value) => value instanceof Uint8Array && value.length <= 8_192,
);

export const INDEX_ARGS = {
  /**
   * Adds a version as the current one. A replica is instead ordered by the timestamp in its id. No
   * effect when the key has this version already. Errors: BUCKET_FENCED, PRECONDITION_FAILED (also
   * if too many versions are newer than a replica), KEY_NOT_FOUND, INVALID_ARGUMENT (a blob too old
   * to commit), QUORUM_NOT_REACHED (the writer's cluster map is too old).
   */
  CommitVersion: z.strictObject({
    budget,
    ...address,
    ...decided,
    tracking: tracking.optional(),
    mayReplaceUncopied,
    versioning,
    draft,
    defaultRetention,
    data,
    precondition,
  }),
  /**
   * S3's DeleteObject (V-5 to V-8). With `versionId` null, it deletes the key, not one version.
   * Deleting something absent succeeds. Errors: BUCKET_FENCED, PRECONDITION_FAILED.
   */
  DeleteVersion: z.strictObject({
    budget,
    ...address,
    ...decided,
    tracking: tracking.optional(),
    mayReplaceUncopied,
    versioning,
    versionId: text.nullable(),
    owner: text,
    precondition,
    /** Attributes of the delete marker that a delete without a version id creates. */
    marker: marker.optional(),
  }),
  /**
   * Changes a version's tags, ACL, lock or replication state in place (V-23). `versionId` null
   * means the current version. An absent field stays unchanged. Errors: KEY_NOT_FOUND when no
   * version matches; BUCKET_FENCED when the bucket is being deleted; DELETE_MARKER with
   * `detail.versionId` for a change to a delete marker's tags or ACL.
   */
  UpdateVersion: z.strictObject({
    budget,
    ...address,
    ...decided,
    versionId: text.nullable(),
    /** The version's expected sort number. It tells apart versions that reuse the id `null`. */
    sequence: count.optional(),
    /**
     * Orders tag and ACL changes across regions: one older than the version's last is ignored. A
     * local change gives this region's name, and a replicated one its original time and region.
     */
    change: z.union([name, z.custom<AttributeChange>(isAttributeChange)]).optional(),
    /** Where to replicate this update if the version itself came from another region. */
    replicaCopies: replication.optional(),
    replication: replicationUpdate.optional(),
    tags: tags.optional(),
    acl: acl.optional(),
    /** The new Object Lock retention; null removes it. */
    retention: retention.nullable().optional(),
    /**
     * True to release the Object Lock event hold, which locks a version until its release and for a
     * set period after. The stored retain-until date applies unless `retention` gives a later one.
     */
    releasesEventHold: z.literal(true).optional(),
    isHeld: z.boolean().optional(),
    /** Object Lock state replicated from another region. It can only add protection (O-25). */
    remoteLock: lock.optional(),
  }),
  /**
   * Applies a due lifecycle action, if the version is unchanged since planning and meets
   * `condition` (L-17). Errors: PRECONDITION_FAILED, OBJECT_LOCKED, BUCKET_FENCED. A transition may
   * pass a new copy of the object's bytes in `data`. That copy is validated as in `CommitVersion`,
   * and is queued for deletion if the command is rejected.
   */
  ApplyLifecycle: z.strictObject({
    ...address,
    versionId: text,
    versioning,
    /** The bucket owner. Deleting a replicated version leaves a tombstone, charged to them. */
    owner: text.optional(),
    tracking: tracking.optional(),
    /** The version's fingerprint (`lifecycleStamp`) when this lifecycle action was planned. */
    stamp: text,
    /**
     * Replication destinations that no rule names any more. Pending replication normally blocks a
     * lifecycle action, but not if it is to one of these (L-20).
     */
    abandoned: z.array(text).max(1_000).optional(),
    dueMs: z.number(),
    effect: z.discriminatedUnion('kind', [
      z.strictObject({ kind: z.enum(['delete', 'add-marker']) }),
      z.strictObject({
        kind: z.literal('transition'),
        storageClass,
        accessTier: z.enum(ACCESS_TIERS).optional(),
      }),
    ]) as z.ZodType<LifecycleEffect>,
    condition,
    /** The object's data as rewritten for its new storage class; null if it was not rewritten. */
    data: data.nullable(),
  }),
  /**
   * RestoreObject (S-6). A null `versionId` means the current version. `delayMs` is the retrieval
   * time of `tier`. Errors: VERSION_CHANGED when the version is gone, was overwritten or is not
   * archived; ALREADY_EXISTS while an equally fast or faster restore is running.
   */
  RestoreVersion: z.strictObject({
    ...address,
    ...decided,
    versionId: text.nullable(),
    sequence: count,
    tier: z.enum(RESTORE_TIERS),
    delayMs: count.max(RESTORE_DELAY_MS_MAX),
    days: count.max(RESTORE_DAYS_MAX),
    dayMs: count.min(1).max(DAY_MS),
  }),
  /**
   * Compare-and-set: rewraps a version's data key, or replaces its plaintext by encrypted `data`.
   * Errors: PRECONDITION_FAILED, BUCKET_FENCED, and those of `CommitVersion` for invalid `data`.
   */
  SetEncryption: z.strictObject({
    ...address,
    versionId: text,
    /** The version's `lifecycleStamp` as the caller read it. The command fails if it differs. */
    stamp: text,
    expectedKey: text.nullable(),
    encryption: attributes.encryption.nonoptional(),
    data: data.nullable(),
  }),
  /**
   * Compare-and-set: moves a version's inline bytes to the blob in `data`, if they still hash to
   * `digest`. On failure the blob is garbage collected. Errors: PRECONDITION_FAILED, and those that
   * `CommitVersion` returns for invalid `data`.
   */
  MoveBody: z.strictObject({ ...address, sequence: count, digest: name, data }),
  /**
   * Reverts keys to a past state, by copying an older version on top or deleting the key.
   * `rewindMs` identifies the operation. Skips keys that changed meanwhile, and returns their
   * count. Errors: BUCKET_FENCED, REGION_PASSIVE; INVALID_ARGUMENT if the bucket is unversioned and
   * does not retain deleted data, because the current versions would be destroyed.
   */
  RewindKeys: z.strictObject({
    bucketId: hexId,
    rewindMs: count,
    tracking,
    versioning,
    defaultRetention,
    keys: z
      .array(
        z.strictObject({
          key,
          currentSequence: count,
          source: z
            .strictObject({ versionId: text, sequence: count, serial: count.nullable() })
            .nullable(),
          replication: replication.optional(),
        }),
      )
      .max(KEYS_PER_COMMAND_MAX),
  }),
  /**
   * Erases deleted versions that have been kept recoverable for at least `windowMs`. Stops early
   * once it has freed many blobs. Returns how many versions it erased.
   */
  ExpireVersions: z.strictObject({
    bucketId: hexId,
    windowMs: count,
    versions: z.array(z.strictObject({ key, ...removal })).max(KEYS_PER_COMMAND_MAX),
  }),
  /**
   * Erases deleted versions that are still recoverable, and records each in the Object Lock audit
   * log. Stops early once it has freed many blobs. Returns the bytes and versions freed.
   */
  PurgeVersions: z.strictObject({
    ...address,
    versions: z.array(z.strictObject(removal)).max(KEYS_PER_COMMAND_MAX),
  }),
  /**
   * Starts a bucket's import. Must be applied before the bucket is created, so that every client
   * delete is recorded and the import cannot undo it.
   */
  OpenImport: z.strictObject({ bucketId: hexId }),
  /** Ends a bucket's import from another store, and deletes the `ImportedKey` records of `keys`. */
  CloseImport: z.strictObject({ bucketId: hexId, keys: z.array(key).max(KEYS_PER_COMMAND_MAX) }),
  /**
   * Mirrors a change in the store that a version was imported from; null `attributes` deletes it.
   * Errors: PRECONDITION_FAILED if a client has changed our copy; OBJECT_LOCKED.
   */
  FollowSource: z.strictObject({
    ...address,
    actor: actor.optional(),
    tracking: tracking.optional(),
    versionId: text,
    sequence: count,
    attributes: z
      .strictObject({
        headers: attributes.headers,
        userMetadata: attributes.userMetadata,
        tags,
        retention: retention.optional(),
        legalHold: legalHold.optional(),
      })
      .nullable(),
  }),
  /** Records why a key failed to import and when to retry. Ignored once the import has ended. */
  ReportImportedKey: z.strictObject({
    ...address,
    report: z
      .strictObject({
        problems: z
          .array(text.refine((line) => line.length <= PROBLEM_LENGTH_MAX))
          .max(PROBLEMS_PER_KEY_MAX),
        stamp: text,
        attempts: count,
        retryMs: count,
      })
      .nullable(),
  }),
  /** Completes or expires a version's archive restore, if due by this Raft entry's timestamp. */
  SettleRestore: z.strictObject({ ...address, versionId: text }),
  /** Records the read of a version in INTELLIGENT_TIERING. */
  NoteAccess: z.strictObject({ ...address, versionId: text }),
  CreateUpload: z.strictObject({
    budget,
    upload: z.strictObject({
      ...address,
      uploadId,
      initiator: text.optional(),
      initiatorId: text.optional(),
      checksumAlgorithm: checksumAlgorithm.nullable(),
      checksumType: checksumType.nullable(),
      whole: z
        .strictObject({
          sizeBytes: count,
          etag: text,
          checksum: checksum.nullable(),
          streams: z.array(z.custom(isStream)).max(REQUEST_STREAMS_MAX).optional(),
        })
        .optional(),
      ...attributes,
    }) as z.ZodType<Omit<UploadRecord, 'initiatedMs'>>,
  }),
  /**
   * Adds or replaces a multipart upload's part. Errors: UPLOAD_NOT_FOUND, INVALID_ARGUMENT,
   * BUCKET_FENCED (being deleted), QUORUM_NOT_REACHED (shards placed by an outdated cluster map).
   */
  CommitPart: z.strictObject({
    budget,
    ...address,
    uploadId,
    part: z.strictObject({
      partNumber: z.number().int().min(1).max(PART_NUMBER_MAX),
      etag: text,
      sizeBytes: count,
      checksum: checksum.nullable(),
    }),
    data,
  }),
  /**
   * Creates a version from the named parts, in order. The other parts become garbage. The gateway
   * has computed `draft` (etag, checksum, size) from ListParts. Apply checks that each named part
   * still has the given etag. A repeated completion gets the first result for 24 h. Errors:
   * UPLOAD_NOT_FOUND, PART_NOT_FOUND (`detail.partNumber`), PRECONDITION_FAILED, KEY_NOT_FOUND,
   * KEY_CHANGED, BUCKET_FENCED.
   */
  CompleteUpload: z.strictObject({
    budget,
    ...address,
    ...decided,
    tracking: tracking.optional(),
    mayReplaceUncopied,
    uploadId,
    versioning,
    draft,
    defaultRetention,
    parts: z
      .array(z.strictObject({ partNumber: z.number().int(), etag: text }))
      .max(PART_NUMBER_MAX),
    precondition,
  }),
  /** Aborts a multipart upload. Errors: UPLOAD_NOT_FOUND. */
  AbortUpload: z.strictObject({ ...address, uploadId }),
  /**
   * Blocks or unblocks additions to a bucket that is being deleted. `mark` is the deletion's
   * fencing token, from MarkBucketDeleting; it cannot lift a later deletion's block. Cancel the
   * deletion with that command before unblocking, or a process still running it could remove new
   * data. Returns whether this index group still has versions or uploads of the bucket. The caller
   * must abort those uploads before it sends RemoveBucket.
   */
  FenceBucket: z.strictObject({ bucketId: hexId, isFenced: z.boolean(), mark: count }),
  /**
   * Rejects future commits to a placement group from writers with a cluster map older than
   * `mapVersion`. Sent when the group starts to replace a disk: such a writer stores a shard on the
   * old disk, where the move could miss it. The fence is never removed; a later move raises it.
   */
  FenceGroup: z.strictObject({ pgId: count, mapVersion: count }),
  /**
   * Fences the region: makes this index group reject client writes, or accept them again, according
   * to `mode`. Once applied, no gateway can commit a write that it began before. An epoch older
   * than that of the last fence has no effect.
   */
  FenceRegion: z.strictObject({ mode: regionMode, epoch: count }),
  /**
   * Registers or removes a consumer of a bucket's future change events. Removing the last one
   * deletes the stored events in batches: repeat until `leftover` is 0. Events count against the
   * quota of `owner`, the bucket owner's id. Errors: INVALID_ARGUMENT for too many consumers.
   */
  SetEventConsumer: z.strictObject({
    bucketId: hexId,
    consumer: name,
    isActive: z.boolean(),
    owner: name.optional(),
  }),
  /**
   * Records that the consumer has handled every event before `position`; it never moves back.
   * Returns the end position of the event log. Later object listings reflect all events up to that
   * end. Errors: NOT_FOUND for an unknown consumer; INVALID_ARGUMENT for a position past the end.
   */
  AdvanceEventConsumer: z.strictObject({ bucketId: hexId, consumer: name, position: count }),
  /** Starts metering a bucket's bytes in this index group. Idempotent. */
  StartMeter: z.strictObject({ bucketId: hexId }),
  /**
   * Corrects a bucket's byte counter by the difference that a recount found. Errors:
   * PRECONDITION_FAILED when the counter was corrected since the recount read `revision`.
   */
  CorrectMeter: z.strictObject({ bucketId: hexId, revision: count, bytes: z.int() }),
  /**
   * Reserves `amount` of a bucket's quota for a minute; null releases reservation `id`. Returns
   * this Raft entry's timestamp. Errors: INVALID_ARGUMENT if the bucket has too many reservations.
   */
  ReserveRoom: z.strictObject({
    bucketId: hexId,
    id: name,
    amount: z.strictObject({ bytes: count, versions: count }).nullable(),
  }),
  /**
   * Moves half of this index group's key space to a new group, as of this log entry. `split` is the
   * number of groups afterwards. `incarnations` are the ids of the voters' WALs, by which a node
   * can tell that it has lost its disk since. Errors: PRECONDITION_FAILED if another group must
   * split first, or this one is still deleting the records that its last split moved away.
   */
  SplitGroup: z.strictObject({ split, incarnations: z.array(name).max(METADATA_NODES_MAX) }),
  /** Deletes `keys` that a split moved away. The next batch starts at `next`; null if done. */
  SweepGroup: z.strictObject({
    split,
    keys: z.array(recordKey).max(1_000),
    next: recordKey.nullable(),
  }),
  /** Removes outbox entries whose work is done. Unknown ids are ignored. */
  AcknowledgeOutbox: z.strictObject({ ids: z.array(name).max(10_000) }),
  /**
   * Adds repair work that a scrub, the curator or a reader found. Unreferenced blobs are ignored.
   */
  ReportMissingShards: z.strictObject({ missing: z.array(missing).max(10_000) }),
  /**
   * Marks blobs as lost and drops their repair work. Their versions and remaining shards stay.
   * Unreferenced blobs are ignored.
   */
  MarkBlobsLost: z.strictObject({ blobIds: z.array(blobId).max(10_000) }),
  /** Unmarks lost blobs that are decodable again, and queues repairs of their missing shards. */
  MarkBlobsFound: z.strictObject({
    missing: z.array(missing).max(10_000),
    /** True to also queue the blobs for a move, because their placement group is being emptied. */
    mustMove: z.boolean(),
  }),
  /**
   * Compare-and-set: replaces `oldBlobId` by `blob` in the record that references it, and turns the
   * old blob into garbage. When no record references the old blob any more, the new blob becomes
   * garbage. Errors: INVALID_ARGUMENT; QUORUM_NOT_REACHED (`mapVersion` is too old).
   */
  ReplaceBlob: z.strictObject({
    oldBlobId: blobId,
    blob,
    missing: z.array(missing).max(32),
    /** Version of the cluster map in which the writer saw that `blob` is on the right disks. */
    mapVersion: count,
  }),
};

interface IndexResults {
  readonly CommitVersion: CommitVersionResult;
  readonly DeleteVersion: {
    /** Version id for the response header; null for an unversioned bucket. */
    readonly versionId: string | null;
    /** True when the command created a delete marker or removed one. */
    readonly isDeleteMarker: boolean;
  };
  readonly UpdateVersion: { readonly versionId: string };
  readonly RestoreVersion: { readonly isReady: boolean };
  readonly RewindKeys: { readonly missed: number };
  readonly ExpireVersions: { readonly versions: number };
  readonly PurgeVersions: Amount;
  readonly CreateUpload: UploadRecord;
  readonly CommitPart: { readonly lastModifiedMs: number };
  readonly CompleteUpload: CommitVersionResult & Pick<VersionDraft, 'etag' | 'checksum'>;
  readonly FenceBucket: { readonly hasVersions: boolean; readonly hasUploads: boolean };
  readonly SetEventConsumer: { readonly leftover: number };
  readonly AdvanceEventConsumer: { readonly next: number };
  readonly StartMeter: { readonly isExact: boolean };
  readonly ReserveRoom: { readonly nowMs: number };
  readonly ReplaceBlob: { readonly isReplaced: boolean };
}

export type IndexCommands = Commands<typeof INDEX_ARGS, IndexResults>;
export type IndexCommandName = keyof IndexCommands;
