/**
 * The error codes that cross package and process boundaries. Compare `error.code`; messages are for
 * people and may change. `true` means: the same request may succeed later, unchanged.
 */
export const STORE_ERROR_CODES = {
  /** The replica that was asked is not the leader; `detail.leader` names the leader when known. */
  NOT_LEADER: true,
  /** The command may or may not have been committed; retry it with the same command id. */
  OUTCOME_UNKNOWN: true,
  /** No quorum, no live leader, or the peer cannot be reached. */
  UNAVAILABLE: true,
  TIMEOUT: true,
  /** A queue is full, or another resource limit is reached. */
  OVERLOADED: true,
  /** The write was rejected: too few shards could be stored to survive the loss of a zone. */
  QUORUM_NOT_REACHED: true,
  /** Fewer than k shards could be read. The data may be available again when the nodes return. */
  TOO_FEW_SHARDS: true,
  /** Like TOO_FEW_SHARDS, for data stored in a single zone (ONEZONE_IA) whose nodes are down. */
  ZONE_OUT: true,
  DISK_FULL: true,
  /** An fsync failed; the disk takes no more writes until it is replaced. */
  DISK_FENCED: true,
  /** The disk named by the request is not on this node. */
  DISK_UNKNOWN: false,
  SHARD_NOT_FOUND: false,
  SHARD_CORRUPT: false,
  SHARD_SIZE_MISMATCH: false,
  /** A shard of this id exists with other bytes; shards are immutable. */
  SHARD_EXISTS: false,
  CHECKSUM_MISMATCH: true,
  STATE_CORRUPT: false,
  LOG_CORRUPT: false,
  /** The peer has no certificate, or one that does not allow this call. */
  UNAUTHENTICATED: false,
  PERMISSION_DENIED: false,
  INVALID_ARGUMENT: false,
  NOT_FOUND: false,
  ALREADY_EXISTS: false,
  /** The command is too old to be deduplicated, so applying it could execute it twice. */
  COMMAND_EXPIRED: false,
  /** The index group has split, and the caller does not know yet. Nothing was changed. */
  WRONG_GROUP: true,
  BUCKET_NOT_FOUND: false,
  BUCKET_EXISTS: false,
  BUCKET_NOT_EMPTY: false,
  /** The bucket rejects writes, because it is being deleted or has been deleted. Not retryable. */
  BUCKET_FENCED: false,
  /** The region is passive: another region takes the writes of clients. */
  REGION_PASSIVE: false,
  UPLOAD_NOT_FOUND: false,
  PART_NOT_FOUND: false,
  PART_TOO_SMALL: false,
  /** `detail.condition` is the S3 header that failed. */
  PRECONDITION_FAILED: false,
  /** The object or version does not exist, as for an If-Match write to an absent key. */
  KEY_NOT_FOUND: false,
  /** The key was written or deleted after the upload of a conditional write began. */
  KEY_CHANGED: false,
  /** The tags, ACL or owner of the version have changed since the permission was decided. */
  VERSION_CHANGED: false,
  /** The addressed version is a delete marker; `detail.versionId` is its id. */
  DELETE_MARKER: false,
  /** A retention or a legal hold protects the version. */
  OBJECT_LOCKED: false,
  KMS_KEY_NOT_FOUND: false,
  KMS_KEY_DISABLED: false,
  KMS_KEY_PENDING_DELETION: false,
  /** The key server does not respond, or this node lacks the root key. */
  KMS_UNAVAILABLE: true,
  /** A ciphertext was changed, or belongs to another key or context. */
  DECRYPTION_FAILED: false,
  CANCELLED: false,
  INTERNAL: false,
} as const satisfies Record<string, boolean>;

/** Do not reword: `isNoQuorum` matches this text in errors from nodes of other releases. */
const NO_QUORUM = 'no quorum of the metadata nodes answers';

export type StoreErrorCode = keyof typeof STORE_ERROR_CODES;
export type ErrorDetail = Readonly<Record<string, string | number | boolean>>;

/** An expected failure, with a stable code. */
export class StoreError extends Error {
  override readonly name = 'StoreError';
  readonly code: StoreErrorCode;
  readonly detail: ErrorDetail;

  constructor(code: StoreErrorCode, detail: ErrorDetail = {}, cause?: unknown) {
    super(`${code} ${JSON.stringify(detail)}`, cause === undefined ? undefined : { cause });
    this.code = code;
    this.detail = detail;
  }

  /** A human-readable description: `detail.reason`, or else the code. */
  get reason(): string {
    return String(this.detail['reason'] ?? this.code);
  }

  get isRetryable(): boolean {
    return STORE_ERROR_CODES[this.code];
  }
}

/** The INVALID_ARGUMENT error. `reason` says what happened, and `hint` what to do. */
export function invalidArgument(reason: string, hint?: string): StoreError {
  return new StoreError('INVALID_ARGUMENT', hint === undefined ? { reason } : { reason, hint });
}

/** Returns the error for a request that found no metadata leader, or lost it. */
export function noQuorum(
  code: 'UNAVAILABLE' | 'TIMEOUT' | 'OUTCOME_UNKNOWN' = 'UNAVAILABLE',
  cause?: unknown,
): StoreError {
  return new StoreError(code, { reason: NO_QUORUM }, cause);
}

export function isNoQuorum(error: unknown): boolean {
  return error instanceof StoreError && error.reason === NO_QUORUM;
}

/** The OVERLOADED error for a request above a limit. It names the limit for the log. */
export function limitReached(limit: string, inUse: number, max: number): StoreError {
  return new StoreError('OVERLOADED', { limit, inUse, max });
}

/** True when a command was rejected by a storage quota, which `detail.limit` names. */
export function isLimitExceeded(error: unknown): error is StoreError {
  return hasCode(error, 'INVALID_ARGUMENT') && error.detail['limit'] !== undefined;
}

export function isStoreErrorCode(code: string): code is StoreErrorCode {
  return Object.hasOwn(STORE_ERROR_CODES, code);
}

/** Converts another process's error response to a StoreError. An unknown code becomes INTERNAL. */
export function refusalError(response: {
  readonly code: string;
  readonly detail: ErrorDetail;
}): StoreError {
  return new StoreError(
    isStoreErrorCode(response.code) ? response.code : 'INTERNAL',
    response.detail,
  );
}

/** True when `error` is a StoreError with one of `codes`. */
export function hasCode(error: unknown, ...codes: StoreErrorCode[]): error is StoreError {
  return error instanceof StoreError && codes.includes(error.code);
}
