/**
 * True if the volume (`ENOSPC`) or the quota (`EDQUOT`) is full. A write that failed this way may
 * be retried, but an fsync may not. A database may refuse all writes until it is reopened.
 */
export function isOutOfSpace(error: unknown): boolean {
  const { code } = Object(error) as { readonly code?: unknown };
  return code === 'ENOSPC' || code === 'EDQUOT';
}
