export { S3RequestSigner } from './s3-request-signer';
export type { S3Credentials } from './s3-request-signer';
export { encodeKey, encodeValue, S3Session } from './s3-session';
export type { S3Answer, S3Call, S3Endpoint } from './s3-session';
export { withTrailingChecksum } from './trailing-checksum';
export { textOf, unquoted } from './element-text';
export { Provisioner } from './provisioning';
export { parseVersionPage, versionsQuery } from './version-list';
export type { ListedVersion, VersionPage } from './version-list';
