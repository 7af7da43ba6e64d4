import { createReadStream } from 'node:fs';
import { link, mkdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { hasCode, isOutOfSpace, levelLogs, StoreError } from '@azimuth/common';

import { existing } from '../../disk/file-log-disk';
import type { KeptFile, StateFile } from '../../snapshot/state-files';
import { LevelManifest } from './level-manifest';

const TABLE = /^\d+\.ldb$/;
const MANIFEST = /^MANIFEST-\d+$/;

export function isTable(name: string): boolean {
  return TABLE.test(name);
}

/**
 * Lists the files of a LevelDB store from its opening to its closing. Tables never change. The
 * manifest and the logs only grow, and each opening begins new ones.
 *
 * @see https://github.com/google/leveldb/blob/1.20/doc/impl.md
 */
export class LevelFiles {
  readonly #store: string;
  readonly #manifest = new LevelManifest();

  constructor(store: string) {
    this.#store = store;
  }

  /** Nobody may write, but compactions go on. @throws StoreError as `StateMachine.listFiles` */
  async list(): Promise<readonly StateFile[]> {
    const fileOf = (name: string, sizeBytes: number): StateFile => {
      return { name, sizeBytes, address: join(this.#store, name) };
    };
    // Before the manifest is read, because LevelDB deletes a log only after it has said so there.
    const logs = await levelLogs(this.#store);
    const manifestName = await this.#readManifest();
    const { sizeBytes, tables, logNumber } = this.#manifest;
    const files = [fileOf(manifestName, sizeBytes)];
    for (const name of logs.filter((each) => Number.parseInt(each, 10) >= logNumber)) {
      files.push(fileOf(name, (await existing(stat(join(this.#store, name)))).size));
    }
    for (const [number, size] of tables) {
      files.push(fileOf(`${String(number).padStart(6, '0')}.ldb`, size));
    }
    return files;
  }

  /** Reads the manifest anew, and compares it with what was read before. */
  async verifyManifest(): Promise<void> {
    const { sizeBytes } = this.#manifest;
    const again = new LevelFiles(this.#store);
    await again.#readManifest();
    if (again.#manifest.sizeBytes < sizeBytes)
      throw new StoreError('STATE_CORRUPT', { store: 'level', file: 'MANIFEST' });
  }

  /** Returns its name. */
  async #readManifest(): Promise<string> {
    const name = (await readFile(join(this.#store, 'CURRENT'), 'latin1')).trim();
    if (!MANIFEST.test(name))
      throw new StoreError('STATE_CORRUPT', { store: 'level', file: 'CURRENT' });
    const manifest = this.#manifest;
    let rest = Buffer.alloc(0);
    for await (const chunk of createReadStream(join(this.#store, name), {
      start: manifest.sizeBytes,
    })) {
      const before = manifest.sizeBytes;
      rest = Buffer.concat([rest, chunk as Buffer]);
      manifest.append(rest);
      rest = rest.subarray(manifest.sizeBytes - before);
    }
    return name;
  }
}

/**
 * Creates the directory `store` from the files of a snapshot. It copies and verifies the manifest
 * and the logs, because they may have grown, and LevelDB skips damaged parts of a log in silence.
 *
 * @throws StoreError STATE_CORRUPT, DISK_FULL
 */
export async function createStore(store: string, files: readonly KeptFile[]): Promise<void> {
  try {
    await mkdir(store);
    for (const file of files) {
      const path = join(store, file.name);
      if (isTable(file.name)) await existing(link(file.address as string, path));
      else await writeFile(path, file.read());
    }
    const manifest = files.find(({ name }) => MANIFEST.test(name));
    if (manifest === undefined) throw new StoreError('NOT_FOUND', { path: 'MANIFEST' });
    await writeFile(join(store, 'CURRENT'), `${manifest.name}\n`);
  } catch (error) {
    if (hasCode(error, 'NOT_FOUND')) throw new StoreError('STATE_CORRUPT', error.detail, error);
    throw isOutOfSpace(error) ? new StoreError('DISK_FULL', {}, error) : error;
  }
}
