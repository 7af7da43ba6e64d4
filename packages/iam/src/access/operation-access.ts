import {
  requestsBucketLock,
  requestsBypass,
  AT_HEADER,
  LEGAL_HOLD,
  parseTaggingHeader,
  RETENTION_HEADERS,
} from '@azimuth/s3-protocol';
import type { RequestHead } from '@azimuth/s3-protocol';

import { IMPLIED } from './authorize';
import type { Conditions } from './authorize';
import { requestTagConditions } from './request-tags';

export interface RequiredAccess {
  /** The IAM action, such as `s3:GetObject`. */
  readonly action: string;
  readonly on: 'service' | 'bucket' | 'object';
  /** This request writes the object, so the caller will own it. */
  readonly isNew?: boolean;
  readonly conditions?: Conditions;
}

type RequestDetail = Pick<RequestHead, 'headers' | 'query'>;

interface OperationAccess {
  /** Permissions checked up front. Empty if the operation checks them through `request.access`. */
  readonly required: readonly RequiredAccess[];
  /** Replaces `required` when the request names a version (V-13). */
  readonly requiredForVersion?: readonly RequiredAccess[];
  /** The permissions needed for a point-in-time read. Default: `requiredForVersion`. */
  readonly requiredAtTime?: readonly RequiredAccess[];
  /** Additional permissions that the headers make necessary. */
  readonly extra?: ((request: RequestDetail) => readonly RequiredAccess[]) | undefined;
  /** IAM actions that the handler must authorize itself, once it has read the body. */
  readonly actionsOfBody?: readonly string[];
  /** True if policy conditions can test the object tags in the request's headers. */
  readonly isTagged?: boolean;
}

type Entries = readonly (readonly [operation: string, access: OperationAccess])[];

function onService(action: string): OperationAccess {
  return { required: [{ action: `s3:${action}`, on: 'service' }] };
}

function onBucket(action: string): OperationAccess {
  return { required: [{ action: `s3:${action}`, on: 'bucket' }] };
}

function onObject(action: string, extra?: OperationAccess['extra']): OperationAccess {
  return { required: [objectAccess(action)], extra };
}

/** Requires one IAM action of each pair: `[without a version id, with a version id]`. */
function onVersion(...pairs: readonly (readonly [string, string])[]): OperationAccess {
  return {
    required: pairs.map(([action]) => objectAccess(action)),
    requiredForVersion: pairs.map(([, action]) => objectAccess(action)),
  };
}

function objectAccess(action: string): RequiredAccess {
  return { action: `s3:${action}`, on: 'object' };
}

/** Declares IAM actions that the handler authorizes itself, as they depend on the request body. */
function checkedByOperation(...actionsOfBody: readonly string[]): OperationAccess {
  return { required: [], actionsOfBody: actionsOfBody.map((action) => `s3:${action}`) };
}

const GRANT_PREFIX = 'x-amz-grant-';

function hasAclHeader({ headers }: RequestDetail): boolean {
  if (headers.has('x-amz-acl')) return true;
  for (const name of headers.keys()) if (name.startsWith(GRANT_PREFIX)) return true;
  return false;
}

const TAGGING = 'x-amz-tagging';
const OWNERSHIP = 'x-amz-object-ownership';

/** The further permissions that a write needs if its headers also set tags, an ACL or a lock. */
function extraOfNewObject(request: RequestDetail): readonly RequiredAccess[] {
  const { headers } = request;
  const extra: RequiredAccess[] = [];
  if (hasAclHeader(request)) extra.push(objectAccess('PutObjectAcl'));
  if (headers.has(TAGGING)) {
    const conditions = requestTagConditions(parseTaggingHeader(headers));
    extra.push({ ...objectAccess('PutObjectTagging'), conditions });
  }
  if (RETENTION_HEADERS.some((name) => headers.has(name)))
    extra.push(objectAccess('PutObjectRetention'));
  if (headers.has(LEGAL_HOLD)) extra.push(objectAccess('PutObjectLegalHold'));
  return extra.map((each) => ({ ...each, isNew: true }));
}

function extraOfBypass({ headers }: RequestDetail): readonly RequiredAccess[] {
  return requestsBypass(headers) ? [objectAccess('BypassGovernanceRetention')] : [];
}

function extraOfNewBucket(request: RequestDetail): readonly RequiredAccess[] {
  const { headers } = request;
  const actions: string[] = [];
  if (hasAclHeader(request)) actions.push('PutBucketAcl');
  if (requestsBucketLock(headers)) {
    actions.push('PutBucketObjectLockConfiguration', 'PutBucketVersioning');
  }
  if (headers.has(OWNERSHIP)) actions.push('PutBucketOwnershipControls');
  return actions.map((action) => ({ action: `s3:${action}`, on: 'bucket', conditions: IMPLIED }));
}

