import { join } from 'node:path';

import { required } from '@azimuth/common';
import type { FileSystem, OpenFile } from '@azimuth/common';
import { CURRENT_NAME, LevelManifest, OrderedMap } from '@azimuth/kv';

import {
  corruption,
  decodeChanges,
  encodeChanges,
  encodeEdit,
  frameRecord,
  readRecords,
} from './kv-format';
import type { Change, VersionEdit } from './kv-format';

export const ENGINE_FILE = /^(CURRENT|LOG|MANIFEST-\d+|\d+\.(log|ldb|dbtmp))$/;

/**
 * The files of a log-structured merge tree with one level. It syncs what LevelDB 1.20 syncs and no
 * more: tables and the manifest, but never a log. One call at a time.
 */
export class LsmFiles {
  /** The size of each table by its number. A higher number has newer records. */
  readonly tables = new Map<number, number>();
  readonly #files: FileSystem;
  readonly #directory: string;
  /** The changes that are in no table. */
  readonly #memtable = new Map<string, string | null>();
  #lastNumber = 0;
  #log: LogWriter | null = null;
  #manifest: LogWriter | null = null;

  constructor(files: FileSystem, directory: string) {
    this.#files = files;
    this.#directory = directory;
  }

  /** Replays the logs into a table, and starts a new log and a new manifest. */
  async recover(): Promise<void> {
    const names = await this.#files.readdir(this.#directory);
    const { tables, logNumber } = await this.#readManifest(names);
    this.#lastNumber = Math.max(logNumber, ...names.map(numberOf));
    await this.#replay(
      names.filter((name) => name.endsWith('.log') && numberOf(name) >= logNumber),
    );
    const added = [...tables, ...(await this.#writeTable([...this.#memtable]))];
    this.#memtable.clear();
    await this.rotateLog();
    this.#manifest = await this.#createLog('MANIFEST');
    await this.#commit([], added);
    const { number } = this.#manifest;
    const draft = this.#path(nameOf(number, 'dbtmp'));
    await this.#files.writeFile(draft, `${nameOf(number, 'MANIFEST')}\n`, { flush: true });
    await this.#files.rename(draft, this.#path(CURRENT_NAME));
    await this.#removeObsolete();
  }

  /** Reads all tables from the disk, and returns their content. */
  async load(): Promise<OrderedMap> {
    const content = new OrderedMap();
    for (const [number, sizeBytes] of this.tables) {
      const bytes = await this.#files.readFile(this.#path(nameOf(number, 'ldb')));
      if (bytes.length < sizeBytes) throw corruption('truncated table');
      for (const change of decodeChanges(bytes.subarray(0, sizeBytes))) content.set(...change);
    }
    return content;
  }

  async append(changes: readonly Change[]): Promise<void> {
    await required(this.#log, 'log').append(encodeChanges(changes));
    for (const change of changes) this.#memtable.set(...change);
  }

  async rotateLog(): Promise<void> {
    const old = this.#log;
    this.#log = await this.#createLog('log');
    await old?.file.close();
  }

  /** Moves the memtable into a table. Call it right after `rotateLog`. */
  async flush(): Promise<void> {
    await this.#commit([], await this.#writeTable([...this.#memtable]));
    this.#memtable.clear();
    await this.#removeObsolete();
  }

  /** Merges all tables into one. Returns the content as reread from disk, with any corruption. */
  async compact(): Promise<OrderedMap> {
    const content = await this.load();
    await this.#commit([...this.tables.keys()], await this.#writeTable([...content.entries()]));
    await this.#removeObsolete();
    for (const change of this.#memtable) content.set(...change);
    return content;
  }

  async close(): Promise<void> {
    await Promise.allSettled([this.#log?.file.close(), this.#manifest?.file.close()]);
  }

  async #readManifest(names: readonly string[]): Promise<LevelManifest> {
    const manifest = new LevelManifest();
    if (!names.includes(CURRENT_NAME)) return manifest;
    const current = (await this.#files.readFile(this.#path(CURRENT_NAME))).toString('latin1');
    if (!current.endsWith('\n')) throw corruption('CURRENT file does not end with newline');
    manifest.append(await this.#files.readFile(this.#path(current.slice(0, -1))));
    if (manifest.logNumber === 0) throw corruption('no log number in the manifest');
    for (const number of manifest.tables.keys()) {
      if (!names.includes(nameOf(number, 'ldb'))) throw corruption('missing files');
    }
    return manifest;
  }

  /** Replays logs into the memtable. Like LevelDB, skips corruption and notes it only in `LOG`. */
  async #replay(logs: readonly string[]): Promise<void> {
    let info = '';
    for (const name of logs) {
      const log = await this.#files.readFile(this.#path(name)).catch(() => null);
      if (log === null) info += `Ignoring error: ${name}\n`;
      const onDrop = (): void => void (info += `(ignoring error) ${name}: dropping bytes\n`);
      for (const record of log === null ? [] : readRecords(log, onDrop)) {
        for (const change of decodeChanges(record)) this.#memtable.set(...change);
      }
    }
    await this.#files.writeFile(this.#path('LOG'), info).catch(() => undefined);
  }

  async #writeTable(changes: readonly Change[]): Promise<VersionEdit['added']> {
    if (changes.length === 0) return [];
    const number = (this.#lastNumber += 1);
    const [path, bytes] = [this.#path(nameOf(number, 'ldb')), encodeChanges(changes)];
    await this.#files.writeFile(path, bytes, { flush: true }).catch(async (error: unknown) => {
      await this.#files.unlink(path).catch(() => undefined);
      throw error;
    });
    return [[number, bytes.length]];
  }

  async #commit(deleted: VersionEdit['deleted'], added: VersionEdit['added']): Promise<void> {
    const manifest = required(this.#manifest, 'manifest');
    const logNumber = required(this.#log, 'log').number;
    await manifest.append(encodeEdit({ logNumber, deleted, added }));
    await this.#files.syncDirectory(this.#directory);
    await manifest.file.datasync();
    for (const number of deleted) this.tables.delete(number);
    for (const table of added) this.tables.set(...table);
  }

  async #removeObsolete(): Promise<void> {
    const live = [0, this.#log?.number, this.#manifest?.number, ...this.tables.keys()];
    for (const name of await this.#files.readdir(this.#directory).catch(() => [])) {
      if (live.includes(numberOf(name))) continue;
      await this.#files.unlink(this.#path(name)).catch(() => undefined);
    }
  }

  async #createLog(kind: 'log' | 'MANIFEST'): Promise<LogWriter> {
    const number = (this.#lastNumber += 1);
    return new LogWriter(
      number,
      await this.#files.open(this.#path(nameOf(number, kind)), 'create'),
    );
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }
}

/** Appends log records. As in LevelDB, those appended after a torn write may be unreadable. */
class LogWriter {
  readonly number: number;
  readonly file: OpenFile;
  #framedBytes = 0;
  /** The log's size; null while unknown, after a failed write. */
  #sizeBytes: number | null = 0;

  constructor(number: number, file: OpenFile) {
    this.number = number;
    this.file = file;
  }

  async append(record: Buffer): Promise<void> {
    const offsetBytes = this.#sizeBytes ?? (await this.file.size());
    const bytes = frameRecord(record, this.#framedBytes);
    this.#framedBytes += bytes.length;
    this.#sizeBytes = null;
    await this.file.write([bytes], offsetBytes);
    this.#sizeBytes = offsetBytes + bytes.length;
  }
}

function nameOf(number: number, kind: 'log' | 'ldb' | 'dbtmp' | 'MANIFEST'): string {
  const digits = String(number).padStart(6, '0');
  return kind === 'MANIFEST' ? `${kind}-${digits}` : `${digits}.${kind}`;
}

/** The number in an engine file's name; 0 without one, and for foreign files. */
function numberOf(name: string): number {
  return ENGINE_FILE.test(name) ? Number(name.replace(/\D/g, '')) : 0;
}
