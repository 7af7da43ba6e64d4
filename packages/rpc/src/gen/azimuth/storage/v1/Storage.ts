// Original file: proto/azimuth/storage/v1/storage.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { BackupObject as _azimuth_storage_v1_BackupObject, BackupObject__Output as _azimuth_storage_v1_BackupObject__Output } from '../../../azimuth/storage/v1/BackupObject';
import type { BackupObjectNames as _azimuth_storage_v1_BackupObjectNames, BackupObjectNames__Output as _azimuth_storage_v1_BackupObjectNames__Output } from '../../../azimuth/storage/v1/BackupObjectNames';
import type { BackupSpaces as _azimuth_storage_v1_BackupSpaces, BackupSpaces__Output as _azimuth_storage_v1_BackupSpaces__Output } from '../../../azimuth/storage/v1/BackupSpaces';
import type { BulkSession as _azimuth_storage_v1_BulkSession, BulkSession__Output as _azimuth_storage_v1_BulkSession__Output } from '../../../azimuth/storage/v1/BulkSession';
import type { DigestShardsRequest as _azimuth_storage_v1_DigestShardsRequest, DigestShardsRequest__Output as _azimuth_storage_v1_DigestShardsRequest__Output } from '../../../azimuth/storage/v1/DigestShardsRequest';
import type { GetBackupSpaceRequest as _azimuth_storage_v1_GetBackupSpaceRequest, GetBackupSpaceRequest__Output as _azimuth_storage_v1_GetBackupSpaceRequest__Output } from '../../../azimuth/storage/v1/GetBackupSpaceRequest';
import type { GetHealthRequest as _azimuth_storage_v1_GetHealthRequest, GetHealthRequest__Output as _azimuth_storage_v1_GetHealthRequest__Output } from '../../../azimuth/storage/v1/GetHealthRequest';
import type { GetStatisticsRequest as _azimuth_storage_v1_GetStatisticsRequest, GetStatisticsRequest__Output as _azimuth_storage_v1_GetStatisticsRequest__Output } from '../../../azimuth/storage/v1/GetStatisticsRequest';
import type { Health as _azimuth_storage_v1_Health, Health__Output as _azimuth_storage_v1_Health__Output } from '../../../azimuth/storage/v1/Health';
import type { IssueSessionRequest as _azimuth_storage_v1_IssueSessionRequest, IssueSessionRequest__Output as _azimuth_storage_v1_IssueSessionRequest__Output } from '../../../azimuth/storage/v1/IssueSessionRequest';
import type { ListFindingsRequest as _azimuth_storage_v1_ListFindingsRequest, ListFindingsRequest__Output as _azimuth_storage_v1_ListFindingsRequest__Output } from '../../../azimuth/storage/v1/ListFindingsRequest';
import type { ListFindingsResponse as _azimuth_storage_v1_ListFindingsResponse, ListFindingsResponse__Output as _azimuth_storage_v1_ListFindingsResponse__Output } from '../../../azimuth/storage/v1/ListFindingsResponse';
import type { ListGroupsRequest as _azimuth_storage_v1_ListGroupsRequest, ListGroupsRequest__Output as _azimuth_storage_v1_ListGroupsRequest__Output } from '../../../azimuth/storage/v1/ListGroupsRequest';
import type { ListGroupsResponse as _azimuth_storage_v1_ListGroupsResponse, ListGroupsResponse__Output as _azimuth_storage_v1_ListGroupsResponse__Output } from '../../../azimuth/storage/v1/ListGroupsResponse';
import type { ListShardsRequest as _azimuth_storage_v1_ListShardsRequest, ListShardsRequest__Output as _azimuth_storage_v1_ListShardsRequest__Output } from '../../../azimuth/storage/v1/ListShardsRequest';
import type { ListShardsResponse as _azimuth_storage_v1_ListShardsResponse, ListShardsResponse__Output as _azimuth_storage_v1_ListShardsResponse__Output } from '../../../azimuth/storage/v1/ListShardsResponse';
import type { RebuildShardRequest as _azimuth_storage_v1_RebuildShardRequest, RebuildShardRequest__Output as _azimuth_storage_v1_RebuildShardRequest__Output } from '../../../azimuth/storage/v1/RebuildShardRequest';
import type { RebuildShardResponse as _azimuth_storage_v1_RebuildShardResponse, RebuildShardResponse__Output as _azimuth_storage_v1_RebuildShardResponse__Output } from '../../../azimuth/storage/v1/RebuildShardResponse';
import type { ShardDigest as _azimuth_storage_v1_ShardDigest, ShardDigest__Output as _azimuth_storage_v1_ShardDigest__Output } from '../../../azimuth/storage/v1/ShardDigest';
import type { Statistics as _azimuth_storage_v1_Statistics, Statistics__Output as _azimuth_storage_v1_Statistics__Output } from '../../../azimuth/storage/v1/Statistics';
import type { VerifyShardsRequest as _azimuth_storage_v1_VerifyShardsRequest, VerifyShardsRequest__Output as _azimuth_storage_v1_VerifyShardsRequest__Output } from '../../../azimuth/storage/v1/VerifyShardsRequest';
import type { VerifyShardsResponse as _azimuth_storage_v1_VerifyShardsResponse, VerifyShardsResponse__Output as _azimuth_storage_v1_VerifyShardsResponse__Output } from '../../../azimuth/storage/v1/VerifyShardsResponse';

