// Original file: proto/azimuth/raft/v1/raft.proto

import type { Long } from '@grpc/proto-loader';

export interface SnapshotResult {
  'state'?: (string);
  'fileId'?: (string);
  'offset'?: (number | string | Long);
}

export interface SnapshotResult__Output {
  'state': (string);
  'fileId': (string);
  'offset': (number);
}
