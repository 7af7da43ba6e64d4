import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';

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

/**
 * Like {@link syncLevel}, but it makes no table, after which LevelDB would rewrite all others. It
 * syncs all log files in `directory`. That is enough only while no write has failed, because a start
 * skips what follows half a record.
 *
 * @throws the error of the system. The logs can then not be trusted, even if a second call succeeds.
 */
export async function syncLevelLogs(directory: string): Promise<void> {
  const logs = (await readdir(directory)).filter((name) => name.endsWith('.log'));
  for (const name of [...logs, '.']) {
    const file = await open(join(directory, name)).catch((error: NodeJS.ErrnoException) => {
      // LevelDB deletes a log when a durable table has its records.
      if (error.code === 'ENOENT' && name !== '.') return null;
      throw error;
    });
    await file?.sync().finally(() => file.close());
  }
}

/** A compaction, also of a range without keys, writes the data in memory to a synced table. */
export function flushLevel(database: object): Promise<void> {
  return (database as CompactingLevel).compactRange(NO_KEY, NO_KEY);
}
