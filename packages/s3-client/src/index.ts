export { S3RequestSigner } from './s3-request-signer';
export type { S3Credentials } from './s3-request-signer';
export { S3Session } from './s3-session';
export { encodeKey, encodeQuery, encodeValue } from './url-encoding';
export type { QueryParameters } from './url-encoding';
export type { S3Answer, S3Call, S3Endpoint } from './s3-session';
export { withTrailingChecksum } from './trailing-checksum';
export { elementsOf, textOf, unquoted } from './element-text';
export { Provisioner } from './provisioning';
export {
  listBucket,
  listQuery,
  PAGE_ENTRIES_MAX,
  paginate,
  parseBucketNames,
  parseListPage,
} from './bucket-listing';
export type { ListCursor, ListedVersion, ListPage, ListRequest } from './bucket-listing';
export { parseTagSet } from './tag-set';
