import { readdir } from 'node:fs/promises';

import { StoreError } from '../store-error';

/** Members of `classic-level` that the types of `level` do not have. */
interface CompactingLevel {
  readonly location: string;
  compactRange(start: Buffer, end: Buffer): Promise<void>;
  del(key: Buffer): Promise<void>;
}

/** Sorts before all keys that are in use. */
const NO_KEY = Buffer.from([0]);
const UNUSED_KEY = Buffer.from([1]);
/** The range of all keys that are in use. */
export const ALL_LEVEL_KEYS = [NO_KEY, Buffer.alloc(6, 0xff)] as const;

/**
 * Makes everything durable that was written to a LevelDB with buffers as keys. A write with `sync`
 * is not enough: it syncs only the current log file, and the data of the previous log file may not
 * be in a table yet. A flush does not report a failure. Later writes do, unless it could not even
 * begin a new log.
 */
export async function syncLevel(database: object): Promise<void> {
  const level = database as CompactingLevel;
  const logs = await levelLogs(level.location);
  await flushLevel(database);
  await level.del(UNUSED_KEY);
  if ((await levelLogs(level.location)).every((name) => !logs.includes(name))) return;
  throw new StoreError('UNAVAILABLE', { reason: 'LevelDB could not write its log to a table' });
}

/** The names of the log files of a LevelDB. It deletes one when a durable table has its records. */
export async function levelLogs(directory: string): Promise<string[]> {
  return (await readdir(directory)).filter((name) => /^\d+\.log$/.test(name));
}

/** A compaction, also of a range without keys, writes the data in memory to a synced table. */
export function flushLevel(database: object): Promise<void> {
  return (database as CompactingLevel).compactRange(NO_KEY, NO_KEY);
}
