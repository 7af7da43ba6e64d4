// Original file: proto/azimuth/storage/v1/storage.proto

import type { Long } from '@grpc/proto-loader';

export interface BackupSpace {
  'diskId'?: (string);
  'usedBytes'?: (number | string | Long);
  'roomBytes'?: (number | string | Long);
  'isNearlyFull'?: (boolean);
}

export interface BackupSpace__Output {
  'diskId': (string);
  'usedBytes': (number);
  'roomBytes': (number);
  'isNearlyFull': (boolean);
}
