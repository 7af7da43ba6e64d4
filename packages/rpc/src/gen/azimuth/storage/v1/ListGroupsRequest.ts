// Original file: proto/azimuth/storage/v1/storage.proto


export interface ListGroupsRequest {
  'diskId'?: (string);
}

export interface ListGroupsRequest__Output {
  'diskId': (string);
}