export interface StorageClient extends grpc.Client {
  DigestShards(argument: _azimuth_storage_v1_DigestShardsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_ShardDigest__Output>): grpc.ClientUnaryCall;
  DigestShards(argument: _azimuth_storage_v1_DigestShardsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_ShardDigest__Output>): grpc.ClientUnaryCall;
  DigestShards(argument: _azimuth_storage_v1_DigestShardsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_ShardDigest__Output>): grpc.ClientUnaryCall;
  DigestShards(argument: _azimuth_storage_v1_DigestShardsRequest, callback: grpc.requestCallback<_azimuth_storage_v1_ShardDigest__Output>): grpc.ClientUnaryCall;
  digestShards(argument: _azimuth_storage_v1_DigestShardsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_ShardDigest__Output>): grpc.ClientUnaryCall;
  digestShards(argument: _azimuth_storage_v1_DigestShardsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_ShardDigest__Output>): grpc.ClientUnaryCall;
  digestShards(argument: _azimuth_storage_v1_DigestShardsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_ShardDigest__Output>): grpc.ClientUnaryCall;
  digestShards(argument: _azimuth_storage_v1_DigestShardsRequest, callback: grpc.requestCallback<_azimuth_storage_v1_ShardDigest__Output>): grpc.ClientUnaryCall;
  
  GetBackupSpace(argument: _azimuth_storage_v1_GetBackupSpaceRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupSpaces__Output>): grpc.ClientUnaryCall;
  GetBackupSpace(argument: _azimuth_storage_v1_GetBackupSpaceRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_BackupSpaces__Output>): grpc.ClientUnaryCall;
  GetBackupSpace(argument: _azimuth_storage_v1_GetBackupSpaceRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupSpaces__Output>): grpc.ClientUnaryCall;
  GetBackupSpace(argument: _azimuth_storage_v1_GetBackupSpaceRequest, callback: grpc.requestCallback<_azimuth_storage_v1_BackupSpaces__Output>): grpc.ClientUnaryCall;
  getBackupSpace(argument: _azimuth_storage_v1_GetBackupSpaceRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupSpaces__Output>): grpc.ClientUnaryCall;
  getBackupSpace(argument: _azimuth_storage_v1_GetBackupSpaceRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_BackupSpaces__Output>): grpc.ClientUnaryCall;
  getBackupSpace(argument: _azimuth_storage_v1_GetBackupSpaceRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupSpaces__Output>): grpc.ClientUnaryCall;
  getBackupSpace(argument: _azimuth_storage_v1_GetBackupSpaceRequest, callback: grpc.requestCallback<_azimuth_storage_v1_BackupSpaces__Output>): grpc.ClientUnaryCall;
  
