import { hasCode, isNoQuorum, StoreError } from '@azimuth/common';
import type { StoreErrorCode } from '@azimuth/common';

/**
 * Every S3 error code that this gateway can return, with its status and default message. The texts
 * are those of AWS where they are known, because people search for them.
 */
export const S3_ERRORS = {
  AccessControlListNotSupported: [400, 'The bucket does not allow ACLs.'],
  AccessDenied: [403, 'Access Denied.'],
  AccessForbidden: [403, 'CORSResponse: CORS is not enabled for this bucket.'],
  AuthorizationHeaderMalformed: [400, 'The authorization header is malformed.'],
  AuthorizationQueryParametersError: [
    400,
    'Query-string authentication version 4 requires the X-Amz-Algorithm, X-Amz-Credential, ' +
      'X-Amz-Signature, X-Amz-Date, X-Amz-SignedHeaders, and X-Amz-Expires parameters.',
  ],
  BadDigest: [400, 'The Content-MD5 you specified did not match what we received.'],
  BadRequest: [400, 'Bad Request'],
  BucketAlreadyExists: [
    409,
    'The requested bucket name is not available. The bucket namespace is shared by all users of ' +
      'the system. Please select a different name and try again.',
  ],
  BucketAlreadyOwnedByYou: [
    409,
    'Your previous request to create the named bucket succeeded and you already own it.',
  ],
  BucketNotEmpty: [409, 'The bucket you tried to delete is not empty.'],
  ConditionalRequestConflict: [
    409,
    'The conditional request cannot succeed due to a conflicting operation against this resource.',
  ],
  EntityTooLarge: [400, 'Your proposed upload exceeds the maximum allowed object size.'],
  EntityTooSmall: [400, 'Your proposed upload is smaller than the minimum allowed size'],
  ExpiredToken: [400, 'The provided token has expired.'],
  GlacierExpeditedRetrievalNotAvailable: [
    503,
    'Glacier expedited retrievals are currently not available, please try again later.',
  ],
  IllegalLocationConstraintException: [
    400,
    'The specified location constraint is incompatible for the region specific endpoint this ' +
      'request was sent to.',
  ],
  IllegalVersioningConfigurationException: [
    400,
    'The versioning configuration specified in the request is not valid.',
  ],
  IncompleteBody: [
    400,
    'You did not provide the number of bytes specified by the Content-Length HTTP header',
  ],
  InternalError: [500, 'We encountered an internal error. Please try again.'],
  InvalidAccessKeyId: [403, 'The AWS Access Key Id you provided does not exist in our records.'],
  InvalidArgument: [400, 'Invalid Argument'],
  InvalidBucketAclWithBlockPublicAccessError: [
    400,
    'Bucket cannot have public ACLs set with BlockPublicAccess enabled. Create it without the ACL, ' +
      'change Block Public Access with "aws s3api put-public-access-block", then put the ACL.',
  ],
  InvalidBucketAclWithObjectOwnership: [
    400,
    "Bucket cannot have ACLs set with ObjectOwnership's BucketOwnerEnforced setting",
  ],
  InvalidBucketName: [400, 'The specified bucket is not valid.'],
  InvalidBucketOwnerAWSAccountID: [
    400,
    'The value of the expected bucket owner parameter must be an AWS account ID',
  ],
  InvalidBucketState: [409, 'The request is not valid for the current state of the bucket.'],
  InvalidChunkSizeError: [
    400,
    'Only the last chunk is allowed to have a size less than 8192 bytes',
  ],
  InvalidDigest: [400, 'The Content-MD5 you specified is not valid.'],
  InvalidEncryptionAlgorithmError: [
    400,
    'The encryption request you specified is not valid. The valid value is AES256.',
  ],
  InvalidLocationConstraint: [400, 'The specified location-constraint is not valid'],
  InvalidObjectState: [403, 'The operation is not valid for the current state of the object.'],
  InvalidPart: [
    400,
    'One or more of the specified parts could not be found.  The part may not have been ' +
      "uploaded, or the specified entity tag may not match the part's entity tag.",
  ],
  InvalidPartNumber: [416, 'The requested partnumber is not satisfiable'],
  InvalidPartOrder: [
    400,
    'The list of parts was not in ascending order. Parts must be ordered by part number.',
  ],
  InvalidPolicyDocument: [
    400,
    'The content of the form does not meet the conditions specified in the policy document.',
  ],
  InvalidRange: [416, 'The requested range is not satisfiable'],
  InvalidRedirectLocation: [
    400,
    'The website redirect location must have a prefix of http:// or https:// or /.',
  ],
  InvalidRequest: [400, 'Invalid Request'],
  InvalidStorageClass: [400, 'The storage class you specified is not valid'],
  InvalidTag: [400, 'The TagKey you have provided is invalid'],
  InvalidS3DestinationBucket: [400, 'Invalid bucket ARN.'],
  InvalidTargetBucketForLogging: [400, 'The target bucket for logging does not exist'],
  InvalidToken: [400, 'The provided token is malformed or otherwise invalid.'],
  InvalidURI: [400, "Couldn't parse the specified URI."],
  'KMS.DisabledException': [400, 'The KMS key is disabled.'],
  'KMS.KMSInvalidStateException': [400, 'The KMS key is pending deletion.'],
  'KMS.NotFoundException': [400, 'The KMS key does not exist.'],
  KeyTooLongError: [400, 'Your key is too long'],
  MalformedACLError: [
    400,
    'The XML you provided was not well-formed or did not validate against our published schema',
  ],
  MalformedPolicy: [400, "Policies must be valid JSON and the first byte must be '{'"],
  MalformedPOSTRequest: [
    400,
    'The body of your POST request is not well-formed multipart/form-data.',
  ],
  MalformedTrailerError: [
    400,
    'The request contained trailing data that was not well-formed or did not conform to our ' +
      'published schema.',
  ],
  MalformedXML: [
    400,
    'The XML you provided was not well-formed or did not validate against our published schema',
  ],
  MaxMessageLengthExceeded: [400, 'Your request was too big.'],
  MaxPostPreDataLengthExceededError: [
    400,
    'Your POST request fields preceding the upload file were too large.',
  ],
  MetadataConfigurationNotFound: [404, 'The metadata configuration was not found'],
  MetadataTooLarge: [400, 'Your metadata headers exceed the maximum allowed metadata size'],
  MethodNotAllowed: [405, 'The specified method is not allowed against this resource.'],
  MissingContentLength: [411, 'You must provide the Content-Length HTTP header.'],
  MissingRequestBodyError: [400, 'Request Body is empty'],
  MissingSecurityHeader: [400, 'Your request was missing a required header'],
  NoSuchAnnotation: [404, 'The specified annotation does not exist.'],
  NoSuchBucket: [404, 'The specified bucket does not exist'],
  NoSuchBucketPolicy: [404, 'The bucket policy does not exist'],
  NoSuchCORSConfiguration: [404, 'The CORS configuration does not exist'],
  NoSuchConfiguration: [404, 'The specified configuration does not exist.'],
  NoSuchKey: [404, 'The specified key does not exist.'],
  NoSuchLifecycleConfiguration: [404, 'The lifecycle configuration does not exist'],
  NoSuchObjectLockConfiguration: [
    404,
    'The specified object does not have a ObjectLock configuration.',
  ],
  NoSuchPublicAccessBlockConfiguration: [
    404,
    'The public access block configuration was not found',
  ],
  NoSuchTagSet: [404, 'The TagSet does not exist'],
  NoSuchPart: [404, 'The specified multipart upload part does not exist.'],
  NoSuchUpload: [
    404,
    'The specified upload does not exist. The upload ID may be invalid, or the upload may have ' +
      'been aborted or completed.',
  ],
  NoSuchVersion: [404, 'The specified version does not exist.'],
  NoSuchWebsiteConfiguration: [404, 'The specified bucket does not have a website configuration'],
  NotImplemented: [501, 'A header you provided implies functionality that is not implemented'],
  ObjectAlreadyInActiveTierError: [
    403,
    'This object is already in the active tier and does not need to be restored.',
  ],
  ObjectLockConfigurationNotFoundError: [
    404,
    'Object Lock configuration does not exist for this bucket',
  ],
  ObjectNotInActiveTierError: [
    403,
    'The source object of the COPY operation is not in the active tier.',
  ],
  OperationAborted: [
    409,
    'A conflicting conditional operation is currently in progress against this resource. Please ' +
      'try again.',
  ],
  OwnershipControlsNotFoundError: [404, 'The bucket ownership controls were not found'],
  PreconditionFailed: [412, 'At least one of the pre-conditions you specified did not hold'],
  QuotaExceeded: [403, 'Your request was denied due to quota exceeded.'],
  ReplicationConfigurationNotFoundError: [404, 'The replication configuration was not found'],
  RequestHeaderSectionTooLarge: [
    400,
    'Your request header section exceeds the maximum allowed request header section size.',
  ],
  RequestTimeTooSkewed: [
    403,
    'The difference between the request time and the current time is too large.',
  ],
  RequestTimeout: [
    400,
    'Your socket connection to the server was not read from or written to within the timeout ' +
      'period.',
  ],
  RestoreAlreadyInProgress: [409, 'Object restore is already in progress.'],
  ServerSideEncryptionConfigurationNotFoundError: [
    404,
    'The server side encryption configuration was not found',
  ],
  ServiceUnavailable: [503, 'Service is unable to handle request.'],
  SignatureDoesNotMatch: [
    403,
    'The request signature we calculated does not match the signature you provided. Check your ' +
      'key and signing method.',
  ],
  SlowDown: [503, 'Please reduce your request rate.'],
  TooManyConfigurations: [
    400,
    'You are attempting to create a new configuration but have already reached the ' +
      '1,000-configuration limit.',
  ],
  TooManyBuckets: [400, 'You have attempted to create more buckets than allowed'],
  UnresolvableGrantByEmailAddress: [
    400,
    'The email address you provided does not match any account on record.',
  ],
  UnexpectedContent: [400, 'This request does not support content'],
  XAmzContentSHA256Mismatch: [
    400,
    "The provided 'x-amz-content-sha256' header does not match what was computed.",
  ],
} as const satisfies Record<string, readonly [status: number, message: string]>;

