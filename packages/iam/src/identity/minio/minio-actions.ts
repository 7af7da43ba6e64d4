/**
 * Maps each Azimuth S3 action to the MinIO actions that control it, to import MinIO policies. An
 * imported policy never allows an action that is not listed here.
 */

/** What an action applies to. `contents`: objects, though MinIO checks it on the bucket's ARN. */
export type Scope = 'service' | 'bucket' | 'object' | 'contents';

/** An Azimuth action and the MinIO actions that control it, all without the `s3:` prefix. */
export interface Counterpart {
  readonly action: string;
  readonly scope: Scope;
  /** MinIO actions whose Allow grants `action`. */
  readonly allowedBy: readonly string[];
  /** MinIO actions whose Deny blocks `action`. */
  readonly deniedBy: readonly string[];
}

function same(scope: Scope, ...actions: readonly string[]): Counterpart[] {
  return actions.flatMap((action) => decidedBy(action, scope, action));
}

function decidedBy(minio: string, scope: Scope, ...actions: readonly string[]): Counterpart[] {
  return actions.map((action) => ({ action, scope, allowedBy: [minio], deniedBy: [minio] }));
}

const getAndPut = (name: string): string[] => [`Get${name}`, `Put${name}`];
const LISTINGS = ['ListBucket', 'ListBucketVersions'];

export const COUNTERPARTS: readonly Counterpart[] = [
  ...same('service', 'ListAllMyBuckets', 'ListenNotification'),

  ...same('bucket', 'CreateBucket', 'DeleteBucket', 'DeleteBucketPolicy', 'GetBucketLocation'),
  ...same('bucket', 'GetBucketPolicyStatus', 'ListBucket', 'ListBucketMultipartUploads'),
  ...same('bucket', 'ListenBucketNotification'),
  ...['Notification', 'ObjectLockConfiguration', 'Policy', 'Tagging', 'Versioning'].flatMap(
    (name) => same('bucket', ...getAndPut(`Bucket${name}`)),
  ),
  ...['Encryption', 'Lifecycle', 'Replication'].flatMap((name) =>
    same('bucket', ...getAndPut(`${name}Configuration`)),
  ),
  { action: 'ListBucketVersions', scope: 'bucket', allowedBy: LISTINGS, deniedBy: LISTINGS },
  ...decidedBy('GetBucketCors', 'bucket', 'GetBucketCORS'),
  ...decidedBy('PutBucketCors', 'bucket', 'PutBucketCORS'),
  ...decidedBy('GetBucketPolicy', 'bucket', 'GetBucketAcl', 'GetBucketLogging', 'GetBucketWebsite'),
  ...decidedBy(
    'GetBucketPolicy',
    'bucket',
    'GetAccelerateConfiguration',
    'GetBucketRequestPayment',
  ),
  ...decidedBy('PutBucketPolicy', 'bucket', 'PutBucketAcl'),
  // MinIO's PutBucketPolicy suffices to make a bucket public, so it covers Block Public Access too.
  ...decidedBy('PutBucketPolicy', 'bucket', ...getAndPut('BucketPublicAccessBlock')),

  ...decidedBy('GetBucketPolicy', 'contents', 'GetObjectAcl', 'GetObjectVersionAcl'),
  ...decidedBy('PutBucketPolicy', 'contents', 'PutObjectAcl', 'PutObjectVersionAcl'),

  ...same('object', 'PutObject', 'DeleteObject', 'RestoreObject', 'BypassGovernanceRetention'),
  ...same('object', 'AbortMultipartUpload', 'ListMultipartUploadParts'),
  ...same('object', 'GetObjectAttributes', 'GetObjectVersionAttributes'),
  ...same('object', ...getAndPut('ObjectRetention'), ...getAndPut('ObjectLegalHold')),
  ...decidedBy('GetObject', 'object', 'GetObject', 'GetObjectVersion'),
  ...['Get', 'Put', 'Delete'].flatMap((verb) =>
    decidedBy(
      `${verb}ObjectTagging`,
      'object',
      `${verb}ObjectTagging`,
      `${verb}ObjectVersionTagging`,
    ),
  ),
  {
    action: 'DeleteObjectVersion',
    scope: 'object',
    allowedBy: ['DeleteObject'],
    deniedBy: ['DeleteObject', 'DeleteObjectVersion'],
  },
];

/** MinIO actions whose Allow adds nothing to the same action without `Version`. */
export const IDLE_ACTIONS: readonly string[] = [
  'GetObjectVersion',
  'DeleteObjectVersion',
  ...['Get', 'Put', 'Delete'].map((verb) => `${verb}ObjectVersionTagging`),
];

/**
 * Extra permissions that Azimuth requires, unlike MinIO, to upload with tags, to copy a tagged
 * object, and to list one's buckets.
 */
export const IMPLIED_ACTIONS: readonly string[] = [
  'GetObjectTagging',
  'GetObjectVersionTagging',
  'ListAllMyBuckets',
  'PutObjectTagging',
];
/** Permissions for the ACL headers of a new bucket or object. MinIO ignores such headers. */
export const IMPLIED_ACL_ACTIONS: readonly string[] = ['PutBucketAcl', 'PutObjectAcl'];
