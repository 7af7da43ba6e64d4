import { StoreError } from '@azimuth/common';

import { BLOCK_BYTES, HEADER_BYTES, isIntactFragment } from './level-log';

const FRAGMENT = { full: 1, last: 4 };
/** The fields of a `VersionEdit` by tag. `n` is a varint, and `s` a string with its length. */
const FIELDS: Readonly<Record<number, string>> = {
  1: 's',
  2: 'n',
  3: 'n',
  4: 'n',
  5: 'ns',
  6: 'nn',
  7: 'nnnss',
  9: 'n',
};
const TAG = { logNumber: 2, deletedTable: 6, newTable: 7 };

/**
 * Parses LevelDB's append-only `MANIFEST` to find the live tables. Pure. A directory listing would
 * add a compaction's unfinished tables, which LevelDB would overwrite after restoring a snapshot.
 *
 * @see https://github.com/google/leveldb/blob/1.20/doc/log_format.md
 * @see https://github.com/google/leveldb/blob/1.20/db/version_edit.cc
 */
export class LevelManifest {
  /** Bytes parsed so far: the end of the last complete record. */
  sizeBytes = 0;
  /** Number of the oldest LevelDB log file whose writes are not yet flushed to a table. */
  logNumber = 0;
  /** The size of each table of the store, by number. */
  readonly tables = new Map<number, number>();

  /**
   * Parses the whole records in `bytes`, the file's content from offset `this.sizeBytes` on.
   * @throws StoreError STATE_CORRUPT
   */
  append(bytes: Buffer): void {
    const start = this.sizeBytes;
    let fragments: Buffer[] = [];
    for (let at = 0; ;) {
      const restBytes = BLOCK_BYTES - ((start + at) % BLOCK_BYTES);
      if (restBytes < HEADER_BYTES) at += restBytes;
      if (at + HEADER_BYTES > bytes.length) return;
      const end = at + HEADER_BYTES + bytes.readUInt16LE(at + 4);
      if (end > bytes.length) return;
      if (!isIntactFragment(bytes, at, end)) throw corrupt();
      fragments.push(bytes.subarray(at + HEADER_BYTES, end));
      if (bytes[at + 6] === FRAGMENT.full || bytes[at + 6] === FRAGMENT.last) {
        this.#apply(Buffer.concat(fragments));
        fragments = [];
        this.sizeBytes = start + end;
      }
      at = end;
    }
  }

  #apply(edit: Buffer): void {
    let at = 0;
    const read = (kind: string): number => {
      let value = 0;
      for (let scale = 1, byte = 0x80; byte >= 0x80; scale *= 0x80) {
        byte = edit[at++] ?? 0;
        value += (byte & 0x7f) * scale;
      }
      if (kind === 's') at += value;
      return value;
    };
    while (at < edit.length) {
      const tag = read('n');
      const fields = FIELDS[tag];
      if (fields === undefined) throw corrupt();
      const [first = 0, number = 0, sizeBytes = 0] = Array.from(fields, read);
      if (tag === TAG.logNumber) this.logNumber = first;
      if (tag === TAG.deletedTable) this.tables.delete(number);
      if (tag === TAG.newTable) this.tables.set(number, sizeBytes);
    }
  }
}

function corrupt(): StoreError {
  return new StoreError('STATE_CORRUPT', { store: 'level', file: 'MANIFEST' });
}
