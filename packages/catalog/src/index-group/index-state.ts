import { StoreError } from '@azimuth/common';
import { attributesOf, plainAttributes } from '@azimuth/records';
import type {
  BlobOwner,
  CommitVersionResult,
  IndexCommands,
  ReplicaOrigin,
  VersionAttributes,
  VersionBody,
  VersionDraft,
  VersionHead,
  VersioningState,
} from '@azimuth/records';
import { hasLock, isEarlyDelete, isLocked, retentionByDefault } from '@azimuth/s3-protocol';

import type { CommandContext, CommandHandlers } from '../command-context';
import type { Counters } from '../counters';
import type { CheckedStore } from '../engine/checked-store';
import { withoutField } from '../without-field';
import { BlobReferences } from './blob-references';
import { BucketUsageStore } from './bucket-usage';
import { EventLog } from './event-log';
import type { EventLogLimits } from './event-log';
import { FrozenScans } from './frozen-scans';
import { ChangeCounts } from './history/change-counts';
import { RemovedVersions } from './history/removed-versions';
import { ImportedKeys } from './imports/imported-keys';
import { checkImportedPosition } from './imports/imported-position';
import { LockTrail } from './lock-trail';
import { Outbox } from './outbox';
import { PlacementGroupFences } from './placement-group-fences';
import type { StoredVersion } from './record-codec';
import { encodeAddress } from './record-keys';
import { RegionFence } from './region-fence';
import { OwnedSlots } from './splits/owned-slots';
import { UploadStore } from './upload-store';
import { DeletedReplicas } from './versions/deleted-replicas';
import { bodyIdOf, bodyOwner, VersionBodies } from './versions/version-bodies';
import { encodeVersionId, NULL_VERSION_ID } from './versions/version-id';
import {
  createdMsOf,
  nextOrder,
  orderTimeOf,
  positionOfReplica,
  timeOfSequence,
} from './versions/version-order';
import { VersionStore } from './versions/version-store';
import type { KeyAddress } from './versions/version-store';

type CommitArgs = IndexCommands['CommitVersion']['args'];

interface NewMarker extends Pick<IndexCommands['DeleteVersion']['args'], 'versioning' | 'owner'> {
  readonly marker?: (Origin & Pick<VersionHead, 'replication' | 'isByLifecycle'>) | undefined;
}

/** The source of a copied version: another region or an import. Empty for a local write. */
type Origin = Pick<VersionAttributes, 'replica' | 'imported'>;

export type IndexHandlers = CommandHandlers<IndexState, IndexCommands>;

export interface IndexOptions {
  /** The index group's name, which decides the object keys that it owns. Default: `index-0`. */
  readonly group?: string;
  readonly eventLimits?: EventLogLimits | undefined;
}

/** The replicated state of one partition of the object metadata (an index group). */
export class IndexState {
  readonly records: CheckedStore;
  readonly counters: Counters;
  readonly slots: OwnedSlots;
  readonly versions: VersionStore;
  readonly bodies: VersionBodies;
  readonly removed: RemovedVersions;
  readonly changes: ChangeCounts;
  readonly uploads: UploadStore;
  readonly deletedReplicas: DeletedReplicas;
  readonly blobs: BlobReferences;
  readonly usage: BucketUsageStore;
  readonly outbox: Outbox;
  readonly events: EventLog;
  readonly fences: PlacementGroupFences;
  readonly region: RegionFence;
  readonly locks: LockTrail;
  readonly scans: FrozenScans;
  readonly imports: ImportedKeys;

  constructor(records: CheckedStore, counters: Counters, options: IndexOptions) {
    const { group = 'index-0', eventLimits } = options;
    this.records = records;
    this.counters = counters;
    this.slots = new OwnedSlots(records, group);
    this.scans = new FrozenScans(records);
    this.imports = new ImportedKeys(records);
    this.usage = new BucketUsageStore(records, counters, this.slots);
    this.versions = new VersionStore(records, (at, old, head) => this.usage.charge(at, old, head));
    this.uploads = new UploadStore(records, counters, this.usage);
    this.deletedReplicas = new DeletedReplicas(records);
    this.bodies = new VersionBodies(records);
    this.removed = new RemovedVersions(records, this.usage, this.versions.lockedKeys);
    this.changes = new ChangeCounts(records, group, this.usage);
    this.outbox = new Outbox(records, counters);
    this.events = new EventLog(records, counters, eventLimits);
    this.fences = new PlacementGroupFences(records);
    this.region = new RegionFence(records);
    this.locks = new LockTrail(records, counters);
    this.blobs = new BlobReferences(records, this.outbox);
  }

