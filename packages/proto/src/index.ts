export {
  metadataService,
  MetadataStub,
  raftService,
  RaftStub,
  storageService,
  StorageStub,
} from './load';
export type { Frames__Output as Frames } from './gen/azimuth/metadata/v1/Frames';
export type { MetadataClient as MetadataStubClient } from './gen/azimuth/metadata/v1/Metadata';
export type { MetadataHandlers } from './gen/azimuth/metadata/v1/Metadata';
export type { Message__Output as WireMessage } from './gen/azimuth/raft/v1/Message';
export type { MessageBatch__Output as MessageBatch } from './gen/azimuth/raft/v1/MessageBatch';
export type { RaftClient as RaftStubClient } from './gen/azimuth/raft/v1/Raft';
export type { SnapshotStep__Output as SnapshotStep } from './gen/azimuth/raft/v1/SnapshotStep';
export type { SnapshotResult__Output as SnapshotResult } from './gen/azimuth/raft/v1/SnapshotResult';
export type { RebuildShardRequest__Output as RebuildShardMessage } from './gen/azimuth/storage/v1/RebuildShardRequest';
export type {
  StorageClient as StorageStubClient,
  StorageHandlers,
} from './gen/azimuth/storage/v1/Storage';
export type { ListFindingsResponse__Output as ListFindingsResponse } from './gen/azimuth/storage/v1/ListFindingsResponse';
export type { ListGroupsResponse__Output as ListGroupsResponse } from './gen/azimuth/storage/v1/ListGroupsResponse';
export type { ListShardsResponse__Output as ListShardsResponse } from './gen/azimuth/storage/v1/ListShardsResponse';
export type { Statistics__Output as Statistics } from './gen/azimuth/storage/v1/Statistics';
export { loadDefinition } from './load';
