export { awsCredentialChain } from './adapters/aws-credentials';
export {
  BackupCatalog,
  BACKUPS_MAX,
  BLOB_SKEW_MS,
  keptBytesMax,
  MINUTE_MS,
  newestOnDisks,
  zonesWithoutCopy,
} from './backup/backup-catalog';
export type { BackupEntry, BackupSettings, Catalog, CompleteBackup } from './backup/backup-catalog';
export { backupTimeOf, OBJECT_BYTES_MAX } from './backup/backup-format';
export { isSignedKeyring, restoreKeyring, signKeyring } from './backup/keyring-backup';
export { stateHashOf } from './backup/pin-snapshots';
export type { BackupContext } from './backup/pin-snapshots';
export { pruneStore } from './backup/prune-store';
export { findBackups, StoredBackup } from './backup/stored-backup';
export type { Verification } from './backup/stored-backup';
export type { BackupStore } from './backup/stores/backup-store';
export { BucketStore } from './backup/stores/bucket-store';
export { BACKUP_FOLDER, DirectoryStore } from './backup/stores/directory-store';
export { chooseDisks, findDisks, openDisks } from './backup/stores/disk-stores';
export type { BackupSpace, DiskOpener, DiskStore } from './backup/stores/disk-stores';
export { takeBackup } from './backup/take-backup';
export { abandonedConsumersJob } from './buckets/abandoned-consumers';
export {
  indexGroupOfBlob,
  isUnreferenced,
  needsProtection,
  resolveBlobs,
  scanBlobs,
} from './buckets/blob-references';
export type { Resolution } from './buckets/blob-references';
export { readUsage, recountUsage, startMeters } from './buckets/bucket-usage';
export { EventConsumer, EventCursor, listEventConsumers } from './buckets/event-consumer';
export type { EventHandler, EventLag } from './buckets/event-consumer';
export { EventTails } from './buckets/event-tails';
export { findScan, findScans } from './buckets/find-scan';
export { readEventLogs } from './buckets/read-event-logs';
export { horizonReason, NEEDED_HORIZONS, neededHorizons } from './buckets/replica-horizon';
export { readReplicationBacklog, recoveryPointOf } from './buckets/replication-backlog';
export { addSteps, planRewind, stepsOf } from './buckets/rewind-plan';
export type { RewindPage } from './buckets/rewind-plan';
export { scanSnapshot } from './buckets/scan-snapshot';
export { scanUploads } from './buckets/scan-uploads';
export { scanVersions } from './buckets/scan-versions';
export type { VersionPage } from './buckets/scan-versions';
export { BodyDigests, digestBytes } from './data-path/checksums/checksum';
export type { RangeReader } from './data-path/compressed-blob';
export type { DataPath, WriteOptions, WrittenBody } from './data-path/data-path';
export { ciphertextOf } from './data-path/encrypted-data-path';
export { createDataPath } from './data-path/erasure-data-path';
export type { ErasureDataPath } from './data-path/erasure-data-path';
export { joinData, rewriteBody } from './data-path/rewrite-body';
export { DataKey, ETAG_KEY_BYTES, newEtagKey } from './encryption/data-key';
export { KEY_SERVER_SHAPE } from './encryption/drivers/open-driver';
export { lockEndOfKey } from './encryption/key-locks';
export {
  isValidKey,
  keyNotFound,
  Keyring,
  PENDING_DAYS_MIN,
  requireEnabled,
} from './encryption/keyring';
export type { KeyRecord } from './encryption/keyring';
export { keyIdOfCiphertext } from './encryption/kms';
export type { EncryptionContext, Kms } from './encryption/kms';
export { kmsContextOf, ObjectKeys } from './encryption/object-keys';
export type { DecryptGuard, Wrapping } from './encryption/object-keys';
export { fingerprintOf, RootKey, rootKeysOf, selectRootKeys } from './encryption/root-key';
export { awaitedRootKey, ROOT_KEY_REPORT_MS, watchRootKey } from './encryption/watch-root-key';
export { HISTORY_FILE_NAME, HistoryFile } from './metadata/history-file';
export { watchLeaders } from './metadata/leader-watch';
export type { LeaderWatch } from './metadata/leader-watch';
export { LocalNodes } from './metadata/local-nodes';
export type { LocalAccess, LocalShards, Staleness } from './metadata/local-nodes';
export type { CallOptions, MetadataClient } from './metadata/metadata-client';
export { NO_HISTORY, SeenHistory } from './metadata/seen-history';
export { createMetadataClient } from './metadata/session-metadata-client';
export type {
  MetadataAdministration,
  WatchingMetadataClient,
} from './metadata/session-metadata-client';
export { QueueProgress } from './queue-progress';
export { requestMac } from './storage/bulk-session';
export type { BulkSessionKey, SignedRequest } from './storage/bulk-session';
export { createStorageClient } from './storage/http-storage-client';
export type { StorageClientOptions } from './storage/http-storage-client';
export { measureUsage } from './storage/measure-usage';
export type { DiskUsage } from './storage/measure-usage';
export { checksumTableBytes, pageChecksum, PageChecksums } from './storage/page-checksums';
export { PageCursor } from './storage/page-cursor';
export { isShardSumTarget, parseShardSum, SUM_RANGE_BYTES_MAX } from './storage/shard-sum';
export type { ShardSumRequest, ShardSumTerm, SumNode } from './storage/shard-sum';
export { PAGE_BYTES, PAGE_CHECKSUM_BYTES } from './storage/storage-client';
export type {
  ReadShardOptions,
  ShardAddress,
  ShardAttributes,
  ShardCut,
  ShardListEntry,
  ShardPage,
  ShardRange,
  ShardSumReader,
  ShardWriter,
  StorageClient,
} from './storage/storage-client';
export { StorageStubs } from './storage/storage-stubs';
export { SuspectDisks } from './storage/suspect-disks';
export { ChangeLimiter } from './view/change-limiter';
export {
  awaitedView,
  CUT_OFF_AGE_MS,
  requireRecentView,
  WATCH_AGE_MAX_MS,
} from './view/cluster-view';
export type { ClusterView, IdentitySnapshot } from './view/cluster-view';
export { Documents, RootDocuments } from './view/documents';
export type { DocumentAccess } from './view/documents';
export { IdentityTable } from './view/identity-table';
export {
  groupAfterSplit,
  indexGroupsOf,
  listingGroupOf,
  overIndexGroups,
  parseIndexGroup,
} from './view/index-groups';
export { SettingsPrecedence } from './view/settings-precedence';
export { createClusterView } from './view/watched-cluster-view';
export type { ClosableClusterView } from './view/watched-cluster-view';
