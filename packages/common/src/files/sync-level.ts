/** Methods of `classic-level` that the types of `level` do not have. */
interface CompactingLevel {
  compactRange(start: Buffer, end: Buffer): Promise<void>;
  del(key: Buffer): Promise<void>;
}

/** Sorts before all keys that are in use. */
const NO_KEY = Buffer.from([0]);
const UNUSED_KEY = Buffer.from([1]);

/**
 * Makes everything durable that was written to a LevelDB with buffers as keys. A write with `sync`
 * is not enough: it syncs only the current log file, and the data of the previous log file may not
 * be in a table yet. A flush does not report a failure, but every later write does.
 */
export async function syncLevel(database: object): Promise<void> {
  await flushLevel(database);
  await (database as CompactingLevel).del(UNUSED_KEY);
}

/** A compaction, also of a range without keys, writes the data in memory to a synced table. */
export function flushLevel(database: object): Promise<void> {
  return (database as CompactingLevel).compactRange(NO_KEY, NO_KEY);
}
