import type { Entry, LogPosition } from '../core/message';
import type { LogDisk } from '../disk/log-disk';
import { createMark } from './rebuild-marks';

/** Matches a Raft entry that orders an earlier one skipped. No other entry starts with `\0`. */
const SKIP_ENTRY = /^\0skip (\d+) (\d+)$/;
const MARK = /^skipped-(.+)-\d+-\d+$/;

/** Encodes an operator's order that no replica may apply the log entry at the given position. */
export function encodeSkip({ index, term }: LogPosition): Buffer {
  return Buffer.from(`\0skip ${index} ${term}`);
}

/** The inverse of `encodeSkip`. Returns null for any other log entry. */
export function decodeSkip({ data }: Entry): LogPosition | null {
  const match = data[0] === 0 ? SKIP_ENTRY.exec(Buffer.from(data).toString()) : null;
  return match === null ? null : { index: Number(match[1]), term: Number(match[2]) };
}

/**
 * Records the log entries that an operator has skipped, as empty files beside the log. Replay needs
 * these files because it reaches an entry before the later entry that says to skip it. The entry
 * must stay skipped even if a newer build could apply it.
 */
export class SkippedEntries {
  readonly #disk: LogDisk;
  readonly #group: string;
  readonly #marks: Set<string>;

  private constructor(disk: LogDisk, group: string, marks: readonly string[]) {
    this.#disk = disk;
    this.#group = group;
    this.#marks = new Set(marks);
  }

  static async open(disk: LogDisk, group: string): Promise<SkippedEntries> {
    const marks = (await disk.list()).filter((name) => MARK.exec(name)?.[1] === group);
    return new SkippedEntries(disk, group, marks);
  }

  has(entry: LogPosition): boolean {
    return this.#marks.size > 0 && this.#marks.has(this.#markOf(entry));
  }

  /** Durably records an operator's decision that the state machine must not apply `entry`. */
  async add(entry: LogPosition): Promise<void> {
    const mark = this.#markOf(entry);
    await createMark(this.#disk, mark);
    this.#marks.add(mark);
  }

  #markOf({ index, term }: LogPosition): string {
    return `skipped-${this.#group}-${index}-${term}`;
  }
}