  /**
   * Stores a new version (V-2, V-4, V-5). The caller must validate the command first, and
   * afterwards record the returned `owner` as the owner of the version's blobs. This method itself
   * validates a replicated version's position among the key's versions.
   *
   * @throws StoreError PRECONDITION_FAILED, OBJECT_LOCKED, INVALID_ARGUMENT, before any change
   */
  putVersion(
    at: KeyAddress,
    { versioning, defaultRetention }: Pick<CommitArgs, 'versioning' | 'defaultRetention'>,
    version: {
      readonly draft: VersionDraft;
      readonly partsCount: number;
      readonly uploadId?: string;
      /** The version's data, or the id of a shared body, whose reference the caller has counted. */
      readonly body: VersionBody | number;
    },
    context: CommandContext,
  ): { readonly commit: CommitVersionResult; readonly owner: BlobOwner } {
    const { draft, partsCount, uploadId, body } = version;
    if (hasLock(draft) || defaultRetention !== undefined) this.locks.requireAllowance(context);
    const isOverwrite = this.#hasTrackedObject(at, context);
    const { identity, origin } = this.#assignPosition(at, versioning, draft, context);
    // Data is stored under the version's sequence number, unless that number is taken. That can
    // happen if a deleted version is replicated or imported again while its old data still exists.
    const isTaken = isCopy(draft) && this.bodies.find(at, identity.sequence) !== null;
    const head: VersionHead = {
      key: at.key,
      ...identity,
      isDeleteMarker: false,
      sizeBytes: draft.sizeBytes,
      etag: draft.etag,
      checksum: draft.checksum,
      partsCount,
      ...(uploadId !== undefined && !isCopy(draft) && { uploadId }),
      ...(typeof body === 'number' ? { bodyId: body } : isTaken && { bodyId: context.index }),
      ...storedAttributes(draft),
      ...origin,
      ...(draft.retention === undefined &&
        defaultRetention && {
          retention: retentionByDefault(defaultRetention, identity.lastModifiedMs),
        }),
    };
    const { versionId } = head;
    this.locks.enforce(
      at,
      { versionId, action: 'create', isAllowed: true, before: {}, after: head },
      context,
    );
    this.#insertVersion(at, head, draft.replica, context);
    if (typeof body !== 'number') this.bodies.put(at, bodyIdOf(head), body);
    if (isOverwrite) this.changes.add(at.bucketId, 'overwrites', context);
    this.events.append('created', at, head, context);
    return { commit: identity, owner: bodyOwner(at, bodyIdOf(head)) };
  }

  /** Stores a delete marker and returns its id. @throws StoreError as `putVersion` */
  putMarker(at: KeyAddress, args: NewMarker, context: CommandContext): string {
    const { versioning, owner, marker: attributes = {} } = args;
    const isDelete = this.#hasTrackedObject(at, context);
    const hidesNothing =
      context.budget !== undefined && this.#hidesNothing(at, this.versions.current(at)?.head);
    const { identity, origin } = this.#assignPosition(at, versioning, attributes, context);
    const marker: VersionHead = {
      key: at.key,
      ...identity,
      isDeleteMarker: true,
      sizeBytes: 0,
      etag: '',
      checksum: null,
      partsCount: 0,
      ...plainAttributes(owner),
      ...withoutField(attributes, 'imported'),
      ...origin,
      ...(hidesNothing && { hidesNothing }),
    };
    this.#insertVersion(at, marker, attributes.replica, context);
    if (isDelete) this.changes.add(at.bucketId, 'deletes', context);
    this.events.append('marker-created', at, marker, context);
    return identity.versionId;
  }

