import {
  DAY_MS,
  NEWER_VERSIONS_MAX,
  RESTORE_DAYS_MAX,
  STORAGE_CLASSES,
} from '@azimuth/bucket-rules';
import { SHARDS_PER_BLOB_MAX } from '@azimuth/placement';
import type { Command, IndexCommandName, RootCommandName, VersionAttributes } from '@azimuth/proto';
import {
  ACCESS_TIERS,
  ATTRIBUTE_CHECKS,
  COMMAND_VERSION,
  isAttributeChange,
  isBlobId,
  RESTORE_TIERS,
  RETENTION_MODES,
  WALK_PURPOSES,
} from '@azimuth/proto';
import { StoreError } from '@azimuth/common';
import * as z from 'zod';

import { identityChange } from './identity-schema';
import { isCount, isHexId, isObjectKey, isPlainCommit, isStream } from './plain-commit';

/**
 * The schema of every command, checked before the command is logged. Every replica applies a logged
 * command, today and at every replay, so a logged command must never be able to stop a replica.
 */
const TEXT_LENGTH_MAX = 8_192;
const PART_NUMBER_MAX = 10_000;
/** S3 allows 20 KiB for the largest kind of document, and a thousand rules for another kind. */
const DOCUMENT_LENGTH_MAX = 256 * 1024;
const IDENTITY_CHANGES_MAX = 1_000;

const hexId = z.string().regex(/^[0-9a-f]{32}$/);
const name = z.string().min(1).max(256);
const text = z.string().max(TEXT_LENGTH_MAX);
const count = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER);
// Plain functions for the fields of every commit: Zod needed half the time of the check for
// them.
const key = z.custom<string>(isObjectKey);
const uploadId = z.string().regex(/^[\x21-\x7e]{1,128}$/);
const blobId = z.string().refine(isBlobId);
const bytes = z.instanceof(Uint8Array);
const document = z.string().max(DOCUMENT_LENGTH_MAX);

const attributes = Object.fromEntries(
  Object.entries(ATTRIBUTE_CHECKS).map(([field, isValid]) => {
    const schema = z.custom(isValid);
    return [field, isValid(undefined) ? schema.optional() : schema];
  }),
) as unknown as Readonly<Record<keyof VersionAttributes, z.ZodType>>;
const { owner, tags, acl, replica, replication, retention, legalHold } = attributes;
const defaultRetention = z.object({ mode: z.enum(RETENTION_MODES), periodMs: count }).optional();
const states = z.custom((value) => value !== undefined && ATTRIBUTE_CHECKS.replication(value));

const versioning = z.enum(['unversioned', 'enabled', 'suspended']);
const checksumAlgorithm = z.enum([
  'CRC32',
  'CRC32C',
  'CRC64NVME',
  'SHA1',
  'SHA256',
  'SHA512',
  'MD5',
  'XXHASH64',
  'XXHASH3',
  'XXHASH128',
]);
const checksumType = z.enum(['FULL_OBJECT', 'COMPOSITE']);
const checksum = z.object({ algorithm: checksumAlgorithm, type: checksumType, value: text });
const profile = z
  .object({ k: z.number().int().min(1), m: z.number().int().min(0) })
  .refine(({ k, m }) => k + m <= SHARDS_PER_BLOB_MAX);
const shardIndexes = z
  .array(
    z
      .number()
      .int()
      .min(0)
      .max(SHARDS_PER_BLOB_MAX - 1),
  )
  .max(SHARDS_PER_BLOB_MAX);

const blob = z.object({
  blobId,
  pgId: count,
  sizeBytes: count,
  profile,
  blockBytes: count,
  isReduced: z.boolean(),
  plainBytes: count.optional(),
});
const missing = z.object({ blobId, shardIndexes });
const data = z.object({
  streams: z.array(z.custom(isStream)).max(PART_NUMBER_MAX).optional(),
  inline: bytes.nullable(),
  blobs: z.array(blob).max(PART_NUMBER_MAX),
  missing: z.array(missing).max(PART_NUMBER_MAX),
  mapVersion: count.optional(),
});
const draft = z.object({
  key,
  sizeBytes: count,
  etag: text,
  checksum: checksum.nullable(),
  ...attributes,
});
const etags = z.array(text).max(1_000).nullable();
const precondition = z.object({ ifMatch: etags, ifNoneMatch: etags }).nullable();
const address = { bucketId: hexId, key };
const decided = {
  request: z
    .strictObject({ operation: name, requestId: name, principalId: text, sourceIp: text })
    .optional(),
  actor: z.object({ name: text, bypassesGovernance: z.boolean() }).optional(),
  decidedOn: z.object({ isDeleteMarker: z.boolean(), owner, tags, acl }).nullable().optional(),
};

