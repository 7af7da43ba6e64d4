import { join } from 'node:path';

import { decodeStateRecord, encodeStateRecord, nullIfMissing, StoreError } from '@azimuth/common';
import type { FileSystem, OpenFile } from '@azimuth/common';
import { crc32c } from '@node-rs/crc32';

import { readChunks, withFile } from './file-io';
import { levelLogs } from './level-files';

const SYNCED_PATH = 'SYNCED';
/** What `DBImpl::RecoverLogFile` of LevelDB 1.20 logs when it skips data. */
const SKIPPED = { log: 'Ignoring error', records: '(ignoring error)' };

/** Length and CRC-32C of the synced prefix of a log file. */
type Prefix = readonly [sizeBytes: number, checksum: number];
/** The length and checksum of the synced part of each LevelDB WAL file, by file name. */
type Prefixes = Readonly<Record<string, Prefix>>;

const NOTHING: Prefix = [0, 0];

/**
 * Makes a LevelDB durable by syncing its log files. Flushing the memtable would also work, but each
 * flush adds a table file, which leads to compactions that rewrite all other tables.
 *
 * G1 LevelDB's recovery silently skips corrupt parts of a log. So the `SYNCED` file holds each
 *    log's synced length and checksum, which are verified before the database opens.
 * G2 After a failed write, a torn record may hide later ones. After a failed sync, a retry may
 *    succeed without persisting the data. In both cases only a flush makes the data durable.
 */
export class SyncedLogs {
  readonly #directory: string;
  readonly #files: FileSystem;
  #synced: Prefixes = {};

  /** Caches checksums of LevelDB's current logs, so create a new instance on each database open. */
  constructor(files: FileSystem, directory: string) {
    this.#directory = directory;
    this.#files = files;
  }

  /** Checksums LevelDB's WAL files. Call before it opens (G1). @throws StoreError STATE_CORRUPT */
  async verify(): Promise<void> {
    const names = (await this.#files.readdir(this.#directory).catch(nullIfMissing)) ?? [];
    if (!names.includes(SYNCED_PATH)) return;
    const synced = decodeStateRecord(
      await this.#files.readFile(join(this.#directory, SYNCED_PATH)),
    );
    if (synced === null) throw corrupt(SYNCED_PATH);
    for (const [name, prefix] of Object.entries(synced as Prefixes)) {
      const found = await this.#withLog(name, (file) => extend(file, NOTHING, prefix[0])).catch(
        nullIfMissing,
      );
      if (found !== null && String(found) !== String(prefix)) throw corrupt(name);
    }
  }

  /**
   * Call after LevelDB opens: searches its `LOG` text file for reports of skipped WAL data. This
   * detects a WAL file that failed to open and, if there is no `SYNCED` file, corrupt records.
   *
   * @throws StoreError STATE_CORRUPT
   */
  async verifyReplay(): Promise<void> {
    const info =
      (await this.#files.readFile(join(this.#directory, 'LOG')).catch(nullIfMissing)) ?? '';
    const isVerified = (await this.#files.readdir(this.#directory)).includes(SYNCED_PATH);
    if (info.includes(SKIPPED.log) || (!isVerified && info.includes(SKIPPED.records)))
      throw corrupt('log');
  }

  /**
   * Makes earlier writes durable. After any failed write or sync, success here no longer proves
   * that, and only a memtable flush does (G2). Calls must not overlap.
   */
  async sync(): Promise<void> {
    const synced: Record<string, Prefix> = {};
    for (const name of await levelLogs(this.#files, this.#directory)) {
      const prefix = await this.#syncLog(name).catch(nullIfMissing);
      if (prefix !== null) synced[name] = prefix;
    }
    const path = join(this.#directory, SYNCED_PATH);
    await withFile(this.#files.open(`${path}.draft`, 'write-or-create', 0o640), async (draft) => {
      await draft.truncate(0);
      await draft.write([Buffer.from(encodeStateRecord(synced))], 0);
      await draft.datasync();
    });
    await this.#files.rename(`${path}.draft`, path);
    // Makes the rename durable, and also the directory entries of new log files.
    await this.#files.syncDirectory(this.#directory);
    this.#synced = synced;
  }

  #syncLog(name: string): Promise<Prefix> {
    return this.#withLog(name, async (file) => {
      const prefix = await extend(file, this.#synced[name] ?? NOTHING, await file.size());
      await file.datasync();
      return prefix;
    });
  }

  #withLog(name: string, work: (file: OpenFile) => Promise<Prefix>): Promise<Prefix> {
    return withFile(this.#files.open(join(this.#directory, name), 'read'), work);
  }
}

/** Returns the length and CRC of the file up to `endBytes` or its end, resuming from `start`. */
async function extend(file: OpenFile, start: Prefix, endBytes: number): Promise<Prefix> {
  let prefix = start;
  for await (const chunk of readChunks(file, start[0], endBytes)) {
    prefix = [prefix[0] + chunk.length, crc32c(chunk, prefix[1])];
  }
  return prefix;
}

function corrupt(file: string): StoreError {
  return new StoreError('STATE_CORRUPT', { store: 'level', file });
}
