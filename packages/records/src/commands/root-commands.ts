import { dictionaryOf } from '@azimuth/common';
import { SHARDS_PER_BLOB_MAX } from '@azimuth/placement';
import type { ClusterSettings, PlacementGroup, RegionState } from '@azimuth/placement';
import * as z from 'zod';

import type { BucketRecord, LeaseRecord } from '../cluster/bucket-records';
import { groupCheck } from '../cluster/check-records';
import { usageReport } from '../cluster/disk-usage';
import { identityChange } from '../cluster/identity-records';
import { METADATA_NODES_MAX, metadataAddress, metadataNode } from '../cluster/metadata-records';
import { repairReport } from '../cluster/repair-records';
import { SCAN_RESULTS } from '../cluster/scan-records';
import type { BucketScan, ScanPurpose } from '../cluster/scan-records';
import { isTextUpTo } from '../field-checks';
import {
  count,
  diskState,
  hexId,
  name,
  profile,
  regionMode,
  storageClass,
  text,
  versioning,
} from '../field-schemas';
import type { Commands } from '../field-schemas';
import { RESTORE_DELAY_MS_MAX, RESTORE_TIERS } from '../objects/lifecycle-records';
import { DEFAULT_WINDOW, WINDOW_DAYS_MAX } from '../objects/rewind-records';
import { isObjectKey } from './plain-commit';

/** Length limit of a configuration document, sized for the 1,000 lifecycle rules that S3 allows. */
const DOCUMENT_LENGTH_MAX = 256 * 1024;
const IDENTITY_CHANGES_MAX = 1_000;
/** Most operator requests (such as drains) at a time. Each adds to the size of the cluster map. */
const INTENTS_MAX = 1_000;

const document = z.custom<string>((value) => isTextUpTo(value, DOCUMENT_LENGTH_MAX));
/** Whose retention of deleted versions to change: one bucket's, by id, or the cluster default. */
const windowScope = z.union([hexId, z.literal(DEFAULT_WINDOW)]);
/** An encrypted secret in base64url, as `encryptText` returns it. Needs no escapes in JSON. */
const ciphertext = z.string().regex(/^[\w-]{16,4096}$/);
const purpose = z.enum(Object.keys(SCAN_RESULTS) as ScanPurpose[]);
const disk = z.strictObject({
  diskId: name,
  capacityBytes: count,
  state: diskState,
  pool: name.optional(),
});
const node = z.strictObject({
  nodeId: name,
  zone: name,
  host: name,
  ip: z.union([z.ipv4(), z.ipv6()]).optional(),
  bulkPort: count,
  rpcPort: count,
  adminPort: count,
  incarnation: name,
});
const settings = z.strictObject({
  clusterId: name,
  region: name,
  zones: z.array(name).max(64),
  erasureProfile: profile,
  replicaProfile: profile,
  inlineBytesMax: count,
  replicaBytesMax: count,
  blockBytes: count,
  indexGroups: count,
  survive: z.enum(['zone', 'zone+1']).optional(),
  lifecycleDaySeconds: count.min(1).optional(),
  canGrow: z.boolean().optional(),
  applyVersion: count.optional(),
}) as z.ZodType<ClusterSettings>;
const group = z.strictObject({
  profile,
  slots: z.array(name).max(SHARDS_PER_BLOB_MAX),
  isReduced: z.boolean(),
  zone: name.optional(),
  storageClass: name.optional(),
  interim: z.literal('used').optional(),
}) as z.ZodType<Omit<PlacementGroup, 'pgId' | 'backfill' | 'state'>>;
const slotMove = z.strictObject({ pgId: count, slot: count, targetDiskId: name });

