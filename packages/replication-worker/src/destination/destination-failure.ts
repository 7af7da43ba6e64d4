import type { StoreError } from '@azimuth/common';

import { DestinationError } from './destination';
import type { ErrorScope } from './destination';

/** For each operation sent to a destination, the failure reason when it is denied. */
const NOT_PERMITTED = {
  GetBucketVersioning: 'AssumeRoleNotPermitted',
  ListObjectVersions: 'DstGetObjectNotPermitted',
  GetObject: 'DstGetObjectNotPermitted',
  PutObject: 'DstPutObjectNotPermitted',
  DeleteObject: 'DstDelObjNotPermitted',
  PutObjectTagging: 'DstPutTaggingNotPermitted',
  PutObjectRetention: 'DstPutRetentionNotPermitted',
  PutObjectLegalHold: 'DstPutLegalHoldNotPermitted',
  CreateMultipartUpload: 'DstMultipartInitNotPermitted',
  ListParts: 'DstMultipartPartUploadNotPermitted',
  UploadPart: 'DstMultipartPartUploadNotPermitted',
  CompleteMultipartUpload: 'DstMultipartCompleteNotPermitted',
} as const;

export type SentOperation = keyof typeof NOT_PERMITTED;

/** By S3 error code: what the error affects, and the replication failure reason to report. */
const CODES: ReadonlyMap<string, readonly [scope: ErrorScope, reason: string]> = new Map([
  ['NoSuchBucket', ['bucket', 'DstBucketNotFound']],
  // The bucket is in another region than the target says.
  ['PermanentRedirect', ['bucket', 'DstBucketNotFound']],
  ['TemporaryRedirect', ['bucket', 'DstBucketNotFound']],
  ['InvalidBucketState', ['bucket', 'DstBucketUnversioned']],
  ['ObjectLockMissing', ['bucket', 'DstBucketObjectLockConfigMissing']],
  // The copy would replace a locked version with the id `null`.
  ['ObjectLocked', ['version', 'DstPutObjectNotPermitted']],
  ['SseCBlocked', ['version', 'DstBucketBlocksSseC']],
  ['KMS.NotFoundException', ['version', 'DstKmsKeyNotFound']],
  ['KMS.DisabledException', ['version', 'DstKmsKeyInvalidState']],
  ['KMS.KMSInvalidStateException', ['version', 'DstKmsKeyInvalidState']],
  ['InvalidAccessKeyId', ['bucket', 'AssumeRoleNotPermitted']],
  ['SignatureDoesNotMatch', ['bucket', 'AssumeRoleNotPermitted']],
  ['AuthorizationHeaderMalformed', ['bucket', 'AssumeRoleNotPermitted']],
  ['ExpiredToken', ['bucket', 'AssumeRoleNotPermitted']],
  ['InvalidToken', ['bucket', 'AssumeRoleNotPermitted']],
  ...[
    // These errors end once someone frees quota or corrects a clock.
    ...['QuotaExceeded', 'RequestTimeTooSkewed'],
    // The body was corrupted or truncated in transit.
    ...['BadDigest', 'IncompleteBody', 'XAmzContentSHA256Mismatch', 'RequestTimeout'],
    // Another replication worker has completed the upload, or someone has aborted it.
    ...['NoSuchUpload', 'InvalidPart'],
    ...['OperationAborted', 'ConditionalRequestConflict'],
  ].map((code): [string, [ErrorScope, string]] => [code, ['temporary', code]]),
] as const);

/** Classifies an S3 error. A transient one keeps versions PENDING; others mean FAILED. */
export function failureOfResponse(
  operation: SentOperation,
  { status, code }: { readonly status: number; readonly code: string },
): DestinationError {
  const known = CODES.get(code);
  const cause = new Error(`${operation} was refused with ${String(status)} ${code}`);
  if (known !== undefined) return new DestinationError(...known, cause);
  if (status >= 500 || status === 429) return new DestinationError('temporary', code, cause);
  if (status === 403) return new DestinationError('bucket', NOT_PERMITTED[operation], cause);
  return new DestinationError('version', 'SrcObjectNotEligible', cause);
}

/** Marks as retryable a failure to read the local data or to reach the destination. */
export function failureOfTransfer(error: StoreError): DestinationError {
  return new DestinationError('temporary', error.code, error);
}
