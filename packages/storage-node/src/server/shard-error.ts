import type { StoreErrorCode } from '@azimuth/common';
import { isResourceExhaustion, StoreError } from '@azimuth/common';

const STATUS_OF: Partial<Record<StoreErrorCode, number>> = {
  CHECKSUM_MISMATCH: 400,
  INVALID_ARGUMENT: 400,
  SHARD_SIZE_MISMATCH: 400,
  UNAUTHENTICATED: 401,
  PERMISSION_DENIED: 403,
  DISK_UNKNOWN: 404,
  SHARD_NOT_FOUND: 404,
  SHARD_EXISTS: 409,
  SHARD_CORRUPT: 410,
  DISK_FENCED: 503,
  OVERLOADED: 503,
  UNAVAILABLE: 503,
  DISK_FULL: 507,
};

/** Maps an error to an HTTP status and error code. Unexpected errors reveal no details. */
export function statusOf(error: unknown): {
  readonly status: number;
  readonly code: StoreErrorCode;
} {
  if (isResourceExhaustion(error)) return { status: 503, code: 'OVERLOADED' };
  if (!(error instanceof StoreError)) return { status: 500, code: 'INTERNAL' };
  return { status: STATUS_OF[error.code] ?? 500, code: error.code };
}