const PREPARES_OBJECT: OperationAccess = {
  required: [
    { ...objectAccess('PutObject'), conditions: { 's3:ObjectCreationOperation': ['false'] } },
  ],
};

const GET_OBJECT = ['GetObject', 'GetObjectVersion'] as const;

/** Permissions to get, put and delete a bucket configuration. Delete defaults to Put's action. */
function configuration(operation: string, action: string, deleteAction = `Put${action}`): Entries {
  return [
    [`Get${operation}`, onBucket(`Get${action}`)],
    [`Put${operation}`, onBucket(`Put${action}`)],
    [`Delete${operation}`, onBucket(deleteAction)],
  ];
}

/** Permissions to get, put, delete and list bucket configurations that are addressed by id. */
function identified(name: string): Entries {
  const action = `${name}Configuration`;
  return [
    ...configuration(`Bucket${name}Configuration`, action),
    [`ListBucket${name}Configurations`, onBucket(`Get${action}`)],
  ];
}

const LISTING: OperationAccess = {
  ...onBucket('ListBucket'),
  requiredAtTime: onBucket('ListBucketVersions').required,
};

const BUCKETS: Entries = [
  ['ListBuckets', checkedByOperation('ListAllMyBuckets')],
  ['ListDirectoryBuckets', onService('ListAllMyDirectoryBuckets')],
  ['GetAccountPublicAccessBlock', onService('GetAccountPublicAccessBlock')],
  ['PutAccountPublicAccessBlock', onService('PutAccountPublicAccessBlock')],
  ['DeleteAccountPublicAccessBlock', onService('PutAccountPublicAccessBlock')],
  ['ListTagsForResource', onBucket('ListTagsForResource')],
  ['TagResource', checkedByOperation('TagResource')],
  ['UntagResource', checkedByOperation('UntagResource')],
  ['CreateBucket', { ...checkedByOperation('CreateBucket'), extra: extraOfNewBucket }],
  ['DeleteBucket', onBucket('DeleteBucket')],
  ['HeadBucket', onBucket('ListBucket')],
  ['GetBucketLocation', onBucket('GetBucketLocation')],
  ['ListObjects', LISTING],
  ['ListObjectsV2', LISTING],
  ['ListObjectVersions', onBucket('ListBucketVersions')],
  ['ListMultipartUploads', onBucket('ListBucketMultipartUploads')],
  ['ListenBucketNotification', onBucket('ListenBucketNotification')],
  ['ListenNotification', onService('ListenNotification')],
  ['CreateSession', onBucket('CreateSession')],
  ['GetBucketPolicyStatus', onBucket('GetBucketPolicyStatus')],
  ['DeleteBucketLifecycle', onBucket('PutLifecycleConfiguration')],
  ['GetObjectLockConfiguration', onBucket('GetBucketObjectLockConfiguration')],
  ['PutObjectLockConfiguration', onBucket('PutBucketObjectLockConfiguration')],
  ...configuration('BucketAbac', 'BucketAbac'),
  ...configuration('BucketAccelerateConfiguration', 'AccelerateConfiguration'),
  ...configuration('BucketAcl', 'BucketAcl'),
  ...configuration('BucketCors', 'BucketCORS'),
  ...configuration('BucketDefaultStorageClass', 'BucketDefaultStorageClass'),
  ...configuration('BucketEncryption', 'EncryptionConfiguration'),
  ...configuration('BucketLifecycleConfiguration', 'LifecycleConfiguration'),
  ...configuration('BucketLogging', 'BucketLogging'),
  ...configuration('BucketNotificationConfiguration', 'BucketNotification'),
  ...configuration('BucketOwnershipControls', 'BucketOwnershipControls'),
  ...configuration('BucketPolicy', 'BucketPolicy', 'DeleteBucketPolicy'),
  ...configuration('PublicAccessBlock', 'BucketPublicAccessBlock'),
  ...configuration('BucketReplication', 'ReplicationConfiguration'),
  ...configuration('BucketRequestPayment', 'BucketRequestPayment'),
  ...configuration('BucketTagging', 'BucketTagging'),
  ['PutBucketTagging', checkedByOperation('PutBucketTagging')],
  ...configuration('BucketVersioning', 'BucketVersioning'),
  ...configuration('BucketWebsite', 'BucketWebsite', 'DeleteBucketWebsite'),
  ...['Analytics', 'IntelligentTiering', 'Inventory', 'Metrics'].flatMap(identified),
  ...['BucketMetadataConfiguration', 'BucketMetadataTableConfiguration'].flatMap((name) =>
    ['Create', 'Get', 'Delete'].map(
      (verb) => [`${verb}${name}`, onBucket(`${verb}BucketMetadataTableConfiguration`)] as const,
    ),
  ),
  ...['Annotation', 'Inventory', 'Journal'].map((name) => {
    const operation = `UpdateBucketMetadata${name}TableConfiguration`;
    return [operation, onBucket(operation)] as const;
  }),
];

