type Entry = [key: Buffer, value: Buffer];

interface IterableLevel {
  iterator(options: object): { nextv(size: number): Promise<Entry[]>; close(): Promise<void> };
}

/**
 * The native iterator reads only the low 32 bits of `limit`. With this added, it reaches its limit
 * and checks its status. Otherwise the JavaScript wrapper would stop one step earlier.
 */
const NATIVE_LIMIT_OFFSET = 2 ** 32;

/**
 * Reads the first entries of a range from a LevelDB: `limit`, or fewer at the end of the range or
 * at `highWaterMarkBytes`.
 *
 * An iterator of LevelDB skips a table that it cannot open or read, and `classic-level` reports
 * that only when the iterator ends. Until then, keys are missing and deleted keys are back. So each
 * page gets an iterator of its own, which runs to its end.
 *
 * @param options those of an iterator of `classic-level`, whose errors it throws
 */
export async function readLevelPage(
  database: IterableLevel,
  options: object,
  limit: number,
): Promise<{ entries: Entry[]; isLast: boolean }> {
  const iterator = database.iterator({ ...options, limit: NATIVE_LIMIT_OFFSET + limit });
  try {
    const page = await iterator.nextv(limit + 1);
    // Only a database without native code, such as `memory-level`, exceeds the limit.
    if (page.length > limit) return { entries: page.slice(0, limit), isLast: false };
    const hasEnded = (await iterator.nextv(1)).length === 0;
    if (hasEnded) return { entries: page, isLast: page.length < limit };
    return await readLevelPage(database, options, page.length);
  } finally {
    await iterator.close();
  }
}
