// Original file: proto/azimuth/storage/v1/storage.proto

import type { Long } from '@grpc/proto-loader';

export interface ShardDigest {
  'digest'?: (string);
  'untilMs'?: (number | string | Long);
}

export interface ShardDigest__Output {
  'digest': (string);
  'untilMs': (number);
}
