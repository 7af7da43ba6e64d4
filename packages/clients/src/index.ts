export type { ClusterView, IdentitySnapshot } from './cluster-view';
export { CUT_OFF_AGE_MS, requireRecentView, WATCH_AGE_MAX_MS } from './cluster-view';
export { indexGroupOfBlob, isUnreferenced, resolveBlobs } from './blob-references';
export type { Resolution } from './blob-references';
export { EventConsumer, EventCursor, listEventConsumers } from './event-consumer';
export type { EventHandler, EventLag } from './event-consumer';
export { Lease, RENEW_INTERVAL_MS } from './lease';
export { IdentityTable } from './identity-table';
export type { CallOptions, MetadataClient } from './metadata-client';
export { PageCursor } from './page-cursor';
export { walkVersions } from './walk-versions';
export type { VersionPage, VersionWalk } from './walk-versions';
export { createMetadataClient } from './session-metadata-client';
export type {
  MetadataAdministration,
  MetadataClientOptions,
  WatchingMetadataClient,
} from './session-metadata-client';
export { watchLeaders } from './leader-watch';
export type { LeaderWatch } from './leader-watch';
export { createClusterView } from './watched-cluster-view';
export type { ClosableClusterView, ClusterViewOptions } from './watched-cluster-view';
export { PAGE_BYTES, PAGE_CHECKSUM_BYTES } from './storage-client';
export type {
  ReadShardOptions,
  ShardAddress,
  ShardAttributes,
  ShardListEntry,
  ShardSumReader,
  ShardWriter,
  StorageClient,
} from './storage-client';
export type { SessionIssuer } from './bulk-session';
export type { BulkSessionKey } from './bulk-session';
export { createStorageClient } from './http-storage-client';
export type { StorageClientOptions } from './http-storage-client';
export { checksumTableBytes, pageChecksum, PageChecksums } from './page-checksums';
export { SettingsPrecedence } from './settings-precedence';
export { isShardSumTarget, parseShardSum, SUM_RANGE_BYTES_MAX } from './shard-sum';
export type { ShardSumRequest, ShardSumTerm, SumNode } from './shard-sum';
export { SuspectDisks } from './suspect-disks';
export { readReplicationBacklog, recoveryPointOf } from './replication-backlog';
export { walkUploads } from './walk-uploads';
export { LocalNodes } from './local-nodes';
export type { LocalAccess, LocalShards, Staleness } from './local-nodes';
export { HISTORY_FILE_NAME, HistoryFile } from './history-file';
export { NO_HISTORY, SeenHistory } from './seen-history';
export { ownProcess, tlsOfNode } from './node-host';
export type { NodeEndpoints, NodeHost } from './node-host';
export { Documents } from './documents';
export type { DocumentAccess } from './documents';
export { readUsage, recountUsage, startMeters } from './bucket-usage';
export { indexGroupsOf } from './index-groups';
export { readEventLogs } from './read-event-logs';
export { scanVersions } from './scan-versions';
