import { decodeRecord, encodeRecord } from '@azimuth/proto';
import type { Command, FailedEntry } from '@azimuth/proto';

import type { CommittedEntry } from '../driver/state-machine';

/**
 * The format of a log entry: `[time, command, format, hasTimedIds]` in MessagePack. The last two
 * fields make all replicas apply an entry alike, whichever release wrote it. The format says how
 * the answer is stored. 1: in a page of the ledger. Absent: in its own record. Without
 * `hasTimedIds`, a new version is ordered by its log index (O4 in `version-order.ts`).
 */
const FORMAT_PAGED = 1;
/** MessagePack markers of an array with four elements, of booleans and of a float64. */
const ARRAY_OF_4 = 0x94;
const FALSE = 0xc2;
const TRUE = 0xc3;
const FLOAT64 = 0xcb;
const HEAD_BYTES = 10;
const ERROR_LENGTH_MAX = 500;

export interface DecodedEntry {
  /** The leader's time. */
  readonly nowMs: number;
  readonly command: Command;
  readonly isPaged: boolean;
  readonly hasTimedIds: boolean;
}

type EntryFields = [nowMs: number, command: Command, format?: number, hasTimedIds?: boolean];

export function encodeEntry(nowMs: number, command: Command, hasTimedIds = true): Buffer {
  return encodeRecord([nowMs, command, FORMAT_PAGED, hasTimedIds] satisfies EntryFields);
}

/**
 * Like {@link encodeEntry} for an encoded command: copies its bytes instead of encoding it again.
 */
export function encodeEntryOf(nowMs: number, commandBytes: Uint8Array, hasTimedIds = true): Buffer {
  const entry = Buffer.allocUnsafe(HEAD_BYTES + commandBytes.length + 2);
  entry[0] = ARRAY_OF_4;
  entry[1] = FLOAT64;
  entry.writeDoubleBE(nowMs, 2);
  entry.set(commandBytes, HEAD_BYTES);
  entry[entry.length - 2] = FORMAT_PAGED;
  entry[entry.length - 1] = hasTimedIds ? TRUE : FALSE;
  return entry;
}

export function decodeEntry(data: Uint8Array): DecodedEntry {
  const [nowMs, command, format, hasTimedIds = false] = decodeRecord(data) as EntryFields;
  return { nowMs, command, isPaged: format === FORMAT_PAGED, hasTimedIds };
}

/** Describes an entry that could not be applied. It shows no other argument: some are secret. */
export function describeFailure(
  { index, term, data }: CommittedEntry,
  cause: unknown,
): FailedEntry {
  const failure = { index, term, error: String(cause).slice(0, ERROR_LENGTH_MAX) };
  try {
    const { name, args } = decodeEntry(data).command;
    const { bucketId, key } = args as { readonly bucketId?: string; readonly key?: string };
    const address = JSON.stringify({ bucketId, key });
    return { ...failure, command: bucketId === undefined ? name : `${name} ${address}` };
  } catch {
    return { ...failure, command: 'unreadable command' };
  }
}

/** Finds the encoded command in the requests that propose to one group. */
export class CommandFinder {
  readonly #head: Buffer;

  constructor(group: string) {
    const request = { kind: 'propose', group, command: null };
    const bytes = encodeRecord(request);
    // Without the last byte, the nil in the place of the command.
    this.#head = bytes.subarray(0, -1);
  }

  /**
   * Returns the bytes of the command. The request must have been decoded before, which proves that
   * nothing follows the command. Null when the request has other fields, or another field order.
   */
  find(body: Buffer): Buffer | null {
    const { length } = this.#head;
    if (body.length < length || this.#head.compare(body, 0, length) !== 0) return null;
    return body.subarray(length);
  }
}
