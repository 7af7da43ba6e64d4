import { isStoreErrorCode, StoreError } from '@azimuth/common';
import type { ErrorDetail, StoreErrorCode } from '@azimuth/common';

import type { CallStatus } from './transport';

/** The gRPC status codes in use (https://grpc.io/docs/guides/status-codes/). */
export const STATUS = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  UNAUTHENTICATED: 16,
} as const;

const CODE_KEY = 'azimuth-code';
const DETAIL_KEY = 'azimuth-detail-bin';
const DETAIL_BYTES_MAX = 4096;

const STATUS_OF: Partial<Record<StoreErrorCode, number>> = {
  UNAVAILABLE: STATUS.UNAVAILABLE,
  NOT_LEADER: STATUS.UNAVAILABLE,
  OUTCOME_UNKNOWN: STATUS.UNKNOWN,
  TIMEOUT: STATUS.DEADLINE_EXCEEDED,
  OVERLOADED: STATUS.RESOURCE_EXHAUSTED,
  UNAUTHENTICATED: STATUS.UNAUTHENTICATED,
  PERMISSION_DENIED: STATUS.PERMISSION_DENIED,
  INVALID_ARGUMENT: STATUS.INVALID_ARGUMENT,
  NOT_FOUND: STATUS.NOT_FOUND,
  ALREADY_EXISTS: STATUS.ALREADY_EXISTS,
  CANCELLED: STATUS.CANCELLED,
  INTERNAL: STATUS.INTERNAL,
};

const CODE_OF: Partial<Record<number, StoreErrorCode>> = {
  [STATUS.UNAVAILABLE]: 'UNAVAILABLE',
  [STATUS.DEADLINE_EXCEEDED]: 'TIMEOUT',
  [STATUS.CANCELLED]: 'CANCELLED',
  [STATUS.RESOURCE_EXHAUSTED]: 'OVERLOADED',
  [STATUS.UNAUTHENTICATED]: 'UNAUTHENTICATED',
  [STATUS.PERMISSION_DENIED]: 'PERMISSION_DENIED',
  [STATUS.INVALID_ARGUMENT]: 'INVALID_ARGUMENT',
};

/**
 * Converts an error to a gRPC status. The code and the detail are sent in the trailers. An error
 * that is not a StoreError becomes INTERNAL without its message, which may contain internal data.
 */
export function statusOfError(error: unknown): CallStatus {
  const known = error instanceof StoreError ? error : new StoreError('INTERNAL');
  const trailers: Record<string, string | Buffer> = { [CODE_KEY]: known.code };
  const detail = Buffer.from(JSON.stringify(known.detail));
  if (detail.length <= DETAIL_BYTES_MAX) trailers[DETAIL_KEY] = detail;
  const code = STATUS_OF[known.code] ?? STATUS.FAILED_PRECONDITION;
  return { code, details: known.code, trailers };
}

/**
 * The error of a call; null for OK. A status that our own server did not write comes from the
 * transport. A broken connection becomes UNAVAILABLE, whichever code grpc-js uses for it.
 */
export function errorOfStatus(status: CallStatus): StoreError | null {
  if (status.code === STATUS.OK) return null;
  const code = status.trailers?.[CODE_KEY];
  if (typeof code === 'string' && isStoreErrorCode(code)) {
    return new StoreError(code, parseDetail(status.trailers?.[DETAIL_KEY]));
  }
  return new StoreError(transportCode(status), { grpc: `${status.code} ${status.details}` });
}

function transportCode(error: CallStatus): StoreErrorCode {
  // grpc-js reports a connection lost during a call as INTERNAL "Received RST_STREAM with code …",
  // and a stream that ended without trailers as UNKNOWN.
  if (error.code === STATUS.INTERNAL && /RST_STREAM|GOAWAY/.test(error.details)) {
    return 'UNAVAILABLE';
  }
  if (error.code === STATUS.UNKNOWN && /No status|ended without/.test(error.details)) {
    return 'UNAVAILABLE';
  }
  return CODE_OF[error.code] ?? 'INTERNAL';
}

function parseDetail(value: string | Buffer | undefined): ErrorDetail {
  if (!Buffer.isBuffer(value)) return {};
  try {
    return JSON.parse(value.toString()) as ErrorDetail;
  } catch {
    return {};
  }
}
