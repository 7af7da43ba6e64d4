export { hasApplyVersion } from './cluster/apply-version';
export { BACKUP_DOCUMENT } from './cluster/backup-records';
export type { PinnedSnapshot } from './cluster/backup-records';
export { formerNamesOf } from './cluster/bucket-records';
export type { BucketRecord, DeletedBucket, LeaseRecord } from './cluster/bucket-records';
export { CHECK_KINDS } from './cluster/check-records';
export type { CheckKind, GroupCheck } from './cluster/check-records';
export { CLOCK_TOLERANCE_MS, isFutureDated } from './cluster/cluster-clock';
export type { ClockJump, ClockStatus } from './cluster/cluster-clock';
export { usageOf } from './cluster/disk-usage';
export type { UsageReport } from './cluster/disk-usage';
export type { DocumentKind } from './cluster/document-kind';
export { EPOCHS_MAX, handshakeSchema, historySchema } from './cluster/history-records';
export type { Epoch, Handshake, History } from './cluster/history-records';
export { accessKeyPurpose, IDENTITY_KINDS, identityName } from './cluster/identity-records';
export type {
  AccessKeyRecord,
  AccountRecord,
  GroupRecord,
  IdentityChange,
  IdentityEntry,
  IdentityKind,
  IdentityRecords,
  OidcProviderRecord,
  PolicyRecord,
  RoleRecord,
  TokenKeyRecord,
  UserRecord,
} from './cluster/identity-records';
export {
  holdsGroup,
  isChanging,
  isIndexHost,
  isStaying,
  METADATA_ID_SUFFIX_BYTES,
  METADATA_NODES_MAX,
  serverNameOf,
  surplusVoter,
  VOTERS_WANTED,
  wantsIndexHost,
} from './cluster/metadata-records';
export type {
  GroupMembership,
  MetadataIntentResult,
  MetadataNodeAddress,
  MetadataNodeEntry,
} from './cluster/metadata-records';
export {
  DELETION_HOLD,
  LAST_RECOVERY,
  RECOVER,
  RECOVERY,
  RECOVERY_EPOCH_MAX,
  recoveryEpochOf,
  recoveryEpochOfTerm,
  rootIndexOf,
  serialOf,
  SERIALS_PER_RECOVERY,
  TERMS_PER_RECOVERY,
  withLostHistory,
} from './cluster/recovery-records';
export type { KeptPoint, LostHistory, RecoverArgs, Recovery } from './cluster/recovery-records';
export { STUCK_MOVES_MAX } from './cluster/repair-records';
export type { RepairRecord, RepairReport, StuckMove, Verification } from './cluster/repair-records';
export {
  LINEAGE_APPLY_VERSION,
  LINEAGE_LENGTH_MAX,
  lineageSchema,
  REVOCATION,
} from './cluster/revocation-records';
export type { Lineage, RevocationRecord } from './cluster/revocation-records';
export {
  NAMED_BYTES_MAX,
  NAMED_KEYS_MAX,
  newRewind,
  REPLICATION_SCANS,
  SCAN_PURPOSES,
  SCANS_PER_QUERY_MAX,
} from './cluster/scan-records';
export type {
  BucketScan,
  BucketUsage,
  CopyRequests,
  EncryptionProgress,
  LifecycleProgress,
  RewindProgress,
  ScanPurpose,
  ScanResult,
} from './cluster/scan-records';
export { snapshotManifestSchema } from './cluster/snapshot-records';
export type { SnapshotFile, SnapshotManifest } from './cluster/snapshot-records';
export { isAcceptedAt, SPACE_LEVELS } from './cluster/space-levels';
export type { SpaceLevel, VolumeStatus } from './cluster/space-levels';
export {
  METADATA_CHARGES_SINCE,
  RESERVATION_MS,
  SCAN_HOLD_MS,
  sumAmounts,
  sumUsages,
} from './cluster/usage-records';
export type { Amount, MetadataBudget, MeteredUsage } from './cluster/usage-records';
export { decodeRecord, encodeRecord } from './codec';
export {
  BLOB_COMMIT_AGE_MAX_MS,
  checkCommand,
  COMMAND_RETRY_WINDOW_MS,
  COMMAND_VERSION,
  ORPHAN_AGE_MIN_MS,
} from './commands/command';
export type { Command } from './commands/command';
export type {
  CommittedData,
  CommitVersionResult,
  IndexCommandName,
  IndexCommands,
  LifecycleCondition,
  ReplicationUpdate,
} from './commands/index-commands';
export type { RootCommandName, RootCommands } from './commands/root-commands';
export {
  checkDecision,
  checkDeletePrecondition,
  checkWritePrecondition,
} from './commands/write-precondition';
export { isName, isTextUpTo } from './field-checks';
export { fieldsExcept } from './fields-except';
export { compareKeys } from './key-order';
export {
  ageOrderOf,
  BLOB_TIME_END_MS,
  blobIdBefore,
  createdMsOfBlob,
  indexGroupOfKey,
  indexSlotOfBlob,
  indexSlotOfKey,
  isBlobId,
  newBlobId,
} from './objects/blob-id';
export {
  CHUNK_PLAIN_BYTES,
  CHUNK_TAG_BYTES,
  encryptedSize,
  joinedStreams,
  REQUEST_STREAMS_MAX,
  usesKms,
} from './objects/encryption-records';
export type {
  EncryptedStream,
  EncryptionMode,
  VersionEncryption,
} from './objects/encryption-records';
export {
  CALL_FOR_HELP,
  DETAILED_CONSUMER,
  isListenerConsumer,
  LISTENER_CONSUMER,
  PAUSED_JOB,
  REPLICATION_CONSUMER,
  REPORTS_LEASE,
} from './objects/event-records';
export type {
  EventDetails,
  EventLogFilter,
  EventLogSummary,
  EventRequest,
  NoticeKind,
  VersionEvent,
  VersionEventKind,
} from './objects/event-records';
export {
  IMPORT_LEASE,
  isNumericVersionId,
  isVersionId,
  PROBLEMS_PER_KEY_MAX,
  SEQUENCES_PER_MS,
  SEQUENCES_PER_POSITION,
  storesNumericIds,
} from './objects/import-records';
export type { ImportedKey, ImportedOrigin, KeyReport, KeyState } from './objects/import-records';
export { inlineDigest } from './objects/inline-digest';
export {
  ACCESS_TIERS,
  NEWER_VERSIONS_MAX,
  RESTORE_DAYS_MAX,
  RESTORE_TIERS,
  TIERING_ATTRIBUTES,
} from './objects/lifecycle-records';
export type {
  AccessTier,
  LifecycleEffect,
  Restore,
  StorageClassName,
} from './objects/lifecycle-records';
export {
  decodeListRows,
  decodeVersionRows,
  headOfFields,
  listEntryOf,
  ListRowWriter,
} from './objects/list-rows';
export type { ListFields, OtherFields } from './objects/list-rows';
export {
  HOLD_REGIONS_MAX,
  lockTrailHash,
  PERIOD_DAYS_MAX,
  PERIOD_UNITS,
  RETENTION_MODES,
} from './objects/lock-records';
export type {
  Actor,
  DefaultRetention,
  EventHold,
  LegalHold,
  LockDecision,
  LockPeriod,
  LockTrailEntry,
  LockTrailRecovery,
  Retention,
  VersionLock,
} from './objects/lock-records';
export { attributesOf, CHECKSUM_ALGORITHMS } from './objects/object-records';
export type {
  BlobOwner,
  BlobRef,
  ChecksumAlgorithm,
  ChecksumType,
  MissingShards,
  PartRecord,
  StoredChecksum,
  UploadRecord,
  VersionBody,
  VersionDraft,
  VersionHead,
  VersioningState,
  VersionPart,
  WholeBody,
  WritePrecondition,
} from './objects/object-records';
export { countOutboxEntries, OUTBOX_KIND_NAMES, OUTBOX_KINDS } from './objects/outbox-records';
export type { OutboxEntry, OutboxEntryCounts, OutboxKind } from './objects/outbox-records';
export {
  BUCKET_OWNER,
  CIPHERTEXT_HEADER,
  decodeReplicaHeader,
  decodeWholeBody,
  encodeReplicaHeader,
  ETAG_KEY_HEADER,
  REPLICA_HEADER,
  TAKES_REPLICAS_HEADER,
  WRAPPED_KEY_HEADER,
} from './objects/replica-header';
export type { CiphertextFacts, ReplicaAttributes, SentHead } from './objects/replica-header';
export {
  CHANGE_COUNT_MS,
  DEFAULT_WINDOW,
  KEYS_PER_COMMAND_MAX,
  PENDING_WINDOW,
  RECOVERY_WINDOW,
  WINDOW_DAYS_MAX,
} from './objects/rewind-records';
export type {
  ChangeCount,
  PendingWindow,
  PointInTime,
  RemovedVersionId,
  RewindChange,
  RewindStep,
  Tracking,
} from './objects/rewind-records';
export {
  COPY_IDS_MAX,
  plainAttributes,
  REPLICA_AHEAD_MS_MAX,
  TIME_MS_MAX,
} from './objects/version-attributes';
export type {
  AttributeChange,
  ReplicaOrigin,
  ReplicationState,
  VersionAttributes,
} from './objects/version-attributes';
export { haveSameTraits, traitsOf } from './objects/version-traits';
export type { VersionTraits } from './objects/version-traits';
export type {
  CopyBacklog,
  HistoryPosition,
  IndexQueries,
  IndexQueryName,
  ListEntry,
  ListObjectsResult,
  ListPosition,
  ListVersionEntry,
  ListVersionsResult,
  PendingCopy,
  RecoveryPoints,
  RootQueries,
  RootQueryName,
  RuleBacklog,
  VersionPosition,
} from './queries';
export { isSound } from './session';
export type {
  BlobWitness,
  BlobWitnesses,
  ClusterMapDelta,
  ClusterMapDocument,
  FailedEntry,
  GroupLeader,
  HeartbeatResult,
  MetadataFinding,
  MetadataStatus,
  ReplicaIntegrity,
  SessionResponse,
  StateMark,
  StorageSighting,
  WatchResult,
} from './session';
export { decodeRequest } from './session-request';
export type {
  MetadataIntent,
  NodeHeartbeat,
  SessionRequest,
  SnapshotRequest,
} from './session-request';