const diskState = z.enum(['online', 'full', 'fenced', 'lost']);
const disk = z.object({
  diskId: name,
  capacityBytes: count,
  state: diskState,
  pool: name.optional(),
});
const node = z.object({
  nodeId: name,
  zone: name,
  host: name,
  bulkPort: count,
  rpcPort: count,
  adminPort: count,
  incarnation: name,
});
const settings = z.object({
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
});
const group = z.object({
  profile,
  slots: z.array(name).max(SHARDS_PER_BLOB_MAX),
  isReduced: z.boolean(),
  zone: name.optional(),
  storageClass: name.optional(),
  interim: z.literal('used').optional(),
});
const METADATA_NODES_MAX = 32;
const metadataAddress = {
  nodeId: name,
  zone: name,
  host: name,
  port: z.number().int().min(1).max(65_535),
};
const metadataNode = z.object({
  ...metadataAddress,
  incarnation: name.nullable(),
  state: z.enum(['voter', 'joining', 'leaving']),
  mayLead: z.boolean(),
});
const intentScope = z.enum(['disk', 'node', 'zone']);
const intentKind = z.enum(['drain', 'replace', 'retire', 'maintenance']);
/** Far more than anyone changes at a time. Every answer to a first watch contains all of them. */
const INTENTS_MAX = 1_000;
const slotMove = z.object({ pgId: count, slot: count, targetDiskId: name });

const regionMode = z.enum(['active', 'passive']);
const storageClass = z.enum([...STORAGE_CLASSES.keys()]);
const restoreTier = z.enum(RESTORE_TIERS);
const RESTORE_DELAY_MS_MAX = 7 * DAY_MS;

