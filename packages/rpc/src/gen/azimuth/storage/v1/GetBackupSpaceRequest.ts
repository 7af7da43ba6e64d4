// Original file: proto/azimuth/storage/v1/storage.proto


export interface GetBackupSpaceRequest {
}

export interface GetBackupSpaceRequest__Output {
}
