// Original file: proto/azimuth/raft/v1/raft.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { MessageBatch as _azimuth_raft_v1_MessageBatch, MessageBatch__Output as _azimuth_raft_v1_MessageBatch__Output } from '../../../azimuth/raft/v1/MessageBatch';
import type { SnapshotResult as _azimuth_raft_v1_SnapshotResult, SnapshotResult__Output as _azimuth_raft_v1_SnapshotResult__Output } from '../../../azimuth/raft/v1/SnapshotResult';
import type { SnapshotStep as _azimuth_raft_v1_SnapshotStep, SnapshotStep__Output as _azimuth_raft_v1_SnapshotStep__Output } from '../../../azimuth/raft/v1/SnapshotStep';
import type { StreamEnd as _azimuth_raft_v1_StreamEnd, StreamEnd__Output as _azimuth_raft_v1_StreamEnd__Output } from '../../../azimuth/raft/v1/StreamEnd';

export interface RaftClient extends grpc.Client {
  InstallSnapshot(argument: _azimuth_raft_v1_SnapshotStep, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_raft_v1_SnapshotResult__Output>): grpc.ClientUnaryCall;
  InstallSnapshot(argument: _azimuth_raft_v1_SnapshotStep, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_raft_v1_SnapshotResult__Output>): grpc.ClientUnaryCall;
  InstallSnapshot(argument: _azimuth_raft_v1_SnapshotStep, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_raft_v1_SnapshotResult__Output>): grpc.ClientUnaryCall;
  InstallSnapshot(argument: _azimuth_raft_v1_SnapshotStep, callback: grpc.requestCallback<_azimuth_raft_v1_SnapshotResult__Output>): grpc.ClientUnaryCall;
  installSnapshot(argument: _azimuth_raft_v1_SnapshotStep, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_raft_v1_SnapshotResult__Output>): grpc.ClientUnaryCall;
  installSnapshot(argument: _azimuth_raft_v1_SnapshotStep, metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_raft_v1_SnapshotResult__Output>): grpc.ClientUnaryCall;
  installSnapshot(argument: _azimuth_raft_v1_SnapshotStep, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_raft_v1_SnapshotResult__Output>): grpc.ClientUnaryCall;
  installSnapshot(argument: _azimuth_raft_v1_SnapshotStep, callback: grpc.requestCallback<_azimuth_raft_v1_SnapshotResult__Output>): grpc.ClientUnaryCall;
  
  Messages(metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_raft_v1_StreamEnd__Output>): grpc.ClientWritableStream<_azimuth_raft_v1_MessageBatch>;
  Messages(metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_raft_v1_StreamEnd__Output>): grpc.ClientWritableStream<_azimuth_raft_v1_MessageBatch>;
  Messages(options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_raft_v1_StreamEnd__Output>): grpc.ClientWritableStream<_azimuth_raft_v1_MessageBatch>;
  Messages(callback: grpc.requestCallback<_azimuth_raft_v1_StreamEnd__Output>): grpc.ClientWritableStream<_azimuth_raft_v1_MessageBatch>;
  messages(metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_raft_v1_StreamEnd__Output>): grpc.ClientWritableStream<_azimuth_raft_v1_MessageBatch>;
  messages(metadata: grpc.Metadata, callback: grpc.requestCallback<_azimuth_raft_v1_StreamEnd__Output>): grpc.ClientWritableStream<_azimuth_raft_v1_MessageBatch>;
  messages(options: grpc.CallOptions, callback: grpc.requestCallback<_azimuth_raft_v1_StreamEnd__Output>): grpc.ClientWritableStream<_azimuth_raft_v1_MessageBatch>;
  messages(callback: grpc.requestCallback<_azimuth_raft_v1_StreamEnd__Output>): grpc.ClientWritableStream<_azimuth_raft_v1_MessageBatch>;
  
}

export interface RaftHandlers extends grpc.UntypedServiceImplementation {
  InstallSnapshot: grpc.handleUnaryCall<_azimuth_raft_v1_SnapshotStep__Output, _azimuth_raft_v1_SnapshotResult>;
  
  Messages: grpc.handleClientStreamingCall<_azimuth_raft_v1_MessageBatch__Output, _azimuth_raft_v1_StreamEnd>;
  
}

export interface RaftDefinition extends grpc.ServiceDefinition {
  InstallSnapshot: MethodDefinition<_azimuth_raft_v1_SnapshotStep, _azimuth_raft_v1_SnapshotResult, _azimuth_raft_v1_SnapshotStep__Output, _azimuth_raft_v1_SnapshotResult__Output>
  Messages: MethodDefinition<_azimuth_raft_v1_MessageBatch, _azimuth_raft_v1_StreamEnd, _azimuth_raft_v1_MessageBatch__Output, _azimuth_raft_v1_StreamEnd__Output>
}