const ROOT_ARGS: Readonly<Record<RootCommandName, z.ZodType>> = {
  InitializeCluster: z.object({ settings }),
  CreateBucket: z.object({
    name,
    bucketId: hexId,
    owner: text,
    versioning,
    configurations: z.record(name, document),
  }),
  SetBucketConfiguration: z.object({
    name,
    bucketId: hexId,
    configuration: name,
    document: document.nullable(),
    expected: document.nullable().optional(),
    versioning: versioning.optional(),
  }),
  CommitIdentities: z.object({
    expectedRevision: count,
    changes: z.array(identityChange).max(IDENTITY_CHANGES_MAX),
  }),
  SetBucketVersioning: z.object({
    name,
    bucketId: hexId.optional(),
    versioning,
    without: z.array(name).max(10).optional(),
  }),
  MarkBucketDeleting: z.discriminatedUnion('isDeleting', [
    z.object({ name, bucketId: hexId, isDeleting: z.literal(true) }),
    z.object({ name, bucketId: hexId, isDeleting: z.literal(false), mark: count }),
  ]),
  RemoveBucket: z.object({ name, bucketId: hexId, mark: count }),
  RegisterNode: z.object({ node, disks: z.array(disk).max(1_000) }),
  SetNodeState: z.object({ nodeId: name, incarnation: name, state: z.enum(['up', 'down']) }),
  SetDiskState: z.object({ diskId: name, state: diskState }),
  OpenGroups: z.object({ groups: z.array(group).max(1_000) }),
  SealGroup: z.object({ pgId: count, isSealed: z.boolean() }),
  BeginBackfill: slotMove,
  FinishBackfill: slotMove,
  RemoveGroup: z.object({ pgId: count }),
  SetIntent: z.object({
    scope: intentScope,
    name,
    kind: intentKind.nullable(),
    others: z.array(z.string().max(300)).max(INTENTS_MAX),
  }),
  ConfirmEmptied: z.object({ pgId: count }),
  ConfirmDrained: z.object({ diskId: name }),
  RemoveDisk: z.object({ diskId: name }),
  RemoveNode: z.object({ nodeId: name }),
  AddZone: z.object({ zone: name }),
  RemoveZone: z.object({ zone: name }),
  ChangeMetadataNodes: z.object({
    expected: z.array(metadataNode).max(METADATA_NODES_MAX),
    put: z.array(metadataNode).max(METADATA_NODES_MAX),
    remove: z.array(name).max(METADATA_NODES_MAX),
  }),
  RegisterMetadataNode: z.object({
    ...metadataAddress,
    incarnation: name,
    isRejoining: z.boolean(),
  }),
  SetStorageClass: z.object({
    storageClass,
    placement: z.object({ profile, pool: name.optional() }).optional(),
    restoreSeconds: z
      .partialRecord(restoreTier, count.max(RESTORE_DELAY_MS_MAX / 1_000))
      .optional(),
  }),
  SetRegionMode: z.object({ mode: regionMode, expectedEpoch: count }),
  AcquireLease: z.object({ name, holder: name, ttlMs: z.number().int().min(1).max(3_600_000) }),
  ReportRepair: z.object({
    report: z.object({
      holder: name,
      shardsToDo: count,
      bytesToDo: count,
      bytesPerSecond: count,
      groupsUnproven: count,
      blobsAtRisk: z.array(count).max(32),
      census: z
        .object({
          startedMs: count,
          finishedMs: count.nullable(),
          groupsTotal: count,
          groupsDone: count,
          blobs: count,
          shards: count,
          shardsMissing: count,
        })
        .nullable(),
    }),
  }),
  RequestCensus: z.object({}),
  RaiseApplyVersion: z.object({ applyVersion: count }),
  SetDocument: z.object({
    name: text.min(1),
    document: document.nullable(),
    expected: document.nullable(),
    account: name.optional(),
  }),
  BeginWalk: z.object({ bucket: name, bucketId: hexId, purpose: z.enum(WALK_PURPOSES) }),
  SaveWalk: z.object({
    bucketId: hexId,
    purpose: z.enum(WALK_PURPOSES),
    revision: count,
    isFinished: z.boolean(),
    afterKey: address.key.nullable(),
    result: text,
  }),
};

