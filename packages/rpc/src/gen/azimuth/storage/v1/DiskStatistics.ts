// Original file: proto/azimuth/storage/v1/storage.proto

import type { Long } from '@grpc/proto-loader';

export interface DiskStatistics {
  'diskId'?: (string);
  'state'?: (string);
  'capacityBytes'?: (number | string | Long);
  'usedBytes'?: (number | string | Long);
  'shardCount'?: (number | string | Long);
  'corruptShards'?: (number | string | Long);
  'scrubbedBytes'?: (number | string | Long);
  'scrubStartedMs'?: (number | string | Long);
  'scrubTotalBytes'?: (number | string | Long);
  'scrubShare'?: (number | string);
  'scrubExpectedEndMs'?: (number | string | Long);
  'scrubLastCompleteMs'?: (number | string | Long);
  'isScrubLate'?: (boolean);
}

export interface DiskStatistics__Output {
  'diskId': (string);
  'state': (string);
  'capacityBytes': (number);
  'usedBytes': (number);
  'shardCount': (number);
  'corruptShards': (number);
  'scrubbedBytes': (number);
  'scrubStartedMs': (number);
  'scrubTotalBytes': (number);
  'scrubShare': (number);
  'scrubExpectedEndMs': (number);
  'scrubLastCompleteMs': (number);
  'isScrubLate': (boolean);
}