export type S3ErrorCode = keyof typeof S3_ERRORS;

/** Additional elements of the error document by name: `Condition`, `BucketName`, `RequestTime` … */
export type S3ErrorDetail = Readonly<Record<string, string | number>>;

export interface S3ErrorOptions {
  readonly message?: string;
  /** Additional response headers, by lower-case name. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly cause?: unknown;
}

const RETRY_AFTER_SECONDS = 1;

/** An error of the S3 API, with its code and HTTP status. */
export class S3Error extends Error {
  override readonly name = 'S3Error';
  readonly code: S3ErrorCode;
  readonly status: number;
  readonly detail: S3ErrorDetail;
  readonly headers: Readonly<Record<string, string>>;

  constructor(code: S3ErrorCode, detail: S3ErrorDetail = {}, options: S3ErrorOptions = {}) {
    const [status, message] = S3_ERRORS[code];
    super(
      options.message ?? message,
      options.cause === undefined ? undefined : { cause: options.cause },
    );
    this.code = code;
    this.status = status;
    this.detail = detail;
    this.headers =
      status === 503
        ? { 'retry-after': String(RETRY_AFTER_SECONDS), ...options.headers }
        : (options.headers ?? {});
  }
}

/** `InvalidArgument` that names the argument, as AWS does. */
export function invalidArgument(message: string, name: string, value: string): S3Error {
  return new S3Error('InvalidArgument', { ArgumentName: name, ArgumentValue: value }, { message });
}

export function invalidRequest(message: string): S3Error {
  return new S3Error('InvalidRequest', {}, { message });
}

export function preconditionFailed(condition: string): S3Error {
  return new S3Error('PreconditionFailed', { Condition: condition });
}

/** Errors sent as ServiceUnavailable instead of SlowDown, as load is not their cause (S-4). */
const SHOWN_AS_UNAVAILABLE: ReadonlyMap<string, S3ErrorOptions> = new Map([
  ['ZONE_OUT', {}],
  ['UNAVAILABLE', {}],
  ['NOT_LEADER', {}],
  ['WRONG_GROUP', {}],
  ['OUTCOME_UNKNOWN', {}],
  [
    'QUORUM_NOT_REACHED',
    { message: 'Too few storage nodes can take this write to store it safely. Try again.' },
  ],
  ['TOO_FEW_SHARDS', { message: 'Too few storage nodes can serve this object. Try again.' }],
  ['KMS_UNAVAILABLE', { message: 'The key management service is not available. Try again.' }],
  [
    'DISK_FULL',
    {
      message:
        'The store is almost full and takes nothing that grows. Delete objects, or ask its ' +
        'operator for more capacity.',
    },
  ],
  [
    'REGION_PASSIVE',
    {
      message:
        'This region is passive. Another region takes the writes now. Send them to its endpoint.',
      // Force a reconnect, so that a load balancer can route the retry to the writable region.
      headers: { connection: 'close' },
    },
  ],
]);

const NO_QUORUM: S3ErrorOptions = {
  message: 'This server cannot reach a quorum of the metadata nodes. Try again.',
};

/**
 * Translates an internal error for a client. A temporary failure becomes a 503, which every SDK
 * retries with back-off, and never 500. It is SlowDown for load. When nodes are out, volumes are
 * full or the region is passive, it is ServiceUnavailable, because fewer requests would not help
 * (S-4). Handlers must first translate the codes that have a special meaning for their operation.
 */
export function toS3Error(error: unknown): S3Error {
  if (error instanceof S3Error) return error;
  if (!(error instanceof StoreError)) return new S3Error('InternalError', {}, { cause: error });
  const unavailable = isNoQuorum(error) ? NO_QUORUM : SHOWN_AS_UNAVAILABLE.get(error.code);
  if (unavailable !== undefined && !(error.isRetryable && hasCode(error.cause, 'OVERLOADED'))) {
    return new S3Error('ServiceUnavailable', {}, { ...unavailable, cause: error });
  }
  const ofKms = KMS_REFUSALS.get(error.code);
  if (ofKms !== undefined) return new S3Error(ofKms, {}, { message: error.reason, cause: error });
  if (error.code === 'INVALID_ARGUMENT' && typeof error.detail['limit'] === 'string') {
    const message = `A limit is reached: ${error.detail['limit']}.`;
    const code = error.detail['isQuota'] === true ? 'QuotaExceeded' : 'InvalidRequest';
    return new S3Error(code, {}, { message, cause: error });
  }
  if (error.code === 'DECRYPTION_FAILED' && error.detail['isForeign'] === true) {
    // Not a 500, or any tenant could trigger alerts by replicating bad ciphertext into its bucket.
    const message = 'The sender of this replica has stored bytes that its key does not decrypt.';
    return new S3Error('InvalidObjectState', {}, { message, cause: error });
  }
  return ofStoreError(error);
}

function ofStoreError(error: StoreError): S3Error {
  if (error.code === 'PRECONDITION_FAILED') {
    const detail = { Condition: String(error.detail['condition'] ?? 'If-Match') };
    return new S3Error('PreconditionFailed', detail, { cause: error });
  }
  if (error.code === 'OBJECT_LOCKED') {
    const message = 'Access Denied because object protected by object lock.';
    return new S3Error('AccessDenied', {}, { message, cause: error });
  }
  const code = SHOWN_AS[error.code] ?? (error.isRetryable ? 'SlowDown' : 'InternalError');
  return new S3Error(code, {}, { cause: error });
}

const KMS_REFUSALS: ReadonlyMap<string, S3ErrorCode> = new Map([
  ['KMS_KEY_NOT_FOUND', 'KMS.NotFoundException'],
  ['KMS_KEY_DISABLED', 'KMS.DisabledException'],
  ['KMS_KEY_PENDING_DELETION', 'KMS.KMSInvalidStateException'],
]);

/** Errors that become an S3 error with its default message. */
const SHOWN_AS: Readonly<Partial<Record<StoreErrorCode, S3ErrorCode>>> = {
  KEY_NOT_FOUND: 'NoSuchKey',
  BUCKET_NOT_FOUND: 'NoSuchBucket',
  BUCKET_EXISTS: 'BucketAlreadyExists',
  BUCKET_NOT_EMPTY: 'BucketNotEmpty',
  UPLOAD_NOT_FOUND: 'NoSuchUpload',
  PART_NOT_FOUND: 'InvalidPart',
  CANCELLED: 'RequestTimeout',
  // The remaining errors map to SlowDown so that the S3 client retries the whole request.
  COMMAND_EXPIRED: 'SlowDown',
  // The bucket is fenced for deletion, which soon either completes or is rolled back.
  BUCKET_FENCED: 'SlowDown',
  // Concurrent writes changed the version during every attempt.
  VERSION_CHANGED: 'SlowDown',
  SHARD_CORRUPT: 'SlowDown',
  SHARD_NOT_FOUND: 'SlowDown',
  DISK_UNKNOWN: 'SlowDown',
};