export const ROOT_ARGS = {
  /** Runs once, when the cluster is created. Another run with equal settings changes nothing. */
  InitializeCluster: z.strictObject({ settings }),
  /**
   * Creates a bucket. Errors: BUCKET_EXISTS with `detail.owner`; INVALID_ARGUMENT with
   * `detail.limit` at the cluster's limit on buckets or on total configuration size.
   */
  CreateBucket: z.strictObject({
    name,
    bucketId: hexId,
    owner: text,
    versioning,
    configurations: dictionaryOf(name, document),
  }),
  /**
   * Puts one configuration document of a bucket, or removes it when `document` is null. With
   * `expected`, only if that is the present document; null means none. With `versioning`, only if
   * the bucket has this state.
   * Errors: BUCKET_NOT_FOUND; INVALID_ARGUMENT when the document is too large or there are too
   * many; PRECONDITION_FAILED when another document or state is there.
   */
  SetBucketConfiguration: z.strictObject({
    name,
    bucketId: hexId,
    configuration: name,
    document: document.nullable(),
    expected: document.nullable().optional(),
    versioning: versioning.optional(),
  }),
  /**
   * Changes identities, all or none. The author computed the changes from revision
   * `expectedRevision`. Errors: PRECONDITION_FAILED with `detail.revision` when another change in
   * the same account came first. The author must then compute the changes again.
   */
  CommitIdentities: z.strictObject({
    expectedRevision: count,
    changes: z.array(identityChange).max(IDENTITY_CHANGES_MAX),
  }),
  /**
   * Sets a bucket's versioning state. Errors: BUCKET_NOT_FOUND, also when the bucket of that name
   * has another id; INVALID_ARGUMENT for a change back to `unversioned` (V-1); PRECONDITION_FAILED
   * when the bucket has one of the configurations in `without`.
   */
  SetBucketVersioning: z.strictObject({
    name,
    bucketId: hexId,
    versioning,
    without: z.array(name).max(10).optional(),
  }),
  /**
   * Marks the bucket as being deleted, unless it already is, and returns the deletion's fencing
   * token. With `isDeleting` false, cancels the deletion, but only if its token equals `mark`.
   */
  MarkBucketDeleting: z.discriminatedUnion('isDeleting', [
    z.strictObject({ name, bucketId: hexId, isDeleting: z.literal(true) }),
    z.strictObject({ name, bucketId: hexId, isDeleting: z.literal(false), mark: count }),
  ]),
  /**
   * Removes a bucket. All index groups must first have been fenced with `mark`, the token from
   * `MarkBucketDeleting`, and found empty. If the bucket can be undeleted, its record is kept.
   * Idempotent. Errors: INVALID_ARGUMENT if that deletion was cancelled.
   */
  RemoveBucket: z.strictObject({
    name,
    bucketId: hexId,
    mark: count,
    /** True if the bucket does not even hold deleted versions that are kept for undelete. */
    isEmpty: z.literal(true).optional(),
  }),
  /** Brings a deleted bucket back under `name`. Errors: BUCKET_NOT_FOUND, BUCKET_EXISTS. */
  UndeleteBucket: z.strictObject({ name, bucketId: hexId }),
  /** Drops a deleted bucket's record, if the period in which it can be undeleted has ended. */
  ForgetBucket: z.strictObject({ bucketId: hexId }),
  /**
   * Sets how long a live or deleted bucket's removed versions stay recoverable. Null `days` selects
   * the cluster's default. Errors: BUCKET_NOT_FOUND.
   */
  SetRecoveryWindow: z.strictObject({
    name,
    bucketId: hexId,
    days: count.max(WINDOW_DAYS_MAX).nullable(),
  }),
  /**
   * Like `SetRecoveryWindow`, but for callers without the cluster secret: shortening the time that
   * deleted versions stay recoverable takes effect only after a delay. Needs state machine version
   * 28. Errors: BUCKET_NOT_FOUND.
   */
  RequestRecoveryWindow: z.strictObject({
    scope: windowScope,
    days: count.max(WINDOW_DAYS_MAX).nullable(),
  }),
  /** Shortens how long deleted versions are kept once the delay is over, ignoring clock jumps. */
  ApplyPendingWindow: z.strictObject({ scope: windowScope }),
  /**
   * Starts restoring a bucket's keys to their state at `toMs`, in the background. Idempotent while
   * it runs. Errors: BUCKET_NOT_FOUND; ALREADY_EXISTS while a different restore runs.
   */
  BeginRewind: z.strictObject({ bucket: name, bucketId: hexId, toMs: count, prefix: text }),
  /**
   * Registers a storage node that has started. Its entry becomes `up`, missing disks become `lost`,
   * and new disks are added. Errors: INVALID_ARGUMENT when a disk id belongs to another node or the
   * zone is unknown.
   */
  RegisterNode: z.strictObject({
    node,
    disks: z.array(disk).max(1_000),
    /** True if some disks did not open. Those absent from `disks` become `down`, not `lost`. */
    hasUnopenedDisks: z.boolean().optional(),
  }),
  SetNodeState: z.strictObject({ nodeId: name, incarnation: name, state: z.enum(['up', 'down']) }),
  SetDiskState: z.strictObject({ diskId: name, state: diskState }),
  /** Adds placement groups. Rejects one with more shards in a zone than it has parity shards. */
  OpenGroups: z.strictObject({ groups: z.array(group).max(1_000) }),
  SealGroup: z.strictObject({ pgId: count, isSealed: z.boolean() }),
  /** Closes a placement group to writes, and records the replacement for one of its disks. */
  BeginBackfill: slotMove,
  /**
   * Completes the replacement of one of a placement group's disks. The group takes writes again,
   * unless it is a temporary group that only served writes during a zone outage.
   */
  FinishBackfill: slotMove,
  /**
   * Accepts data loss: lets a placement group replace these disks, although too few shards survive
   * to rebuild their contents. Errors: NOT_FOUND; PRECONDITION_FAILED when a disk has returned.
   */
  AcceptGroupLoss: z.strictObject({ pgId: count, diskIds: z.array(name).max(SHARDS_PER_BLOB_MAX) }),
  /**
   * Records that a placement group with an outdated erasure profile no longer holds any object.
   * Errors: NOT_FOUND, INVALID_ARGUMENT.
   */
  ConfirmConverted: z.strictObject({ pgId: count }),
  /** Updates the bytes used per placement group and per disk in the cluster map. */
  ReportUsage: usageReport,
  /** Removes an obsolete placement group, which must be empty and closed to writes. */
  RemoveGroup: z.strictObject({ pgId: count }),
  /**
   * Sets an operator's intent for a disk, node or zone; a null `kind` returns it to service.
   * `others` lists the sorted keys of all other intents that the caller saw, because intents that
   * are safe alone may be unsafe together. Errors: NOT_FOUND; PRECONDITION_FAILED if `others` is
   * outdated; INVALID_ARGUMENT with `detail.reason` when too few zones would remain.
   */
  SetIntent: z.strictObject({
    scope: z.enum(['disk', 'node', 'zone']),
    name,
    kind: z.enum(['drain', 'replace', 'retire', 'maintenance']).nullable(),
    others: z.array(z.string().max(300)).max(INTENTS_MAX),
  }),
  /**
   * Records that a disk being taken out of service holds no referenced data. Errors: NOT_FOUND;
   * INVALID_ARGUMENT if a placement group uses the disk, or if it is not being taken out.
   */
  ConfirmDrained: z.strictObject({ diskId: name }),
  /** Records that all data has left a temporary placement group of a once single-zone cluster. */
  ConfirmEmptied: z.strictObject({ pgId: count }),
  /**
   * Removes a disk, or a node with its disks, from the map. Idempotent. Errors: INVALID_ARGUMENT
   * with `detail.reason` if it is still online, if a placement group uses it, or if it may hold
   * data, that is, it was not verified empty, declared lost, or given up by an operator.
   */
  RemoveDisk: z.strictObject({ diskId: name }),
  RemoveNode: z.strictObject({ nodeId: name }),
  /**
   * Adds an availability zone. Errors: INVALID_ARGUMENT for a single-zone cluster, whose data is
   * placed to survive only the loss of nodes.
   */
  AddZone: z.strictObject({ zone: name }),
  /** Removes a zone. Errors: INVALID_ARGUMENT unless it is drained or retired and has no nodes. */
  RemoveZone: z.strictObject({ zone: name }),
  /**
   * Changes the set of metadata nodes. `expected` is the whole set as the author saw it. Errors:
   * PRECONDITION_FAILED when another change came first.
   */
  ChangeMetadataNodes: z.strictObject({
    expected: z.array(metadataNode).max(METADATA_NODES_MAX),
    put: z.array(metadataNode).max(METADATA_NODES_MAX),
    remove: z.array(name).max(METADATA_NODES_MAX),
  }),
  /**
   * Registers a metadata node and the id of its Raft log (`incarnation`). Errors: NOT_FOUND for a
   * node that was never added; ALREADY_EXISTS if the id has changed, unless `isRejoining` confirms
   * that an operator accepts the loss of the old log.
   */
  RegisterMetadataNode: metadataAddress.extend({ incarnation: name, isRejoining: z.boolean() }),
  /**
   * Makes the region active (accepting client writes) or passive, and returns its state. Setting
   * the current mode is a no-op. Errors: PRECONDITION_FAILED if the state has changed since the
   * caller read `expectedEpoch`.
   */
  SetRegionMode: z.strictObject({ mode: regionMode, expectedEpoch: count }),
  /**
   * Changes the settings of a storage class. An absent field stays unchanged. Errors:
   * INVALID_ARGUMENT with `detail.reason` when the disks cannot hold the placement.
   */
  SetStorageClass: z.strictObject({
    storageClass,
    placement: z.strictObject({ profile, pool: name.optional() }).optional(),
    restoreSeconds: z
      .partialRecord(z.enum(RESTORE_TIERS), count.max(RESTORE_DELAY_MS_MAX / 1_000))
      .optional(),
  }),
  /**
   * Changes the erasure code (k+m) of large objects. Existing ones are re-encoded in the
   * background. Errors: INVALID_ARGUMENT with `detail.reason` if zones or disks do not suffice.
   */
  SetErasureProfile: z.strictObject({ profile }),
  /** Raises the state machine version that all metadata nodes use. It never decreases. */
  RaiseApplyVersion: z.strictObject({ applyVersion: count }),
  WantIndexGroups: z.strictObject({ indexGroups: count }),
  /** Raises the index group count to `split`. Ignored unless that is the current count plus one. */
  RecordSplit: z.strictObject({ split: count }),
  /**
   * Compare-and-set of a JSON document that is sent to all cluster map watchers. A null `document`
   * deletes it; a null `expected` requires that it is absent. Its size counts against the quota of
   * `account`. Without `account`, it may use space reserved for the system. Errors:
   * PRECONDITION_FAILED; INVALID_ARGUMENT with `detail.limit`.
   */
  SetDocument: z.strictObject({
    name: text.refine((value) => value !== ''),
    document: document.nullable(),
    expected: document.nullable(),
    account: name.optional(),
  }),
  /**
   * Root key rotation: replaces the ciphertext `from` with `to` in the IAM record (`KIND/NAME`) or
   * JSON document `name`, if it is still there. The rest of the record is not compared, so an
   * account that keeps changing its records cannot delay the rotation.
   */
  Reseal: z.strictObject({
    secrets: z
      .array(
        z
          .strictObject({
            kind: z.enum(['identity', 'document']),
            name: text,
            from: ciphertext,
            to: ciphertext,
          })
          .refine(({ from, to }) => from.length === to.length),
      )
      .max(IDENTITY_CHANGES_MAX),
  }),
  /** Takes or renews a lease. Returns the lease with its present holder. */
  AcquireLease: z.strictObject({
    name,
    holder: name,
    ttlMs: z.number().int().min(1).max(3_600_000),
  }),
  /** Stores the repair progress for `azimuth status`. Sent by the curator that holds the lease. */
  ReportRepair: z.strictObject({ report: repairReport }),
  /**
   * Saves the progress of a placement group's consistency check. Errors: PRECONDITION_FAILED if the
   * check's `revision` is outdated, or the group is gone.
   */
  SaveGroupCheck: groupCheck,
  /**
   * A no-op that advances the root log after object writes, which go to other Raft logs. Nodes
   * compare only root logs to detect that their data was replaced by an older copy. Without this
   * entry, a copy that lacks only object writes would look current.
   */
  MarkHistory: z.strictObject({}),
  /** Accepts a jump of the leader's wall clock as correct, if it now shows about `wallMs`. */
  AcceptClock: z.strictObject({ wallMs: count }),
  /** Asks the curator to verify every placement group. Returns the request's timestamp. */
  RequestVerification: z.strictObject({}),
  /**
   * Asks the curator to scan all versions of a bucket. If a scan is running, returns that one. A
   * running replication scan is then repeated when it ends, to cover the keys that it had already
   * passed. Errors: BUCKET_NOT_FOUND.
   */
  BeginBucketScan: z.strictObject({
    bucket: name,
    bucketId: hexId,
    purpose: purpose.refine((each): boolean => each !== 'rewind'),
  }),
  /**
   * Saves a bucket scan's progress, if its record is still at `revision`. Errors: NOT_FOUND when
   * the bucket was removed; PRECONDITION_FAILED when another curator has saved meanwhile.
   */
  SaveBucketScan: z
    .strictObject({
      bucketId: hexId,
      purpose,
      revision: count,
      isFinished: z.boolean(),
      afterKey: z.custom<string>(isObjectKey).nullable(),
      result: z.union(Object.values(SCAN_RESULTS)).nullable(),
    })
    .refine((args) => SCAN_RESULTS[args.purpose].nullable().safeParse(args.result).success),
};

interface RootResults {
  readonly CreateBucket: BucketRecord;
  readonly CommitIdentities: { readonly revision: number };
  readonly MarkBucketDeleting: { readonly mark: number };
  /** `dueMs` is when the new retention of deleted versions takes effect; null if immediately. */
  readonly RequestRecoveryWindow: { readonly dueMs: number | null };
  readonly OpenGroups: { readonly pgIds: readonly number[] };
  readonly SetRegionMode: RegionState;
  /**
   * The lease, and the cluster's time for its holder. `trustedMs` is a wall time that has surely
   * been reached, even if clocks jumped ahead. `elapsedMs` is a monotonic time that excludes jumps
   * and downtime. If either is absent, it equals the timestamp of the command's log entry.
   */
  readonly AcquireLease: LeaseRecord & { readonly trustedMs?: number; readonly elapsedMs?: number };
  readonly RequestVerification: { readonly requestedMs: number };
  readonly BeginBucketScan: BucketScan;
  readonly BeginRewind: BucketScan;
  readonly SaveBucketScan: { readonly revision: number };
}

export type RootCommands = Commands<typeof ROOT_ARGS, RootResults>;
export type RootCommandName = keyof RootCommands;