  GetHealth(argument: _azimuth_storage_v1_GetHealthRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_Health__Output>): grpc.ClientUnaryCall;
  GetHealth(argument: _azimuth_storage_v1_GetHealthRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_Health__Output>): grpc.ClientUnaryCall;
  GetHealth(argument: _azimuth_storage_v1_GetHealthRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_Health__Output>): grpc.ClientUnaryCall;
  GetHealth(argument: _azimuth_storage_v1_GetHealthRequest, callback: grpc.requestCallback<_azimuth_storage_v1_Health__Output>): grpc.ClientUnaryCall;
  getHealth(argument: _azimuth_storage_v1_GetHealthRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_Health__Output>): grpc.ClientUnaryCall;
  getHealth(argument: _azimuth_storage_v1_GetHealthRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_Health__Output>): grpc.ClientUnaryCall;
  getHealth(argument: _azimuth_storage_v1_GetHealthRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_Health__Output>): grpc.ClientUnaryCall;
  getHealth(argument: _azimuth_storage_v1_GetHealthRequest, callback: grpc.requestCallback<_azimuth_storage_v1_Health__Output>): grpc.ClientUnaryCall;
  
  GetStatistics(argument: _azimuth_storage_v1_GetStatisticsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_Statistics__Output>): grpc.ClientUnaryCall;
  GetStatistics(argument: _azimuth_storage_v1_GetStatisticsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_Statistics__Output>): grpc.ClientUnaryCall;
  GetStatistics(argument: _azimuth_storage_v1_GetStatisticsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_Statistics__Output>): grpc.ClientUnaryCall;
  GetStatistics(argument: _azimuth_storage_v1_GetStatisticsRequest, callback: grpc.requestCallback<_azimuth_storage_v1_Statistics__Output>): grpc.ClientUnaryCall;
  getStatistics(argument: _azimuth_storage_v1_GetStatisticsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_Statistics__Output>): grpc.ClientUnaryCall;
  getStatistics(argument: _azimuth_storage_v1_GetStatisticsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_Statistics__Output>): grpc.ClientUnaryCall;
  getStatistics(argument: _azimuth_storage_v1_GetStatisticsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_Statistics__Output>): grpc.ClientUnaryCall;
  getStatistics(argument: _azimuth_storage_v1_GetStatisticsRequest, callback: grpc.requestCallback<_azimuth_storage_v1_Statistics__Output>): grpc.ClientUnaryCall;
  
  IssueSession(argument: _azimuth_storage_v1_IssueSessionRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BulkSession__Output>): grpc.ClientUnaryCall;
  IssueSession(argument: _azimuth_storage_v1_IssueSessionRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_BulkSession__Output>): grpc.ClientUnaryCall;
  IssueSession(argument: _azimuth_storage_v1_IssueSessionRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BulkSession__Output>): grpc.ClientUnaryCall;
  IssueSession(argument: _azimuth_storage_v1_IssueSessionRequest, callback: grpc.requestCallback<_azimuth_storage_v1_BulkSession__Output>): grpc.ClientUnaryCall;
  issueSession(argument: _azimuth_storage_v1_IssueSessionRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BulkSession__Output>): grpc.ClientUnaryCall;
  issueSession(argument: _azimuth_storage_v1_IssueSessionRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_BulkSession__Output>): grpc.ClientUnaryCall;
  issueSession(argument: _azimuth_storage_v1_IssueSessionRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BulkSession__Output>): grpc.ClientUnaryCall;
  issueSession(argument: _azimuth_storage_v1_IssueSessionRequest, callback: grpc.requestCallback<_azimuth_storage_v1_BulkSession__Output>): grpc.ClientUnaryCall;
  
