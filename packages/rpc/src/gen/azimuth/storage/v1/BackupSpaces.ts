// Original file: proto/azimuth/storage/v1/storage.proto

import type { BackupSpace as _azimuth_storage_v1_BackupSpace, BackupSpace__Output as _azimuth_storage_v1_BackupSpace__Output } from '../../../azimuth/storage/v1/BackupSpace';

export interface BackupSpaces {
  'disks'?: (_azimuth_storage_v1_BackupSpace)[];
}

export interface BackupSpaces__Output {
  'disks': (_azimuth_storage_v1_BackupSpace__Output)[];
}
