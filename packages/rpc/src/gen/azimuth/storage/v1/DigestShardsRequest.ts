// Original file: proto/azimuth/storage/v1/storage.proto

import type { Long } from '@grpc/proto-loader';

export interface DigestShardsRequest {
  'diskId'?: (string);
  'pgId'?: (number | string | Long);
  'shardIndex'?: (number);
  'fromMs'?: (number | string | Long);
  'untilMs'?: (number | string | Long);
  'limit'?: (number);
}

export interface DigestShardsRequest__Output {
  'diskId': (string);
  'pgId': (number);
  'shardIndex': (number);
  'fromMs': (number);
  'untilMs': (number);
  'limit': (number);
}
