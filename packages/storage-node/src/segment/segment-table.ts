import type { OpenFile } from '@azimuth/common';
import { descriptorBudget, nullIfMissing } from '@azimuth/common';

import type { Disk } from '../disk/disk';
import type { SegmentKind } from './segment-format';

export const SEGMENT_DIRECTORY = 'segments';
/**
 * The length of a run: a range of consecutive segment numbers. The single-shard segments of a run
 * share one subdirectory and one in-memory entry, as they are too many to track individually. A run
 * is named by its last number, which no segment uses.
 */
export const RUN_LENGTH = 1024;
const FILE_PATTERN = /^(shared|own)-([0-9a-f]{12})\.segment$/;
const TOP_PATTERN = /^(?:(shared)-([0-9a-f]{12})\.segment|run-([0-9a-f]{12}))$/;

export interface SegmentName {
  readonly number: number;
  readonly kind: SegmentKind;
}

/** State of a segment file with many shards or, for kind `own`, a directory of one-shard files. */
export interface Segment extends SegmentName {
  sizeBytes: number;
  /** Total size of the segment's tombstones, the records that mark shards as deleted. */
  tombstoneBytes: number;
  footerBytes: number;
  /** Lowest sequence number of any shard written to the segment; MAX_SAFE_INTEGER if none. */
  minSequence: number;
  /** An open segment accepts new records. A sealed segment never changes. */
  isSealed: boolean;
}

export function newSegment(number: number, kind: SegmentKind): Segment {
  const minSequence = Number.MAX_SAFE_INTEGER;
  const counts = { sizeBytes: 0, tombstoneBytes: 0, footerBytes: 0 };
  return { number, kind, ...counts, minSequence, isSealed: false };
}

export function runOf(number: number): number {
  return number - (number % RUN_LENGTH) + RUN_LENGTH - 1;
}

export function runPath(run: number): string {
  return `${SEGMENT_DIRECTORY}/run-${digitsOf(run)}`;
}

export function segmentPath({ kind, number }: SegmentName): string {
  const directory = kind === 'own' ? runPath(runOf(number)) : SEGMENT_DIRECTORY;
  return `${directory}/${kind}-${digitsOf(number)}.segment`;
}

function digitsOf(number: number): string {
  return number.toString(16).padStart(12, '0');
}

/** Parses the names of segments and segment directories in a listing, ignoring all others. */
function parseNames(names: readonly string[], pattern: RegExp): SegmentName[] {
  return names.flatMap((name) => {
    const match = pattern.exec(name);
    if (match === null) return [];
    const number = Number.parseInt(match[2] ?? match[3] ?? '', 16);
    return { kind: match[1] === 'shared' ? 'shared' : 'own', number };
  });
}

const OPEN_FILES_MAX = 256;

/** How many idle segment files each disk may keep open, in a process with `diskCount` disks. */
export function openFilesMaxOf(descriptorLimit: number, diskCount: number): number {
  return Math.min(
    OPEN_FILES_MAX,
    Math.floor(descriptorBudget('idleSegments', descriptorLimit) / diskCount),
  );
}

interface OpenSegmentFile {
  readonly file: Promise<OpenFile>;
  users: number;
  isDropped: boolean;
}

/** Tracks a disk's segment files, and caches up to `openFilesMax` idle file descriptors. */
export class SegmentTable {
  readonly #disk: Disk;
  readonly #segments = new Map<number, Segment>();
  /** Segments by ascending number. Null when the list must be sorted again. */
  #sorted: readonly Segment[] | null = null;
  /** Open files, least recently used first. */
  readonly #files = new Map<number, OpenSegmentFile>();
  /** The segments that the next startup must rescan, such as those still being written. */
  readonly #unsettled = new Set<number>();
  readonly #openFilesMax: number;
  #nextNumber = 1;
  #usedBytes = 0;

  constructor(disk: Disk, openFilesMax = OPEN_FILES_MAX) {
    this.#disk = disk;
    this.#openFilesMax = openFilesMax;
  }

