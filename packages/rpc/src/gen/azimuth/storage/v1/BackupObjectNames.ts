// Original file: proto/azimuth/storage/v1/storage.proto


export interface BackupObjectNames {
  'names'?: (string)[];
}

export interface BackupObjectNames__Output {
  'names': (string)[];
}