  ListBackupObjects(argument: _azimuth_storage_v1_BackupObject, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObjectNames__Output>): grpc.ClientUnaryCall;
  ListBackupObjects(argument: _azimuth_storage_v1_BackupObject, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObjectNames__Output>): grpc.ClientUnaryCall;
  ListBackupObjects(argument: _azimuth_storage_v1_BackupObject, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObjectNames__Output>): grpc.ClientUnaryCall;
  ListBackupObjects(argument: _azimuth_storage_v1_BackupObject, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObjectNames__Output>): grpc.ClientUnaryCall;
  listBackupObjects(argument: _azimuth_storage_v1_BackupObject, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObjectNames__Output>): grpc.ClientUnaryCall;
  listBackupObjects(argument: _azimuth_storage_v1_BackupObject, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObjectNames__Output>): grpc.ClientUnaryCall;
  listBackupObjects(argument: _azimuth_storage_v1_BackupObject, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObjectNames__Output>): grpc.ClientUnaryCall;
  listBackupObjects(argument: _azimuth_storage_v1_BackupObject, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObjectNames__Output>): grpc.ClientUnaryCall;
  
  ListFindings(argument: _azimuth_storage_v1_ListFindingsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_ListFindingsResponse__Output>): grpc.ClientUnaryCall;
  ListFindings(argument: _azimuth_storage_v1_ListFindingsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_ListFindingsResponse__Output>): grpc.ClientUnaryCall;
  ListFindings(argument: _azimuth_storage_v1_ListFindingsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_ListFindingsResponse__Output>): grpc.ClientUnaryCall;
  ListFindings(argument: _azimuth_storage_v1_ListFindingsRequest, callback: grpc.requestCallback<_azimuth_storage_v1_ListFindingsResponse__Output>): grpc.ClientUnaryCall;
  listFindings(argument: _azimuth_storage_v1_ListFindingsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_ListFindingsResponse__Output>): grpc.ClientUnaryCall;
  listFindings(argument: _azimuth_storage_v1_ListFindingsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_ListFindingsResponse__Output>): grpc.ClientUnaryCall;
  listFindings(argument: _azimuth_storage_v1_ListFindingsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_ListFindingsResponse__Output>): grpc.ClientUnaryCall;
  listFindings(argument: _azimuth_storage_v1_ListFindingsRequest, callback: grpc.requestCallback<_azimuth_storage_v1_ListFindingsResponse__Output>): grpc.ClientUnaryCall;
  
  ListGroups(argument: _azimuth_storage_v1_ListGroupsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_ListGroupsResponse__Output>): grpc.ClientUnaryCall;
  ListGroups(argument: _azimuth_storage_v1_ListGroupsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_ListGroupsResponse__Output>): grpc.ClientUnaryCall;
  ListGroups(argument: _azimuth_storage_v1_ListGroupsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_ListGroupsResponse__Output>): grpc.ClientUnaryCall;
  ListGroups(argument: _azimuth_storage_v1_ListGroupsRequest, callback: grpc.requestCallback<_azimuth_storage_v1_ListGroupsResponse__Output>): grpc.ClientUnaryCall;
  listGroups(argument: _azimuth_storage_v1_ListGroupsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_ListGroupsResponse__Output>): grpc.ClientUnaryCall;
  listGroups(argument: _azimuth_storage_v1_ListGroupsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_ListGroupsResponse__Output>): grpc.ClientUnaryCall;
  listGroups(argument: _azimuth_storage_v1_ListGroupsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_ListGroupsResponse__Output>): grpc.ClientUnaryCall;
  listGroups(argument: _azimuth_storage_v1_ListGroupsRequest, callback: grpc.requestCallback<_azimuth_storage_v1_ListGroupsResponse__Output>): grpc.ClientUnaryCall;
  
