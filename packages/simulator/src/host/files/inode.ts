import type { Random } from '@azimuth/common';

import { endOf, FileContent, sliceOf } from './file-content';
import type { ContentChange } from './file-content';

const SECTOR_BYTES = 512;
/** Maximum unsynced changes per file. Beyond it, the kernel writes back the oldest. */
const UNSYNCED_CHANGES_MAX = 4096;

export type Inode = FileInode | DirectoryInode;

/** A directory, as processes see it and as it is on the device. */
export class DirectoryInode {
  readonly kind = 'directory';
  readonly number: number;
  entries = new Map<string, Inode>();
  readonly durableEntries = new Map<string, Inode>();

  constructor(number: number) {
    this.number = number;
  }
}

/** A regular file, as it is in the page cache and as it is on the device. */
export class FileInode {
  readonly kind = 'file';
  readonly number: number;
  content: FileContent;
  modifiedMs = 0;
  /** The number of hard links and open descriptors. The file occupies space while it has any. */
  referenceCount = 0;
  /** The number of changes so far. */
  version = 0;
  readonly #durable: FileContent;
  readonly #unsynced: ContentChange[] = [];

  constructor(number: number, durable = new FileContent()) {
    this.number = number;
    this.content = durable.copy();
    this.#durable = durable.copy();
  }

  apply(change: ContentChange): void {
    this.content.apply(change);
    this.#unsynced.push(change);
    this.version += 1;
    this.sync(this.version - UNSYNCED_CHANGES_MAX);
  }

  /** Makes the file's first `version` changes durable. */
  sync(version: number): void {
    for (const change of this.markClean(version)) this.#durable.apply(change);
  }

  /** Takes the changes up to `version` off the unsynced list. The caller persists or drops them. */
  markClean(version: number): ContentChange[] {
    return this.#unsynced.splice(0, this.#unsynced.length - (this.version - version));
  }

  flip(offsetBytes: number, mask: number): void {
    for (const each of [this.content, this.#durable]) each.flip(offsetBytes, mask);
  }

  /** Loses, keeps or tears each unsynced change, independently of the others. */
  losePower(random: Random): void {
    for (const change of this.markClean(this.version)) {
      for (const part of survivingParts(change, this.#durable.sizeBytes, random)) {
        this.#durable.apply(part);
      }
    }
    this.content = this.#durable.copy();
  }
}

function survivingParts(change: ContentChange, sizeBytes: number, random: Random): ContentChange[] {
  const fate = random.below(4);
  if (fate === 0) return [];
  if (fate === 1 || 'sizeBytes' in change) return [change];
  const anyOffset = (): number => change.offsetBytes + random.below(change.bytes.length + 1);
  const anySector = (): number => Math.round(anyOffset() / SECTOR_BYTES) * SECTOR_BYTES;
  switch (random.below(5)) {
    case 0:
      return [sliceOf(change, 0, anySector())];
    case 1:
      return [sliceOf(change, anySector(), Infinity)];
    case 2:
      return [sliceOf(change, 0, anySector()), sliceOf(change, anySector(), Infinity)];
    case 3:
      // The new size reached the device before the data, so the file ends in zeros.
      return [sliceOf(change, 0, anySector()), { sizeBytes: Math.max(sizeBytes, endOf(change)) }];
    default:
      // Not every device writes a sector atomically.
      return [sliceOf(change, 0, anyOffset())];
  }
}
