import { createReadStream } from 'node:fs';
import { open, readFile } from 'node:fs/promises';
import { join } from 'node:path';

import { levelLogs, StoreError } from '@azimuth/common';
import { crc32c } from '@node-rs/crc32';

import { nullIfMissing } from '../disk/disk';
import { FileDisk } from '../disk/file-disk';
import { encodeSealed, readSealed, replaceFile } from '../disk/replace-file';

const SYNCED_PATH = 'SYNCED';
/** What `DBImpl::RecoverLogFile` of LevelDB 1.20 logs when it skips data. */
const SKIPPED = { log: 'Ignoring error', records: '(ignoring error)' };

/** The first bytes of a log file. */
type Prefix = readonly [sizeBytes: number, checksum: number];

const NOTHING: Prefix = [0, 0];

/**
 * Makes a LevelDB durable through its log files. A flush would do that too, but after each new
 * table, lookups make LevelDB rewrite all others.
 *
 * G1 A start of LevelDB skips damaged parts of a log in silence. So a file has the length and the
 *    checksum of what was synced, and a start compares them first.
 * G2 After a failed write, a log may hide later records behind half of one. After a failed sync, a
 *    second one may succeed without the data. Only a flush helps then.
 */
export class SyncedLogs {
  readonly #directory: string;
  readonly #disk: FileDisk;
  #synced: Readonly<Record<string, Prefix>> = {};

  /** Use one object for one opening of the database. */
  constructor(directory: string) {
    this.#directory = directory;
    this.#disk = new FileDisk(directory);
  }

  /** G1. Call it before LevelDB opens. @throws StoreError STATE_CORRUPT */
  async verify(): Promise<void> {
    const names = (await this.#disk.list('').catch(nullIfMissing)) ?? [];
    if (!names.includes(SYNCED_PATH)) return;
    const synced = await readSealed(this.#disk, SYNCED_PATH);
    if (synced === null) throw damaged(SYNCED_PATH);
    for (const [name, prefix] of Object.entries(synced) as [string, Prefix][]) {
      const found = await this.#extend(name, NOTHING, prefix[0]).catch(nullIfMissing);
      if (found !== null && String(found) !== String(prefix)) throw damaged(name);
    }
  }

  /**
   * Covers what `verify` cannot see: a log that LevelDB failed to open, and corruption when the
   * checksums are missing. LevelDB admits to both only in its info log. Call it after LevelDB
   * opens.
   *
   * @throws StoreError STATE_CORRUPT
   */
  async verifyReplay(): Promise<void> {
    const info =
      (await readFile(join(this.#directory, 'LOG'), 'latin1').catch(nullIfMissing)) ?? '';
    const isVerified = (await this.#disk.list('')).includes(SYNCED_PATH);
    if (info.includes(SKIPPED.log) || (!isVerified && info.includes(SKIPPED.records)))
      throw damaged('log');
  }

  /** Resolves when all earlier writes survive a power cut. One call at a time. See G2. */
  async sync(): Promise<void> {
    const synced: Record<string, Prefix> = {};
    for (const name of await levelLogs(this.#directory)) {
      const prefix = await this.#syncLog(name).catch(nullIfMissing);
      if (prefix !== null) synced[name] = prefix;
    }
    // This also syncs the names of the logs.
    await replaceFile(this.#disk, SYNCED_PATH, encodeSealed(synced));
    this.#synced = synced;
  }

  async #syncLog(name: string): Promise<Prefix> {
    const file = await open(join(this.#directory, name));
    try {
      const prefix = await this.#extend(
        name,
        this.#synced[name] ?? NOTHING,
        (await file.stat()).size,
      );
      await file.datasync();
      return prefix;
    } finally {
      await file.close();
    }
  }

  /** Continues a prefix up to `endBytes`, or to the end of the file. */
  async #extend(name: string, [sizeBytes, checksum]: Prefix, endBytes: number): Promise<Prefix> {
    if (sizeBytes >= endBytes) return [sizeBytes, checksum];
    const range = { start: sizeBytes, end: endBytes - 1, highWaterMark: 1024 * 1024 };
    let prefix: Prefix = [sizeBytes, checksum];
    for await (const chunk of createReadStream(
      join(this.#directory, name),
      range,
    ) as AsyncIterable<Buffer>) {
      prefix = [prefix[0] + chunk.length, crc32c(chunk, prefix[1])];
    }
    return prefix;
  }
}

function damaged(file: string): StoreError {
  return new StoreError('STATE_CORRUPT', { store: 'shard index', file });
}
