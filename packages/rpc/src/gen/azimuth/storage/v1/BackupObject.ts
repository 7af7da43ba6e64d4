// Original file: proto/azimuth/storage/v1/storage.proto


export interface BackupObject {
  'diskId'?: (string);
  'name'?: (string);
  'data'?: (Buffer | Uint8Array | string);
}

export interface BackupObject__Output {
  'diskId': (string);
  'name': (string);
  'data': (Buffer);
}
