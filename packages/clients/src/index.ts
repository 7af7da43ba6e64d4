export type { ClusterView, IdentitySnapshot } from './view/cluster-view';
export {
  awaitedView,
  CUT_OFF_AGE_MS,
  requireRecentView,
  WATCH_AGE_MAX_MS,
} from './view/cluster-view';
export {
  indexGroupOfBlob,
  isUnreferenced,
  needsProtection,
  resolveBlobs,
  scanBlobs,
} from './buckets/blob-references';
export type { Resolution } from './buckets/blob-references';
export { EventConsumer, EventCursor, listEventConsumers } from './buckets/event-consumer';
export type { EventHandler, EventLag } from './buckets/event-consumer';
export { IdentityTable } from './view/identity-table';
export type { CallOptions, MetadataClient } from './metadata/metadata-client';
export { PageCursor } from './storage/page-cursor';
export { scanVersions } from './buckets/scan-versions';
export type { VersionPage, VersionScan } from './buckets/scan-versions';
export { createMetadataClient } from './metadata/session-metadata-client';
export type {
  MetadataAdministration,
  WatchingMetadataClient,
} from './metadata/session-metadata-client';
export { watchLeaders } from './metadata/leader-watch';
export type { LeaderWatch } from './metadata/leader-watch';
export { createClusterView } from './view/watched-cluster-view';
export type { ClosableClusterView } from './view/watched-cluster-view';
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
export { requestMac } from './storage/bulk-session';
export type { BulkSessionKey, SignedRequest } from './storage/bulk-session';
export { QueueProgress } from './queue-progress';
export { createStorageClient } from './storage/http-storage-client';
export type { StorageClientOptions } from './storage/http-storage-client';
export { checksumTableBytes, pageChecksum, PageChecksums } from './storage/page-checksums';
export { SettingsPrecedence } from './view/settings-precedence';
export { isShardSumTarget, parseShardSum, SUM_RANGE_BYTES_MAX } from './storage/shard-sum';
export type { ShardSumRequest, ShardSumTerm, SumNode } from './storage/shard-sum';
export { measureUsage } from './storage/measure-usage';
export type { DiskUsage } from './storage/measure-usage';
export { StorageStubs } from './storage/storage-stubs';
export type { StorageStub } from './storage/storage-stubs';
export { SuspectDisks } from './storage/suspect-disks';
export { readReplicationBacklog, recoveryPointOf } from './buckets/replication-backlog';
export { EventTails } from './buckets/event-tails';
export { abandonedConsumersJob } from './buckets/abandoned-consumers';
export { scanUploads } from './buckets/scan-uploads';
export { LocalNodes } from './metadata/local-nodes';
export type { LocalAccess, LocalShards, Staleness } from './metadata/local-nodes';
export { HISTORY_FILE_NAME, HistoryFile } from './metadata/history-file';
export { NO_HISTORY, SeenHistory } from './metadata/seen-history';
export type { NodeEndpoints, NodeHost } from './node-host';
export { Documents, RootDocuments } from './view/documents';
export type { DocumentAccess } from './view/documents';
export { readUsage, recountUsage, startMeters } from './buckets/bucket-usage';
export {
  groupAfterSplit,
  indexGroupsOf,
  overIndexGroups,
  parseIndexGroup,
  listingGroupOf,
} from './view/index-groups';
export { readEventLogs } from './buckets/read-event-logs';
export { scanSnapshot } from './buckets/scan-snapshot';
export { connectCluster, connectMetadata, runNode } from './run-node';
export type { NodeRuntime } from './run-node';
export { findScan, findScans } from './buckets/find-scan';
export { ChangePace } from './view/change-pace';
export { addSteps, planRewind, stepsOf } from './buckets/rewind-plan';
export type { RewindPage } from './buckets/rewind-plan';
export { horizonReason, NEEDED_HORIZONS, neededHorizons } from './buckets/replica-horizon';