  /**
   * True if the version `head` is undefined, or is a delete marker that never hid an object. Always
   * false in a bucket with replicated or imported versions, where an older one can still arrive.
   */
  #hidesNothing(at: KeyAddress, head: VersionHead | undefined): boolean {
    if (head !== undefined && head.hidesNothing !== true) return false;
    return this.usage.read(at.bucketId).replicaMs === 0;
  }

  #hasTrackedObject(at: KeyAddress, { tracking }: CommandContext): boolean {
    return tracking !== undefined && this.versions.current(at)?.head.isDeleteMarker === false;
  }

  #insertVersion(
    at: KeyAddress,
    head: VersionHead,
    replica: ReplicaOrigin | undefined,
    { nowMs, rewindMs }: CommandContext,
  ): void {
    const current = this.versions.current(at);
    this.versions.insert(at, current, rewindMs === undefined ? head : { ...head, rewindMs });
    if (head.sequence > (current?.head.sequence ?? 0)) this.#noteKeyChange(at);
    const leadMs = timeOfSequence(head.sequence) - createdMsOf(head);
    const { sizeBytes: bytes, isImported } = head;
    this.usage.add(at, { versions: 1, bytes, replica, isImported, leadMs }, nowMs);
  }

  /** Assigns a new version's id and sequence. Removes any `null` version that it replaces. */
  #assignPosition(
    at: KeyAddress,
    versioning: VersioningState,
    { replica, imported }: Origin,
    context: CommandContext,
  ) {
    if (replica !== undefined) return this.#positionOfReplica(at, versioning, replica, context);
    if (imported !== undefined) {
      checkImportedPosition(this, at, imported, { versioning, nowMs: context.nowMs });
      this.removeVersion(at, imported.versionId, context);
      const origin = { isImported: true } as const;
      return { identity: withoutField(imported, 'replaces'), origin };
    }
    const newest = this.versions.current(at)?.head;
    const { deletedMs } = this.usage.read(at.bucketId);
    const { parts, sequence } = nextOrder(at.bucketId, newest, deletedMs, context);
    const versionId =
      versioning === 'enabled' ? encodeVersionId(parts.timeMs, parts.sequence) : NULL_VERSION_ID;
    const identity = { versionId, sequence, lastModifiedMs: context.nowMs };
    if (versionId === NULL_VERSION_ID) this.removeVersion(at, NULL_VERSION_ID, context);
    return { identity, origin: {} };
  }

  #positionOfReplica(
    at: KeyAddress,
    versioning: VersioningState,
    replica: ReplicaOrigin,
    context: CommandContext,
  ) {
    this.deletedReplicas.requireBudget(context.budget);
    const { versionId, lastModifiedMs } = replica;
    const position = positionOfReplica(replica, Math.max(context.nowMs, replica.horizonMs ?? 0));
    if (versioning !== 'enabled' || position === null) {
      const condition = position === null ? 'replica: its version id' : 'replica: versioning';
      throw new StoreError('PRECONDITION_FAILED', { condition });
    }
    const sequence = this.versions.freeSequence(at, position, versionId);
    if (sequence === null) {
      throw new StoreError('PRECONDITION_FAILED', { condition: 'replica: its place is taken' });
    }
    if (versionId === NULL_VERSION_ID) this.removeVersion(at, NULL_VERSION_ID, context);
    const stored = withoutField(
      replica,
      'completeMs',
      'revokedMs',
      'horizonMs',
      'isRepair',
      'hasNumericId',
    );
    const origin = { replica: { ...stored, receivedMs: context.nowMs } };
    return { identity: { versionId, sequence, lastModifiedMs }, origin };
  }

  /** Deletes a version by id (V-7), and returns its metadata; null if it did not exist. */
  deleteVersion(
    at: KeyAddress,
    versionId: string,
    account: string,
    context: CommandContext,
  ): VersionHead | null {
    const removed = this.removeVersion(at, versionId, context);
    const deletion = {
      versionId,
      head: removed,
      account: this.usage.read(at.bucketId).payer ?? account,
    };
    this.deletedReplicas.add(at, deletion, context.nowMs, context.budget);
    if (removed === null) return null;
    // Record the removed version's timestamp, so that later writes get a greater one. Otherwise it
    // could stay current in a region that still has it.
    this.usage.noteDeletion(at.bucketId, orderTimeOf(removed));
    this.changes.add(at.bucketId, 'versionDeletes', context);
    this.events.append('deleted', at, removed, context);
    return removed;
  }

  /** Deletes the object of a bucket without versioning. */
  deleteObject(at: KeyAddress, context: CommandContext): void {
    const removed = this.removeVersion(at, NULL_VERSION_ID, context);
    this.imports.seal(at, context.nowMs);
    if (removed === null) {
      this.events.notice('absent-key-deleted', at, {}, context);
      return;
    }
    this.changes.add(at.bucketId, 'deletes', context);
    this.events.append('deleted', at, removed, context);
  }

  /**
   * Removes a version if it exists, and returns its metadata. Every removal must go through here,
   * because this enforces Object Lock and keeps deleted versions recoverable if configured.
   *
   * @throws StoreError OBJECT_LOCKED, before any change
   */
  removeVersion(at: KeyAddress, versionId: string, context: CommandContext): VersionHead | null {
    const version = this.versions.find(at, versionId);
    if (version === null) {
      if (context.mayReplaceUncopied) this.usage.noteForgotten(at.bucketId, context.nowMs);
      return null;
    }
    const before = version.head;
    const isAllowed = !isLocked(before, context.trustedMs, context.actor?.bypassesGovernance);
    this.locks.enforce(at, { versionId, action: 'delete', isAllowed, before, after: {} }, context);
    this.versions.remove(at, version);
    if (version.newerSequence === 0) this.#noteKeyChange(at);
    const { tracking, nowMs } = context;
    const forgottenMs = tracking === undefined ? nowMs : 0;
    this.usage.add(at, { versions: -1, bytes: -before.sizeBytes, forgottenMs }, nowMs);
    if (isEarlyDelete(before, nowMs)) this.counters.earlyDeletes += 1;
    this.#retire(at, version, context);
    return before;
  }

  /** Keeps a removed version recoverable if its bucket is set up for that, or frees its data. */
  #retire(at: KeyAddress, version: StoredVersion, context: CommandContext): void {
    const [{ head }, { tracking, nowMs }] = [version, context];
    const isKept = tracking?.hasWindow === true;
    // Even if the bucket retains deleted versions, drop a delete marker that never hid an object.
    if (isKept && this.#hidesNothing(at, head)) return;
    if (!isKept) this.releaseBody(at, head, nowMs);
    if (tracking !== undefined) this.removed.add(at, version, tracking, context);
    // The removed version's data may outlive it, if kept for undelete or shared with other
    // versions. It is stored under `head.sequence`, so keep new versions from reusing that number.
    if (isKept || head.bodyId !== undefined)
      this.usage.noteDeletion(at.bucketId, timeOfSequence(head.sequence));
  }

  /** Drops a version's reference to its body. Returns how many blobs became garbage. */
  releaseBody(at: KeyAddress, head: VersionHead, nowMs: number): number {
    const blobs = head.isDeleteMarker ? [] : (this.bodies.release(at, head)?.blobs ?? []);
    this.blobs.release(blobs, nowMs);
    return blobs.length;
  }

  /** Returns how many bytes of a bucket's metadata count against its size quota. */
  metadataBytes(bucketId: string): number {
    const { payer, metadataBytes } = this.usage.read(bucketId);
    if (payer === null) return 0;
    return metadataBytes + this.events.sizeBytes(bucketId) + this.imports.sizeBytes(bucketId);
  }

  #noteKeyChange(at: KeyAddress): void {
    if (this.usage.read(at.bucketId).uploads > 0) this.uploads.noteKeyChange(at);
  }
}

/** True for a version that came from replication, or from an import of another store. */
export function isCopy({ replica, imported }: Origin): boolean {
  return (replica ?? imported) !== undefined;
}

/** Returns a new version's attributes. Replicated and imported versions keep the source's ETag. */
function storedAttributes(draft: VersionDraft): VersionAttributes & Partial<VersionHead> {
  const { etag, foreignEtag = etag } = draft;
  if (!isCopy(draft) && draft.foreignEtag === undefined) return attributesOf(draft);
  const attributes = withoutField(attributesOf(draft), 'imported', 'foreignEtag');
  if (foreignEtag === etag) return attributes;
  return { ...attributes, foreignEtag, etag: foreignEtag, computedEtag: etag };
}

export function addressOf(of: { readonly bucketId: string; readonly key: string }): KeyAddress {
  const { bucketId, key } = of;
  return { bucketId, key, address: encodeAddress(bucketId, key) };
}
