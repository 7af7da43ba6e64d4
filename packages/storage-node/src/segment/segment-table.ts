import { required } from '@azimuth/common';

import { nullIfMissing } from '../disk/disk';
import type { Disk, DiskFile } from '../disk/disk';
import type { SegmentKind } from './segment-format';

export const SEGMENT_DIRECTORY = 'segments';
const NAME_PATTERN = /^(shared|own)-([0-9a-f]{12})\.segment$/;

/** The in-memory description of a segment. */
export interface Segment {
  readonly number: number;
  readonly kind: SegmentKind;
  sizeBytes: number;
  /** Bytes of records that the index points to. */
  liveBytes: number;
  /** Bytes of tombstones. A tombstone stays until no segment holds an older record of any shard. */
  tombstoneBytes: number;
  /**
   * Smallest sequence of all shard records in it, including dead ones. Without any: the greatest
   * safe integer.
   */
  minSequence: number;
  /** An open segment accepts new records. A sealed segment never changes. */
  isSealed: boolean;
}

export function segmentPath(segment: Pick<Segment, 'kind' | 'number'>): string {
  const name = segment.number.toString(16).padStart(12, '0');
  return `${SEGMENT_DIRECTORY}/${segment.kind}-${name}.segment`;
}

/** Returns null if the name is not a segment's name. */
export function parseSegmentName(
  name: string,
): { readonly kind: SegmentKind; readonly number: number } | null {
  const match = NAME_PATTERN.exec(name);
  if (match === null) return null;
  return { kind: match[1] as SegmentKind, number: Number.parseInt(match[2] ?? '', 16) };
}

interface OpenSegmentFile {
  readonly file: Promise<DiskFile>;
  users: number;
  isDropped: boolean;
}

/**
 * All segments of a disk and their open files. Closes unused files when more than `openFilesMax`
 * are open.
 */
export class SegmentTable {
  readonly #disk: Disk;
  readonly #segments = new Map<number, Segment>();
  /** Segments by ascending number. Null when the list must be sorted again. */
  #sorted: readonly Segment[] | null = null;
  /** Open files, least recently used first. */
  readonly #files = new Map<number, OpenSegmentFile>();
  readonly #openFilesMax: number;
  #nextNumber = 1;
  #usedBytes = 0;

  constructor(disk: Disk, openFilesMax: number) {
    this.#disk = disk;
    this.#openFilesMax = openFilesMax;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /**
   * Returns a number greater than the number of every current and earlier segment since the start.
   */
  takeNumber(): number {
    const number = this.#nextNumber;
    this.#nextNumber += 1;
    return number;
  }

  /** Reserves a segment number that an index entry names, even if that segment no longer exists. */
  reserveNumber(number: number): void {
    this.#nextNumber = Math.max(this.#nextNumber, number + 1);
  }

  add(segment: Segment): void {
    this.#segments.set(segment.number, segment);
    this.#sorted = null;
    this.#usedBytes += segment.sizeBytes;
    this.reserveNumber(segment.number);
  }

  get(number: number): Segment | null {
    return this.#segments.get(number) ?? null;
  }

  require(number: number): Segment {
    return required(this.#segments.get(number), `segment ${number}`);
  }

  /** Ascending by number. */
  all(): readonly Segment[] {
    // Cached, because callers ask every second and a disk has many thousands of segments.
    this.#sorted ??= [...this.#segments.values()].sort((a, b) => a.number - b.number);
    return this.#sorted;
  }

  resize(segment: Segment, sizeBytes: number): void {
    this.#usedBytes += sizeBytes - segment.sizeBytes;
    segment.sizeBytes = sizeBytes;
  }

  /**
   * Runs `use` with the segment's file, and keeps the file open meanwhile. Returns null when the
   * segment no longer exists; the caller must then look up the shard's new place.
   */
  async withFile<T>(number: number, use: (file: DiskFile) => Promise<T>): Promise<T | null> {
    const opened = this.acquire(number);
    if (opened === null) return null;
    try {
      const file = await opened.file.catch(nullIfMissing);
      return file === null ? null : await use(file);
    } finally {
      opened.release();
    }
  }

  /** Like `withFile`, for a caller that reads in several steps. The caller must call `release`. */
  acquire(number: number): { readonly file: Promise<DiskFile>; release(): void } | null {
    const segment = this.#segments.get(number);
    if (segment === undefined) return null;
    let opened = this.#files.get(number);
    if (opened === undefined) {
      opened = { file: this.#disk.open(segmentPath(segment), 'read'), users: 0, isDropped: false };
      opened.file.catch(() => this.#files.delete(number));
    }
    this.#files.delete(number);
    this.#files.set(number, opened);
    opened.users += 1;
    this.#closeIdle();
    const held = opened;
    let isHeld = true;
    return {
      file: held.file,
      release: () => {
        if (!isHeld) return;
        isHeld = false;
        held.users -= 1;
        if (held.isDropped && held.users === 0) closeQuietly(held);
      },
    };
  }

  /** Removes a segment. All its records must be superseded, or durably dead. */
  async remove(segment: Segment): Promise<void> {
    this.#segments.delete(segment.number);
    this.#sorted = null;
    this.#usedBytes -= segment.sizeBytes;
    const opened = this.#files.get(segment.number);
    if (opened !== undefined) this.#drop(segment.number, opened);
    await this.#disk.unlink(segmentPath(segment)).catch(nullIfMissing);
  }

  async close(): Promise<void> {
    for (const [number, opened] of [...this.#files]) this.#drop(number, opened);
    await Promise.resolve();
  }

  #closeIdle(): void {
    for (const [number, opened] of this.#files) {
      if (this.#files.size <= this.#openFilesMax) return;
      if (opened.users === 0) this.#drop(number, opened);
    }
  }

  #drop(number: number, opened: OpenSegmentFile): void {
    this.#files.delete(number);
    opened.isDropped = true;
    if (opened.users === 0) closeQuietly(opened);
  }
}

/** Ignores errors, because closing a file that was only read cannot lose data. */
function closeQuietly(opened: OpenSegmentFile): void {
  opened.file.then((file) => file.close()).catch(() => undefined);
}