const INDEX_ARGS: Readonly<Record<IndexCommandName, z.ZodType>> = {
  CommitVersion: z.object({
    ...address,
    ...decided,
    versioning,
    draft,
    defaultRetention,
    data,
    precondition,
  }),
  DeleteVersion: z.object({
    ...address,
    ...decided,
    versioning,
    versionId: text.nullable(),
    owner: text,
    precondition,
    marker: z.object({ replica, replication }).optional(),
  }),
  UpdateVersion: z.object({
    ...address,
    ...decided,
    versionId: text.nullable(),
    sequence: count.optional(),
    change: z.union([name, z.custom(isAttributeChange)]).optional(),
    replicaCopies: replication,
    replication: z.object({ states, changedMs: count, changedRegion: name.optional() }).optional(),
    tags: tags.optional(),
    acl: acl.optional(),
    retention: retention.nullable().optional(),
    isHeld: z.boolean().optional(),
    remoteLock: z.object({ retention, legalHold }).optional(),
  }),
  ApplyLifecycle: z.object({
    ...address,
    versionId: text,
    versioning,
    stamp: text,
    dueMs: z.number(),
    effect: z.discriminatedUnion('kind', [
      z.object({ kind: z.enum(['delete', 'add-marker']) }),
      z.object({
        kind: z.literal('transition'),
        storageClass,
        accessTier: z.enum(ACCESS_TIERS).optional(),
      }),
    ]),
    condition: z.discriminatedUnion('place', [
      z.object({ place: z.enum(['any', 'current', 'only']) }),
      z.object({
        place: z.literal('noncurrent'),
        sinceMsMax: z.number(),
        newerMin: count.max(NEWER_VERSIONS_MAX),
      }),
    ]),
    data: data.nullable(),
  }),
  RestoreVersion: z.object({
    ...address,
    ...decided,
    versionId: text.nullable(),
    sequence: count,
    tier: restoreTier,
    delayMs: count.max(RESTORE_DELAY_MS_MAX),
    days: count.max(RESTORE_DAYS_MAX),
    dayMs: count.min(1).max(DAY_MS),
  }),
  SetEncryption: z.object({
    ...address,
    versionId: text,
    stamp: text,
    expectedKey: text.nullable(),
    encryption: attributes.encryption.nonoptional(),
    data: data.nullable(),
  }),
  SettleRestore: z.object({ ...address, versionId: text }),
  NoteAccess: z.object({ ...address, versionId: text }),
  CreateUpload: z.object({
    upload: z.object({
      ...address,
      uploadId,
      initiator: text.optional(),
      initiatorId: text.optional(),
      checksumAlgorithm: checksumAlgorithm.nullable(),
      checksumType: checksumType.nullable(),
      whole: z.object({ sizeBytes: count, etag: text, checksum: checksum.nullable() }).optional(),
      ...attributes,
    }),
  }),
  CommitPart: z.object({
    ...address,
    uploadId,
    part: z.object({
      partNumber: z.number().int().min(1).max(PART_NUMBER_MAX),
      etag: text,
      sizeBytes: count,
      checksum: checksum.nullable(),
    }),
    data,
  }),
  CompleteUpload: z.object({
    ...address,
    ...decided,
    uploadId,
    versioning,
    draft,
    defaultRetention,
    parts: z.array(z.object({ partNumber: z.number().int(), etag: text })).max(PART_NUMBER_MAX),
    precondition,
  }),
  AbortUpload: z.object({ ...address, uploadId }),
  FenceBucket: z.object({ bucketId: hexId, isFenced: z.boolean(), mark: count }),
  FenceGroup: z.object({ pgId: count, mapVersion: count }),
  FenceRegion: z.object({ mode: regionMode, epoch: count }),
  SetEventConsumer: z.object({
    bucketId: hexId,
    consumer: name,
    isActive: z.boolean(),
    owner: name.optional(),
  }),
  AdvanceEventConsumer: z.object({ bucketId: hexId, consumer: name, position: count }),
  StartMeter: z.object({ bucketId: hexId }),
  CorrectMeter: z.object({ bucketId: hexId, revision: count, bytes: z.int() }),
  ReserveRoom: z.object({
    bucketId: hexId,
    id: name,
    amount: z.object({ bytes: count, versions: count }).nullable(),
  }),
  AcknowledgeOutbox: z.object({ ids: z.array(name).max(10_000) }),
  ReportMissingShards: z.object({ missing: z.array(missing).max(10_000) }),
  ReplaceBlob: z.object({
    oldBlobId: blobId,
    blob,
    missing: z.array(missing).max(32),
    mapVersion: count.optional(),
  }),
};

const envelope = z.object({
  version: z.literal(COMMAND_VERSION),
  name: z.string(),
  commandId: hexId,
  issuedMs: count,
});

/**
 * Checks a command before it is logged.
 *
 * @throws StoreError INVALID_ARGUMENT with the names of the refused fields
 */
export function checkCommand(kind: 'root' | 'index', command: unknown): void {
  if (!isEnvelope(command)) checkShape(envelope, command);
  const { name: commandName, args } = command as { name: string; args?: unknown };
  if (kind === 'index' && commandName === 'CommitVersion' && isPlainCommit(args)) return;
  const schemas: Readonly<Record<string, z.ZodType>> = kind === 'root' ? ROOT_ARGS : INDEX_ARGS;
  const schema = Object.hasOwn(schemas, commandName) ? schemas[commandName] : undefined;
  if (schema === undefined) throw new StoreError('INVALID_ARGUMENT', { command: commandName });
  checkShape(schema, args);
}

/**
 * Checks the envelope without Zod. A refused envelope then goes through the schema for the reason.
 */
function isEnvelope(command: unknown): boolean {
  if (typeof command !== 'object' || command === null) return false;
  const fields = command as Readonly<Partial<Record<keyof Command, unknown>>>;
  return (
    fields.version === COMMAND_VERSION &&
    typeof fields.name === 'string' &&
    isHexId(fields.commandId) &&
    isCount(fields.issuedMs)
  );
}

function checkShape<T>(schema: z.ZodType<T>, value: unknown): T {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const fields = result.error.issues.map((issue) => `${issue.path.join('.')}: ${issue.code}`);
  throw new StoreError('INVALID_ARGUMENT', { fields: fields.slice(0, 10).join('; ') });
}
