import { KvError } from '../kv-error';
import type { KvErrorCode } from '../kv-error';

/** Maps error text to codes, as LevelDB reports only `strerror` (of glibc, macOS or musl). */
const MESSAGES: readonly (readonly [RegExp, KvErrorCode])[] = [
  // The index of a table names a block beyond the end of the file.
  [/^IO error: .*\.ldb: Invalid argument$/, 'KV_CORRUPT'],
  [/No space left on device|Disk quota exceeded/, 'ENOSPC'],
  [/^IO error: .*: (Too many open files( in system)?|No file descriptors available)$/, 'EMFILE'],
  [/^IO error: .*: (Cannot allocate memory|Out of memory)$/, 'ENOMEM'],
];

/** Translates an error of `classic-level`. */
export function toKvError(error: unknown): KvError {
  const { code, message, cause } = Object(error) as Partial<Record<string, unknown>>;
  if (code === 'LEVEL_DATABASE_NOT_OPEN' && cause !== undefined) return toKvError(cause);
  const text = String(message);
  if (code === 'LEVEL_CORRUPTION') return new KvError('KV_CORRUPT', text);
  if (code === 'LEVEL_LOCKED') return new KvError('KV_LOCKED', text);
  return new KvError(MESSAGES.find(([pattern]) => pattern.test(text))?.[1] ?? 'KV_FAILED', text);
}
