import { join } from 'node:path';

import { existing, hasCode, isOutOfSpace, nullIfMissing, StoreError } from '@azimuth/common';
import type { FileSystem } from '@azimuth/common';

import { readChunks, withFile, writeChunks } from './file-io';
import { BLOCK_BYTES, isIntactLog } from './level-log';
import { LevelManifest } from './level-manifest';

const TABLE = /^\d+\.ldb$/;
const MANIFEST = /^MANIFEST-\d+$/;

/** The file that names the manifest. Every database has it. */
export const CURRENT_NAME = 'CURRENT';

/** A file of a checkpoint. It may grow or be deleted, but its first `sizeBytes` never change. */
export interface KvFile {
  readonly name: string;
  readonly sizeBytes: number;
  readonly path: string;
  /**
   * Verifies the file's checksums from `fromBytes` on. `linkPath` is the caller's hard link to the
   * file. Set only for write-ahead logs, whose corrupt records LevelDB would skip silently.
   */
  readonly isIntact?: (linkPath: string, fromBytes: number) => Promise<boolean>;
}

/** A checkpoint file to restore from. `read` yields its first `sizeBytes`, and verifies them. */
interface PreservedFile extends KvFile {
  read(): AsyncIterable<Buffer>;
}

/** Lists a database's log files. LevelDB deletes one once a durable table has its records. */
export async function levelLogs(files: FileSystem, directory: string): Promise<string[]> {
  return (await files.readdir(directory)).filter((name) => /^\d+\.log$/.test(name));
}

/** True for the name of a table: an immutable file that a compaction may replace. */
export function isTable(name: string): boolean {
  return TABLE.test(name);
}

/**
 * Lists the files of an open LevelDB store. Use a new instance each time the store is opened, as
 * that starts a new manifest and log. Those only grow, and tables never change.
 *
 * @see https://github.com/google/leveldb/blob/1.20/doc/impl.md
 */
export class LevelFiles {
  readonly #files: FileSystem;
  readonly #store: string;
  readonly #manifest = new LevelManifest();

  constructor(files: FileSystem, store: string) {
    this.#files = files;
    this.#store = store;
  }

  /** Lists the manifest, live logs and tables of a checkpoint. See `KvDirectory.checkpoint`. */
  async list(): Promise<readonly KvFile[]> {
    const fileOf = (name: string, sizeBytes: number): KvFile => {
      return { name, sizeBytes, path: join(this.#store, name) };
    };
    // List the logs before reading the manifest. In the other order, LevelDB could flush and delete
    // a log in between, and the checkpoint would have neither that log nor its new table.
    const logs = await levelLogs(this.#files, this.#store);
    const manifestName = await this.#readManifest();
    const { sizeBytes, tables, logNumber } = this.#manifest;
    const files = [fileOf(manifestName, sizeBytes)];
    for (const name of logs.filter((each) => Number.parseInt(each, 10) >= logNumber)) {
      const { sizeBytes: endBytes } = await existing(this.#files.stat(join(this.#store, name)));
      files.push({
        ...fileOf(name, endBytes),
        isIntact: (linkPath, fromBytes) => this.#isLogIntact(linkPath, fromBytes, endBytes),
      });
    }
    for (const [number, size] of tables) {
      files.push(fileOf(`${String(number).padStart(6, '0')}.ldb`, size));
    }
    return files;
  }

  #isLogIntact(path: string, fromBytes: number, endBytes: number): Promise<boolean> {
    return withFile(this.#files.open(path, 'read'), async (file) => {
      // Start at a block boundary, so that no fragment spans two chunks.
      for await (const chunk of readChunks(file, fromBytes - (fromBytes % BLOCK_BYTES), endBytes))
        if (!isIntactLog(chunk)) return false;
      return true;
    });
  }

  /** Rereads the manifest. Throws STATE_CORRUPT if less of it is valid than before. */
  async verifyManifest(): Promise<void> {
    const { sizeBytes } = this.#manifest;
    const again = new LevelFiles(this.#files, this.#store);
    await again.#readManifest();
    if (again.#manifest.sizeBytes < sizeBytes)
      throw new StoreError('STATE_CORRUPT', { store: 'level', file: 'MANIFEST' });
  }

  /** Parses the new records of the current manifest, and returns its file name. */
  async #readManifest(): Promise<string> {
    const current = await this.#files
      .readFile(join(this.#store, CURRENT_NAME))
      .catch(nullIfMissing);
    const name = current?.toString('latin1').trim() ?? '';
    const opened = MANIFEST.test(name)
      ? await this.#files.open(join(this.#store, name), 'read').catch(nullIfMissing)
      : null;
    if (opened === null) throw new StoreError('STATE_CORRUPT', { store: 'level', file: 'CURRENT' });
    const manifest = this.#manifest;
    let rest = Buffer.alloc(0);
    await withFile(Promise.resolve(opened), async (file) => {
      for await (const chunk of readChunks(file, manifest.sizeBytes, await file.size())) {
        const before = manifest.sizeBytes;
        rest = Buffer.concat([rest, chunk]);
        manifest.append(rest);
        rest = rest.subarray(manifest.sizeBytes - before);
      }
    });
    return name;
  }
}

/**
 * Creates the LevelDB directory `store` from a checkpoint. Tables are hard-linked. The manifest and
 * logs are copied, because they may have been appended to since the checkpoint. They are also
 * verified, because LevelDB would silently skip corrupt parts of a log.
 *
 * @throws StoreError STATE_CORRUPT, DISK_FULL
 */
export async function restoreCheckpoint(
  files: FileSystem,
  store: string,
  checkpoint: readonly PreservedFile[],
): Promise<void> {
  try {
    await files.mkdir(store);
    for (const file of checkpoint) {
      const path = join(store, file.name);
      if (isTable(file.name)) await existing(files.link(file.path, path));
      else
        await withFile(files.open(path, 'create', 0o666), (copy) => writeChunks(copy, file.read()));
    }
    const manifest = checkpoint.find(({ name }) => MANIFEST.test(name));
    if (manifest === undefined) throw new StoreError('NOT_FOUND', { path: 'MANIFEST' });
    await files.writeFile(join(store, CURRENT_NAME), `${manifest.name}\n`);
  } catch (error) {
    if (hasCode(error, 'NOT_FOUND')) throw new StoreError('STATE_CORRUPT', error.detail, error);
    throw isOutOfSpace(error) ? new StoreError('DISK_FULL', {}, error) : error;
  }
}
