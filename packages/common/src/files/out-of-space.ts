/** LevelDB reports failures of the operating system only in the text of the error. */
const LEVEL_TEXT = /No space left on device|Disk quota exceeded/;

/**
 * True when the system refused a write because the volume (`ENOSPC`) or the quota (`EDQUOT`) is
 * full. The refused data was not written, or only in part, and the write may be repeated. This does
 * not hold for a failed fsync. LevelDB may refuse all later writes until it is opened again.
 */
export function isOutOfSpace(error: unknown): boolean {
  const { code, message, cause } = Object(error) as Partial<Record<string, unknown>>;
  if (code === 'LEVEL_DATABASE_NOT_OPEN') return isOutOfSpace(cause);
  return code === 'ENOSPC' || code === 'EDQUOT' || LEVEL_TEXT.test(String(message));
}
