/**
 * True when the system refused a write because the volume (`ENOSPC`) or the quota (`EDQUOT`) is
 * full. The refused data was not written, or only in part, and the write may be repeated. This does
 * not hold for a failed fsync. A database may refuse all later writes until it is opened again.
 */
export function isOutOfSpace(error: unknown): boolean {
  const { code } = Object(error) as { readonly code?: unknown };
  return code === 'ENOSPC' || code === 'EDQUOT';
}
