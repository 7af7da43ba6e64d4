// Original file: proto/azimuth/raft/v1/raft.proto

import type { Long } from '@grpc/proto-loader';

export interface SnapshotStep {
  'group'?: (string);
  'term'?: (number | string | Long);
  'index'?: (number | string | Long);
  'manifest'?: (Buffer | Uint8Array | string);
  'fileId'?: (string);
  'offset'?: (number | string | Long);
  'data'?: (Buffer | Uint8Array | string);
}

export interface SnapshotStep__Output {
  'group': (string);
  'term': (number);
  'index': (number);
  'manifest': (Buffer);
  'fileId': (string);
  'offset': (number);
  'data': (Buffer);
}
