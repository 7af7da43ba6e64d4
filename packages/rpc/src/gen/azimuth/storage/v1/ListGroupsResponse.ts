// Original file: proto/azimuth/storage/v1/storage.proto

import type { Long } from '@grpc/proto-loader';

export interface ListGroupsResponse {
  'pgIds'?: (number | string | Long)[];
  'shardCounts'?: (number | string | Long)[];
  'groupBytes'?: (number | string | Long)[];
  'usedBytes'?: (number | string | Long);
}

export interface ListGroupsResponse__Output {
  'pgIds': (number)[];
  'shardCounts': (number)[];
  'groupBytes': (number)[];
  'usedBytes': (number);
}
