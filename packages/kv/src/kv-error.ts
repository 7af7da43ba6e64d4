/**
 * KV_CORRUPT: a file is corrupt. KV_LOCKED: the database is open elsewhere. KV_FAILED: any other
 * failure, such as an I/O error or a closed database. The remaining codes are those of the system,
 * so that `isOutOfSpace` and `isResourceExhaustion` apply.
 */
export type KvErrorCode = 'KV_CORRUPT' | 'KV_LOCKED' | 'KV_FAILED' | 'ENOSPC' | 'EMFILE' | 'ENOMEM';

export class KvError extends Error {
  override readonly name = 'KvError';
  readonly code: KvErrorCode;

  constructor(code: KvErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

/** True when the engine has found a corrupt file. */
export function isCorruptionError(error: unknown): boolean {
  return error instanceof KvError && error.code === 'KV_CORRUPT';
}

/** True when `error`, or a cause of it, says that a database is open elsewhere. */
export function isLockedError(error: unknown): boolean {
  const { code, cause } = Object(error) as Partial<Record<string, unknown>>;
  return code === 'KV_LOCKED' || (cause !== undefined && isLockedError(cause));
}