  ListShards(argument: _azimuth_storage_v1_ListShardsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_ListShardsResponse__Output>): grpc.ClientUnaryCall;
  ListShards(argument: _azimuth_storage_v1_ListShardsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_ListShardsResponse__Output>): grpc.ClientUnaryCall;
  ListShards(argument: _azimuth_storage_v1_ListShardsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_ListShardsResponse__Output>): grpc.ClientUnaryCall;
  ListShards(argument: _azimuth_storage_v1_ListShardsRequest, callback: grpc.requestCallback<_azimuth_storage_v1_ListShardsResponse__Output>): grpc.ClientUnaryCall;
  listShards(argument: _azimuth_storage_v1_ListShardsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_ListShardsResponse__Output>): grpc.ClientUnaryCall;
  listShards(argument: _azimuth_storage_v1_ListShardsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_ListShardsResponse__Output>): grpc.ClientUnaryCall;
  listShards(argument: _azimuth_storage_v1_ListShardsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_ListShardsResponse__Output>): grpc.ClientUnaryCall;
  listShards(argument: _azimuth_storage_v1_ListShardsRequest, callback: grpc.requestCallback<_azimuth_storage_v1_ListShardsResponse__Output>): grpc.ClientUnaryCall;
  
  ReadBackupObject(argument: _azimuth_storage_v1_BackupObject, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  ReadBackupObject(argument: _azimuth_storage_v1_BackupObject, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  ReadBackupObject(argument: _azimuth_storage_v1_BackupObject, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  ReadBackupObject(argument: _azimuth_storage_v1_BackupObject, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  readBackupObject(argument: _azimuth_storage_v1_BackupObject, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  readBackupObject(argument: _azimuth_storage_v1_BackupObject, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  readBackupObject(argument: _azimuth_storage_v1_BackupObject, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  readBackupObject(argument: _azimuth_storage_v1_BackupObject, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  
  RebuildShard(argument: _azimuth_storage_v1_RebuildShardRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_RebuildShardResponse__Output>): grpc.ClientUnaryCall;
  RebuildShard(argument: _azimuth_storage_v1_RebuildShardRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_RebuildShardResponse__Output>): grpc.ClientUnaryCall;
  RebuildShard(argument: _azimuth_storage_v1_RebuildShardRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_RebuildShardResponse__Output>): grpc.ClientUnaryCall;
  RebuildShard(argument: _azimuth_storage_v1_RebuildShardRequest, callback: grpc.requestCallback<_azimuth_storage_v1_RebuildShardResponse__Output>): grpc.ClientUnaryCall;
  rebuildShard(argument: _azimuth_storage_v1_RebuildShardRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_RebuildShardResponse__Output>): grpc.ClientUnaryCall;
  rebuildShard(argument: _azimuth_storage_v1_RebuildShardRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_RebuildShardResponse__Output>): grpc.ClientUnaryCall;
  rebuildShard(argument: _azimuth_storage_v1_RebuildShardRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_RebuildShardResponse__Output>): grpc.ClientUnaryCall;
  rebuildShard(argument: _azimuth_storage_v1_RebuildShardRequest, callback: grpc.requestCallback<_azimuth_storage_v1_RebuildShardResponse__Output>): grpc.ClientUnaryCall;
  
  RemoveBackupObject(argument: _azimuth_storage_v1_BackupObject, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  RemoveBackupObject(argument: _azimuth_storage_v1_BackupObject, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  RemoveBackupObject(argument: _azimuth_storage_v1_BackupObject, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  RemoveBackupObject(argument: _azimuth_storage_v1_BackupObject, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  removeBackupObject(argument: _azimuth_storage_v1_BackupObject, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  removeBackupObject(argument: _azimuth_storage_v1_BackupObject, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  removeBackupObject(argument: _azimuth_storage_v1_BackupObject, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  removeBackupObject(argument: _azimuth_storage_v1_BackupObject, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  
  VerifyShards(argument: _azimuth_storage_v1_VerifyShardsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_VerifyShardsResponse__Output>): grpc.ClientUnaryCall;
  VerifyShards(argument: _azimuth_storage_v1_VerifyShardsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_VerifyShardsResponse__Output>): grpc.ClientUnaryCall;
  VerifyShards(argument: _azimuth_storage_v1_VerifyShardsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_VerifyShardsResponse__Output>): grpc.ClientUnaryCall;
  VerifyShards(argument: _azimuth_storage_v1_VerifyShardsRequest, callback: grpc.requestCallback<_azimuth_storage_v1_VerifyShardsResponse__Output>): grpc.ClientUnaryCall;
  verifyShards(argument: _azimuth_storage_v1_VerifyShardsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_VerifyShardsResponse__Output>): grpc.ClientUnaryCall;
  verifyShards(argument: _azimuth_storage_v1_VerifyShardsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_VerifyShardsResponse__Output>): grpc.ClientUnaryCall;
  verifyShards(argument: _azimuth_storage_v1_VerifyShardsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_VerifyShardsResponse__Output>): grpc.ClientUnaryCall;
  verifyShards(argument: _azimuth_storage_v1_VerifyShardsRequest, callback: grpc.requestCallback<_azimuth_storage_v1_VerifyShardsResponse__Output>): grpc.ClientUnaryCall;
  
  WriteBackupObject(argument: _azimuth_storage_v1_BackupObject, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  WriteBackupObject(argument: _azimuth_storage_v1_BackupObject, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  WriteBackupObject(argument: _azimuth_storage_v1_BackupObject, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  WriteBackupObject(argument: _azimuth_storage_v1_BackupObject, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  writeBackupObject(argument: _azimuth_storage_v1_BackupObject, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  writeBackupObject(argument: _azimuth_storage_v1_BackupObject, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  writeBackupObject(argument: _azimuth_storage_v1_BackupObject, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  writeBackupObject(argument: _azimuth_storage_v1_BackupObject, callback: grpc.requestCallback<_azimuth_storage_v1_BackupObject__Output>): grpc.ClientUnaryCall;
  
}

export interface StorageHandlers extends grpc.UntypedServiceImplementation {
  DigestShards: grpc.handleUnaryCall<_azimuth_storage_v1_DigestShardsRequest__Output, _azimuth_storage_v1_ShardDigest>;
  
  GetBackupSpace: grpc.handleUnaryCall<_azimuth_storage_v1_GetBackupSpaceRequest__Output, _azimuth_storage_v1_BackupSpaces>;
  
  GetHealth: grpc.handleUnaryCall<_azimuth_storage_v1_GetHealthRequest__Output, _azimuth_storage_v1_Health>;
  
  GetStatistics: grpc.handleUnaryCall<_azimuth_storage_v1_GetStatisticsRequest__Output, _azimuth_storage_v1_Statistics>;
  
  IssueSession: grpc.handleUnaryCall<_azimuth_storage_v1_IssueSessionRequest__Output, _azimuth_storage_v1_BulkSession>;
  
  ListBackupObjects: grpc.handleUnaryCall<_azimuth_storage_v1_BackupObject__Output, _azimuth_storage_v1_BackupObjectNames>;
  
  ListFindings: grpc.handleUnaryCall<_azimuth_storage_v1_ListFindingsRequest__Output, _azimuth_storage_v1_ListFindingsResponse>;
  
  ListGroups: grpc.handleUnaryCall<_azimuth_storage_v1_ListGroupsRequest__Output, _azimuth_storage_v1_ListGroupsResponse>;
  
  ListShards: grpc.handleUnaryCall<_azimuth_storage_v1_ListShardsRequest__Output, _azimuth_storage_v1_ListShardsResponse>;
  
  ReadBackupObject: grpc.handleUnaryCall<_azimuth_storage_v1_BackupObject__Output, _azimuth_storage_v1_BackupObject>;
  
  RebuildShard: grpc.handleUnaryCall<_azimuth_storage_v1_RebuildShardRequest__Output, _azimuth_storage_v1_RebuildShardResponse>;
  
  RemoveBackupObject: grpc.handleUnaryCall<_azimuth_storage_v1_BackupObject__Output, _azimuth_storage_v1_BackupObject>;
  
  VerifyShards: grpc.handleUnaryCall<_azimuth_storage_v1_VerifyShardsRequest__Output, _azimuth_storage_v1_VerifyShardsResponse>;
  
  WriteBackupObject: grpc.handleUnaryCall<_azimuth_storage_v1_BackupObject__Output, _azimuth_storage_v1_BackupObject>;
  
}

export interface StorageDefinition extends grpc.ServiceDefinition {
  DigestShards: MethodDefinition<_azimuth_storage_v1_DigestShardsRequest, _azimuth_storage_v1_ShardDigest, _azimuth_storage_v1_DigestShardsRequest__Output, _azimuth_storage_v1_ShardDigest__Output>
  GetBackupSpace: MethodDefinition<_azimuth_storage_v1_GetBackupSpaceRequest, _azimuth_storage_v1_BackupSpaces, _azimuth_storage_v1_GetBackupSpaceRequest__Output, _azimuth_storage_v1_BackupSpaces__Output>
  GetHealth: MethodDefinition<_azimuth_storage_v1_GetHealthRequest, _azimuth_storage_v1_Health, _azimuth_storage_v1_GetHealthRequest__Output, _azimuth_storage_v1_Health__Output>
  GetStatistics: MethodDefinition<_azimuth_storage_v1_GetStatisticsRequest, _azimuth_storage_v1_Statistics, _azimuth_storage_v1_GetStatisticsRequest__Output, _azimuth_storage_v1_Statistics__Output>
  IssueSession: MethodDefinition<_azimuth_storage_v1_IssueSessionRequest, _azimuth_storage_v1_BulkSession, _azimuth_storage_v1_IssueSessionRequest__Output, _azimuth_storage_v1_BulkSession__Output>
  ListBackupObjects: MethodDefinition<_azimuth_storage_v1_BackupObject, _azimuth_storage_v1_BackupObjectNames, _azimuth_storage_v1_BackupObject__Output, _azimuth_storage_v1_BackupObjectNames__Output>
  ListFindings: MethodDefinition<_azimuth_storage_v1_ListFindingsRequest, _azimuth_storage_v1_ListFindingsResponse, _azimuth_storage_v1_ListFindingsRequest__Output, _azimuth_storage_v1_ListFindingsResponse__Output>
  ListGroups: MethodDefinition<_azimuth_storage_v1_ListGroupsRequest, _azimuth_storage_v1_ListGroupsResponse, _azimuth_storage_v1_ListGroupsRequest__Output, _azimuth_storage_v1_ListGroupsResponse__Output>
  ListShards: MethodDefinition<_azimuth_storage_v1_ListShardsRequest, _azimuth_storage_v1_ListShardsResponse, _azimuth_storage_v1_ListShardsRequest__Output, _azimuth_storage_v1_ListShardsResponse__Output>
  ReadBackupObject: MethodDefinition<_azimuth_storage_v1_BackupObject, _azimuth_storage_v1_BackupObject, _azimuth_storage_v1_BackupObject__Output, _azimuth_storage_v1_BackupObject__Output>
  RebuildShard: MethodDefinition<_azimuth_storage_v1_RebuildShardRequest, _azimuth_storage_v1_RebuildShardResponse, _azimuth_storage_v1_RebuildShardRequest__Output, _azimuth_storage_v1_RebuildShardResponse__Output>
  RemoveBackupObject: MethodDefinition<_azimuth_storage_v1_BackupObject, _azimuth_storage_v1_BackupObject, _azimuth_storage_v1_BackupObject__Output, _azimuth_storage_v1_BackupObject__Output>
  VerifyShards: MethodDefinition<_azimuth_storage_v1_VerifyShardsRequest, _azimuth_storage_v1_VerifyShardsResponse, _azimuth_storage_v1_VerifyShardsRequest__Output, _azimuth_storage_v1_VerifyShardsResponse__Output>
  WriteBackupObject: MethodDefinition<_azimuth_storage_v1_BackupObject, _azimuth_storage_v1_BackupObject, _azimuth_storage_v1_BackupObject__Output, _azimuth_storage_v1_BackupObject__Output>
}