const OBJECTS: Entries = [
  ['GetObject', onVersion(GET_OBJECT)],
  ['HeadObject', onVersion(GET_OBJECT)],
  [
    'GetObjectAttributes',
    onVersion(GET_OBJECT, ['GetObjectAttributes', 'GetObjectVersionAttributes']),
  ],
  ['SelectObjectContent', onObject('GetObject')],
  ['GetPart', checkedByOperation('GetObject', 'GetObjectVersion')],
  ['GetObjectTorrent', onVersion(['GetObjectTorrent', 'GetObjectVersionTorrent'])],
  ['PutObject', { ...onObject('PutObject', extraOfNewObject), isTagged: true }],
  ['CopyObject', onObject('PutObject', extraOfNewObject)],
  ['RenameObject', onObject('PutObject')],
  ['PostObject', checkedByOperation()],
  ['DeleteObject', { ...onVersion(['DeleteObject', 'DeleteObjectVersion']), extra: extraOfBypass }],
  ['DeleteObjects', checkedByOperation('DeleteObject', 'DeleteObjectVersion')],
  ['CreateMultipartUpload', { ...PREPARES_OBJECT, extra: extraOfNewObject, isTagged: true }],
  ['UploadPart', PREPARES_OBJECT],
  ['UploadPartCopy', PREPARES_OBJECT],
  ['CompleteMultipartUpload', onObject('PutObject')],
  ['AbortMultipartUpload', onObject('AbortMultipartUpload')],
  ['ListParts', onObject('ListMultipartUploadParts')],
  ['GetObjectAcl', onVersion(['GetObjectAcl', 'GetObjectVersionAcl'])],
  ['PutObjectAcl', onVersion(['PutObjectAcl', 'PutObjectVersionAcl'])],
  ['GetObjectTagging', onVersion(['GetObjectTagging', 'GetObjectVersionTagging'])],
  ['PutObjectTagging', checkedByOperation('PutObjectTagging', 'PutObjectVersionTagging')],
  ['DeleteObjectTagging', onVersion(['DeleteObjectTagging', 'DeleteObjectVersionTagging'])],
  ['GetObjectRetention', onObject('GetObjectRetention')],
  ['PutObjectRetention', checkedByOperation('PutObjectRetention')],
  ['GetObjectLegalHold', onObject('GetObjectLegalHold')],
  ['PutObjectLegalHold', checkedByOperation('PutObjectLegalHold')],
  ['RestoreObject', onObject('RestoreObject')],
  ['UpdateObjectEncryption', onObject('UpdateObjectEncryption')],
  ['GetObjectAnnotation', onObject('GetObjectAnnotation')],
  ['PutObjectAnnotation', onObject('PutObjectAnnotation')],
  ['DeleteObjectAnnotation', onObject('DeleteObjectAnnotation')],
  ['ListObjectAnnotations', onObject('ListObjectAnnotations')],
  [
    'WriteGetObjectResponse',
    { required: [{ action: 's3-object-lambda:WriteGetObjectResponse', on: 'service' }] },
  ],
];

/** Operation → the permissions that it needs. Only this table has IAM names of S3 operations. */
export const OPERATION_ACCESS: ReadonlyMap<string, OperationAccess> = new Map([
  ...BUCKETS,
  ...OBJECTS,
]);

/**
 * Returns all permissions that a request of this operation needs. Query parameters other than
 * `versionId` are ignored, so that a caller cannot add one to get a weaker permission check.
 *
 * @throws S3Error for an `x-amz-tagging` header that cannot be read.
 */
export function requiredAccess(
  operation: string,
  request: RequestDetail,
): readonly RequiredAccess[] {
  const access = OPERATION_ACCESS.get(operation);
  // For an unlisted operation, require an action of the same name, which `s3:*` would grant.
  if (access === undefined) return [{ action: `s3:${operation}`, on: 'bucket' }];
  const { requiredForVersion, requiredAtTime = requiredForVersion, isTagged = false } = access;
  const required =
    (request.headers.has(AT_HEADER) ? requiredAtTime : undefined) ??
    (request.query.has('versionId') ? requiredForVersion : undefined) ??
    access.required;
  const extra = access.extra?.(request) ?? [];
  if (extra.length === 0) return required;
  if (!isTagged || !request.headers.has(TAGGING)) return [...required, ...extra];
  const conditions = requestTagConditions(parseTaggingHeader(request.headers));
  return [
    ...required.map((each) => ({ ...each, conditions: { ...each.conditions, ...conditions } })),
    ...extra,
  ];
}
