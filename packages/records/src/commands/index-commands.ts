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
   * Version of the cluster map with which the writer checked that the shards are where readers look
   * for them. With several blobs, the oldest version: see `FenceGroup`. Absent for inline data.
   */
  readonly mapVersion?: number;
}

export interface CommitVersionResult {
  readonly versionId: string;
  readonly sequence: number;
  readonly lastModifiedMs: number;
}

// Fields of every commit use plain validators: as Zod schemas they took half the validation time.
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
 * Set when the write may replace a `null` version that an import has not copied yet, so that
 * point-in-time reads know of the gap. Since apply version 28.
 */
const mayReplaceUncopied = z.literal(true).optional();
/** The schema of `MetadataBudget`. Client commands carry it when a size quota applies. */
const budget = z.strictObject({ account: text, scope: text, bytes: count }).optional();
const removal = { sequence: count, serial: count };
/** Common fields of a write whose permission depends on the version that it replaces or changes. */
const decided = {
  /**
   * The caller, for the Object Lock audit trail. With or without it, a command that would remove a
   * locked version or shorten its retention fails with OBJECT_LOCKED.
   */
  actor: actor.optional(),
  /**
   * The target version's owner, tags and ACL when the request was authorized; null without a
   * version, and absent when the permission does not depend on them. If they differ now, the
   * command fails with VERSION_CHANGED but keeps its data, so that it can be authorized and
   * committed again.
   */
  decidedOn: z
    .strictObject({ isDeleteMarker: z.boolean(), owner, tags, acl })
    .nullable()
    .optional(),
};

/** New states for the copies of a version in other regions. */
export type ReplicationUpdate = Infer<typeof replicationUpdate>;
const replicationUpdate = z.strictObject({
  /** New states by destination. PENDING queues a copy, unless it only marks one as overdue. */
  states: replication.nonoptional(),
  /**
   * The version's `changed.timeMs` (or 0) when it was replicated. A new state of COMPLETED or
   * FAILED is ignored if tags or ACL have changed since, or the copy is already COMPLETED.
   */
  changedMs: count,
  /** `changed.region` of the copied version. Breaks ties between changes in one millisecond. */
  changedRegion: name.optional(),
});

/** The position among its key's versions that a lifecycle action requires (L-16, L-17). */
export type LifecycleCondition = Infer<typeof condition>;
const condition = z.discriminatedUnion('place', [
  z.strictObject({ place: z.enum(['any', 'current', 'only']) }),
  z.strictObject({
    place: z.literal('noncurrent'),
    /** The version must have become noncurrent at this time or earlier (L-7). */
    sinceMsMax: z.number(),
    /** At least this many noncurrent versions are newer (L-8). */
    newerMin: count.max(NEWER_VERSIONS_MAX),
  }),
]);

const split = count.min(2).max(INDEX_GROUPS_MAX);
const recordKey = z.custom<Uint8Array>(
  (value) => value instanceof Uint8Array && value.length <= 8_192,
);

