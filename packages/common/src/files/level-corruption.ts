/** LevelDB 1.20 says so when the index of a table names a block beyond the end of the file. */
const READ_PAST_TABLE = /^IO error: .*\.ldb: Invalid argument$/;

/** True for an error of `classic-level` that comes from a damaged file, and not from the disk. */
export function isLevelCorruption(error: unknown): boolean {
  const { code, message } = Object(error) as { code?: unknown; message?: unknown };
  return code === 'LEVEL_CORRUPTION' || READ_PAST_TABLE.test(String(message));
}