  /** The total size of the segment files that pack multiple shards. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  get nextNumber(): number {
    return this.#nextNumber;
  }

  /** Allocates a segment number. Crash recovery rescans the segment unless marked complete. */
  takeNumber(): number {
    const number = this.#nextNumber + Number(runOf(this.#nextNumber) === this.#nextNumber);
    this.#nextNumber = number + 1;
    this.unsettle(number);
    return number;
  }

  unsettle(number: number): void {
    this.#unsettled.add(number);
  }

  /** Marks a segment as fully written or removed, so that it is not rescanned after a crash. */
  settle(number: number): void {
    this.#unsettled.delete(number);
  }

  isSettled(number: number): boolean {
    return !this.#unsettled.has(number);
  }

  unsettled(): number[] {
    return [...this.#unsettled];
  }

  /** True when no more segment files will be created in the directory numbered `run`. */
  isRunClosed(run: number): boolean {
    return run < this.#nextNumber && !this.unsettled().some((number) => runOf(number) === run);
  }

  /** Lists the top level: multi-shard segment files, and subdirectories of single-shard ones. */
  async list(): Promise<SegmentName[]> {
    return parseNames(await this.#disk.list(SEGMENT_DIRECTORY), TOP_PATTERN);
  }

  /** Lists, in ascending order, the single-shard segment files in the directory numbered `run`. */
  async listRun(run: number): Promise<SegmentName[]> {
    const names = await this.#disk.list(runPath(run)).catch(nullIfMissing);
    return parseNames(names ?? [], FILE_PATTERN).filter(
      ({ kind, number }) => kind === 'own' && runOf(number) === run,
    );
  }

  /** Prevents reuse of segment numbers up to `number`, which index entries may still refer to. */
  reserveNumber(number: number): void {
    this.#nextNumber = Math.max(this.#nextNumber, number + 1);
  }

  add(segment: Segment): void {
    this.#segments.set(segment.number, segment);
    this.#sorted = null;
    this.#usedBytes += segment.sizeBytes;
  }

  get(number: number): Segment | null {
    return this.#segments.get(number) ?? null;
  }

  all(): readonly Segment[] {
    // The sorted list is cached: it is needed every second, and has thousands of segments.
    this.#sorted ??= [...this.#segments.values()].sort((a, b) => a.number - b.number);
    return this.#sorted;
  }

  resize(segment: Segment, sizeBytes: number): void {
    this.#usedBytes += sizeBytes - segment.sizeBytes;
    segment.sizeBytes = sizeBytes;
  }

  /**
   * Runs `use` with the segment's file, and keeps the file open meanwhile. Returns null when the
   * segment no longer exists; the caller must then look up the shard's new location.
   */
  async withFile<T>(name: SegmentName, use: (file: OpenFile) => Promise<T>): Promise<T | null> {
    const opened = this.acquire(name);
    if (opened === null) return null;
    try {
      const file = await opened.file.catch(nullIfMissing);
      return file === null ? null : await use(file);
    } finally {
      opened.release();
    }
  }

  /** Holds a segment's file open until `release`. If it is gone: null, or `file` rejects. */
  acquire(name: SegmentName): { readonly file: Promise<OpenFile>; release(): void } | null {
    const { kind, number } = name;
    if (kind === 'shared' && !this.#segments.has(number)) return null;
    let opened = this.#files.get(number);
    if (opened === undefined) {
      opened = { file: this.#disk.open(segmentPath(name), 'read'), users: 0, isDropped: false };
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
        else this.#closeIdle();
      },
    };
  }

  /** Deletes a segment file. None of its records may still be needed, even after a crash. */
  async remove(name: SegmentName): Promise<void> {
    this.forget(name.number);
    try {
      await this.#disk.unlink(segmentPath(name)).catch(nullIfMissing);
    } finally {
      const opened = this.#files.get(name.number);
      if (opened !== undefined) this.#drop(name.number, opened);
    }
  }

  forget(number: number): void {
    this.#usedBytes -= this.get(number)?.sizeBytes ?? 0;
    if (this.#segments.delete(number)) this.#sorted = null;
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