export const INDEX_ARGS = {
  /**
   * Makes a version current. A replica is instead ordered among the versions by the time in its id.
   * No effect when the key has this version already. Errors: BUCKET_FENCED, PRECONDITION_FAILED
   * (also for a replica that cannot be ordered), KEY_NOT_FOUND, INVALID_ARGUMENT (a blob too old to
   * commit), QUORUM_NOT_REACHED (its placement group is fenced).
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
    /** Attributes of the new delete marker. Only with `versionId` null. */
    marker: marker.optional(),
  }),
  /**
   * Changes tags, ACL or lock of a version without a new version (V-23), or records the state
   * of its copies in other regions. `versionId` null means the current version. An absent field
   * stays unchanged. Errors: KEY_NOT_FOUND when there is no such version, or when its sequence is
   * not `sequence`, because the id `null` can pass to a new version; BUCKET_FENCED; DELETE_MARKER
   * with `detail.versionId` when tags or ACL of a marker should change.
   */
  UpdateVersion: z.strictObject({
    budget,
    ...address,
    ...decided,
    versionId: text.nullable(),
    /** The expected sequence of the version, in case a newer write has reused version id `null`. */
    sequence: count.optional(),
    /**
     * Origin of a tag or ACL change: this region's name if it is local, or its `AttributeChange` if
     * it is replicated. A change older than the version's last one has no effect.
     */
    change: z.union([name, z.custom<AttributeChange>(isAttributeChange)]).optional(),
    /** Where the change is copied to when the version is itself a replica. */
    replicaCopies: replication.optional(),
    replication: replicationUpdate.optional(),
    tags: tags.optional(),
    acl: acl.optional(),
    /** The new Object Lock retention; null removes it. */
    retention: retention.nullable().optional(),
    /** True to release the retention's event hold. `retention` may then be absent or dated 0. */
    releasesEventHold: z.literal(true).optional(),
    isHeld: z.boolean().optional(),
    /** Object Lock state replicated from another region. It can only add protection (O-25). */
    remoteLock: lock.optional(),
  }),
  /**
   * Compare-and-set: applies a lifecycle action, if it is due by the log's time and the version
   * still has `stamp` and fulfils `condition` (L-17). Errors: PRECONDITION_FAILED, OBJECT_LOCKED,
   * BUCKET_FENCED, and those of the data in `CommitVersion`. Refused data becomes garbage.
   */
  ApplyLifecycle: z.strictObject({
    ...address,
    versionId: text,
    versioning,
    /** The bucket owner, whose quota is charged for the tombstone of a deleted replica. */
    owner: text.optional(),
    tracking: tracking.optional(),
    /** The version's expected fingerprint (`lifecycleStamp`), from the rules' evaluation. */
    stamp: text,
    /** Destinations that no longer have a replication rule, and so are not awaited (L-20). */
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
    /** The verified copy that replaces the bytes in a transition; null when they stay. */
    data: data.nullable(),
  }),
  /**
   * RestoreObject (S-6). A null `versionId` means the current version. `delayMs` is the retrieval
   * time of `tier`. Errors: VERSION_CHANGED when the version is gone, has another `sequence` or is
   * not archived; ALREADY_EXISTS while an equally fast or faster restore is running.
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
   * Errors: PRECONDITION_FAILED, BUCKET_FENCED, and those of the data in `CommitVersion`.
   */
  SetEncryption: z.strictObject({
    ...address,
    versionId: text,
    /** The fingerprint (`lifecycleStamp`) and wrapped key that the version must still have. */
    stamp: text,
    expectedKey: text.nullable(),
    encryption: attributes.encryption.nonoptional(),
    data: data.nullable(),
  }),
  /**
   * Compare-and-set: replaces the inline bytes of a version, if they still have the `inlineDigest`,
   * by one blob with the same bytes. Errors: PRECONDITION_FAILED, and those of the data in
   * `CommitVersion`. Refused data becomes garbage.
   */
  MoveBody: z.strictObject({ ...address, sequence: count, digest: name, data }),
  /**
   * Rewinds each key whose current version is still the expected one: copies an older version on
   * top, or deletes the key. `rewindMs` identifies the rewind. Returns the number of skipped keys.
   * Errors: BUCKET_FENCED, REGION_PASSIVE; INVALID_ARGUMENT if the bucket has neither versioning
   * nor a recovery window, because versions would be destroyed.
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
   * Permanently deletes versions that have been in the recovery window for `windowMs` of Raft log
   * time. May stop early after large versions. Returns how many it deleted.
   */
  ExpireVersions: z.strictObject({
    bucketId: hexId,
    windowMs: count,
    versions: z.array(z.strictObject({ key, ...removal })).max(KEYS_PER_COMMAND_MAX),
  }),
  /**
   * Permanently deletes versions that a recovery window keeps, and records each in the Object Lock
   * audit log. May stop early after large versions. Returns the amount released.
   */
  PurgeVersions: z.strictObject({
    ...address,
    versions: z.array(z.strictObject(removal)).max(KEYS_PER_COMMAND_MAX),
  }),
  /** Lets a new bucket accept imported versions. Must be applied before the bucket is created. */
  OpenImport: z.strictObject({ bucketId: hexId }),
  /** Ends a bucket's import, and deletes the import state of `keys`. */
  CloseImport: z.strictObject({ bucketId: hexId, keys: z.array(key).max(KEYS_PER_COMMAND_MAX) }),
  /**
   * Updates an imported version to the source's current `attributes`; null deletes the version.
   * Errors: PRECONDITION_FAILED if a client has changed the version here; OBJECT_LOCKED.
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
  /** Records the problems and the retry time of importing a key. No effect after the import. */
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
  /** Completes a version's archive restore, or expires its restored copy, if that is due. */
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
   * Adds or replaces a part. Errors: UPLOAD_NOT_FOUND, BUCKET_FENCED, INVALID_ARGUMENT,
   * QUORUM_NOT_REACHED (the group of its blob is fenced).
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
   * Fences a bucket against additions for the deletion attempt `mark`, or lifts the fence unless a
   * later attempt set it. Lift a fence only after its mark was withdrawn, or a process that still
   * has the mark could remove newer data. Returns whether versions or uploads remain in this index
   * group. Uploads do not count as content: the fence's owner aborts them before RemoveBucket.
   */
  FenceBucket: z.strictObject({ bucketId: hexId, isFenced: z.boolean(), mark: count }),
  /**
   * Fences a placement group because one of its shard slots begins to move. From now on, a commit
   * is rejected when its writer used a cluster map older than `mapVersion`. Such a writer counted a
   * shard on the slot's old disk, which the move may have missed. So a scan that begins after this
   * command finds all the group's blobs. The fence is never removed; a later move raises it.
   */
  FenceGroup: z.strictObject({ pgId: count, mapVersion: count }),
  /**
   * Fences the region: makes this index group reject client writes, or accept them again, according
   * to `mode`. Once applied, no gateway can commit a write that it began before. An epoch older
   * than that of the last fence has no effect.
   */
  FenceRegion: z.strictObject({ mode: regionMode, epoch: count }),
  /**
   * Registers a consumer for the future changes to the versions of a bucket, or removes it.
   * `leftover` is the number of events that no consumer needs: repeat the removal until it is 0.
   * The events count against the share of `owner`, the canonical id of the owner of the bucket.
   * Errors: INVALID_ARGUMENT for too many consumers.
   */
  SetEventConsumer: z.strictObject({
    bucketId: hexId,
    consumer: name,
    isActive: z.boolean(),
    owner: name.optional(),
  }),
  /**
   * Records that the consumer has handled every event before `position`. The position never goes
   * back. Returns the position of the next event. After the response, lists show all changes
   * before that position. Errors: NOT_FOUND for an unknown consumer; INVALID_ARGUMENT for a
   * position past the end.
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
   * Reserves quota for a minute, or releases it with null. Returns the log's time. Errors:
   * INVALID_ARGUMENT with `detail.limit`.
   */
  ReserveRoom: z.strictObject({
    bucketId: hexId,
    id: name,
    amount: z.strictObject({ bytes: count, versions: count }).nullable(),
  }),
  /**
   * Moves every second index slot to a new index group, which starts with the state after this
   * entry. `split` is the number of groups afterwards. `incarnations` identify the voters' logs.
   * Errors: PRECONDITION_FAILED if another group must split first, or `SweepGroup` is unfinished.
   */
  SplitGroup: z.strictObject({ split, incarnations: z.array(name).max(METADATA_NODES_MAX) }),
  /** Deletes records that a split moved to another group. `next` is the cursor; null at the end. */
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
  /** Clears the lost mark of blobs that are decodable again, and queues their missing shards. */
  MarkBlobsFound: z.strictObject({
    missing: z.array(missing).max(10_000),
    /** True to also move the blobs: their placement group was evacuated while they were lost. */
    mustMove: z.boolean(),
  }),
  /**
   * Compare-and-set: replaces `oldBlobId` by `blob` in the record that references it, and turns the
   * old blob into garbage. When no record references the old blob any more, the new blob becomes
   * garbage. Errors: INVALID_ARGUMENT; QUORUM_NOT_REACHED (the group is fenced).
   */
  ReplaceBlob: z.strictObject({
    oldBlobId: blobId,
    blob,
    missing: z.array(missing).max(32),
    /** The cluster map version with which the writer checked the new blob's shard locations. */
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
