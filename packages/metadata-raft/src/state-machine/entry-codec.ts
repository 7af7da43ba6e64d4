import { decodeRecord, encodeRecord } from '@azimuth/records';
import type { Command, FailedEntry } from '@azimuth/records';

import type { CommittedEntry } from '../driver/state-machine';

/** A log entry is `[time, command]` in MessagePack. These mark the array and the time. */
const ARRAY_OF_2 = 0x92;
const FLOAT64 = 0xcb;
const HEAD_BYTES = 10;
const ERROR_LENGTH_MAX = 500;

export interface DecodedEntry {
  /** The leader's time. */
  readonly nowMs: number;
  readonly command: Command;
}

/** Returns a copy, because the log keeps many entries in memory. */
export function encodeEntry(nowMs: number, command: Command): Buffer {
  return Buffer.from(encodeRecord([nowMs, command]));
}

/**
 * Like {@link encodeEntry} for an encoded command: copies its bytes instead of encoding it again.
 */
export function encodeEntryOf(nowMs: number, commandBytes: Uint8Array): Buffer {
  const entry = Buffer.allocUnsafe(HEAD_BYTES + commandBytes.length);
  entry[0] = ARRAY_OF_2;
  entry[1] = FLOAT64;
  entry.writeDoubleBE(nowMs, 2);
  entry.set(commandBytes, HEAD_BYTES);
  return entry;
}

export function decodeEntry(data: Uint8Array): DecodedEntry {
  const [nowMs, command] = decodeRecord(data) as [number, Command];
  return { nowMs, command };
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
