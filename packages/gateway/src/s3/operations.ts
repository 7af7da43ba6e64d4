import { createBucket } from './bucket/create-bucket';
import { deleteBucket } from './bucket/delete-bucket';
import { getBucketLocation } from './bucket/get-bucket-location';
import { headBucket } from './bucket/head-bucket';
import { listBuckets } from './bucket/list-buckets';
import { listenBucketNotification } from './bucket/listen-bucket-notification';
import { CONFIGURATION_OPERATIONS } from './configuration/configurations';
import { abortMultipartUpload } from './multipart/abort-multipart-upload';
import { completeMultipartUpload } from './multipart/complete-multipart-upload';
import { createMultipartUpload } from './multipart/create-multipart-upload';
import { getPart } from './multipart/get-part';
import { listMultipartUploads } from './multipart/list-multipart-uploads';
import { listParts } from './multipart/list-parts';
import { uploadPart } from './multipart/upload-part';
import { uploadPartCopy } from './multipart/upload-part-copy';
import { deleteObjectAnnotation } from './object/attributes/delete-object-annotation';
import { deleteObjectTagging } from './object/attributes/delete-object-tagging';
import { getObjectAcl } from './object/attributes/get-object-acl';
import { getObjectAnnotation } from './object/attributes/get-object-annotation';
import { getObjectTagging } from './object/attributes/get-object-tagging';
import { listObjectAnnotations } from './object/attributes/list-object-annotations';
import { putObjectAcl } from './object/attributes/put-object-acl';
import { putObjectTagging } from './object/attributes/put-object-tagging';
import { updateObjectEncryption } from './object/attributes/update-object-encryption';
import { deleteObject } from './object/delete/delete-object';
import { deleteObjects } from './object/delete/delete-objects';
import { postObject } from './object/form/post-object';
import { listObjectVersions } from './object/list/list-object-versions';
import { listObjects } from './object/list/list-objects';
import { listObjectsV2 } from './object/list/list-objects-v2';
import { getObjectLegalHold } from './object/lock/get-object-legal-hold';
import { getObjectRetention } from './object/lock/get-object-retention';
import { putObjectLegalHold } from './object/lock/put-object-legal-hold';
import { putObjectRetention } from './object/lock/put-object-retention';
import { getObject } from './object/read/get-object';
import { getObjectAttributes } from './object/read/get-object-attributes';
import { headObject } from './object/read/head-object';
import { restoreObject } from './object/read/restore-object';
import { copyObject } from './object/write/copy-object';
import { putObject } from './object/write/put-object';
import type { Operation } from './operation';

/** A known S3 operation that this gateway rejects with 501 NotImplemented. */
export interface RefusedOperation {
  readonly name: string;
  /** Why the operation is unsupported, as a clause for the error message. */
  readonly reason: string;
}

const SUPPORTED: readonly Operation[] = [
  ...CONFIGURATION_OPERATIONS,
  abortMultipartUpload,
  completeMultipartUpload,
  copyObject,
  createBucket,
  createMultipartUpload,
  deleteBucket,
  deleteObject,
  deleteObjectAnnotation,
  deleteObjectTagging,
  deleteObjects,
  getBucketLocation,
  getObject,
  getObjectAcl,
  getObjectAnnotation,
  getObjectAttributes,
  getObjectLegalHold,
  getObjectRetention,
  getObjectTagging,
  getPart,
  headBucket,
  headObject,
  listBuckets,
  listMultipartUploads,
  listObjectAnnotations,
  listObjectVersions,
  listObjects,
  listObjectsV2,
  listParts,
  listenBucketNotification,
  postObject,
  putObject,
  putObjectAcl,
  putObjectLegalHold,
  putObjectRetention,
  putObjectTagging,
  restoreObject,
  updateObjectEncryption,
  uploadPart,
  uploadPartCopy,
];

const DIRECTORY_BUCKETS =
  'it is for directory buckets, and all buckets here are general purpose ones';
const METADATA_TABLES = 'metadata tables belong to S3 Tables';
const ANNOTATIONS = 'annotations belong to the search services of AWS';

/** The reason for each unsupported S3 operation, by name. */
const REFUSED: Readonly<Record<string, string>> = {
  CreateBucketMetadataConfiguration: METADATA_TABLES,
  CreateBucketMetadataTableConfiguration: METADATA_TABLES,
  CreateSession: DIRECTORY_BUCKETS,
  GetObjectTorrent: 'AWS has retired it',
  ListDirectoryBuckets: DIRECTORY_BUCKETS,
  ListenNotification: 'a listener must name one bucket',
  PutObjectAnnotation: ANNOTATIONS,
  RenameObject: DIRECTORY_BUCKETS,
  SelectObjectContent: 'AWS has closed it to new customers',
  UpdateBucketMetadataAnnotationTableConfiguration: METADATA_TABLES,
  UpdateBucketMetadataInventoryTableConfiguration: METADATA_TABLES,
  UpdateBucketMetadataJournalTableConfiguration: METADATA_TABLES,
  WriteGetObjectResponse: 'it belongs to S3 Object Lambda',
};

/** Every operation of the S3 API by its exact name. The router uses only this table. */
export const OPERATIONS: ReadonlyMap<string, Operation | RefusedOperation> = new Map(
  [
    ...SUPPORTED,
    ...Object.entries(REFUSED).map(([name, reason]): RefusedOperation => ({
      name,
      reason,
    })),
  ]
    .map((operation) => [operation.name, operation] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1)),
);

export function isRefused(operation: Operation | RefusedOperation): operation is RefusedOperation {
  return 'reason' in operation;
}
