import type { CommittedEntry } from '@azimuth/raft';
import { decodeRecord, encodeRecord } from '@azimuth/records';
import type { Command, FailedEntry } from '@azimuth/records';

import type { ClockReading } from './log-time';

/** MessagePack type bytes for encoding a log entry: `[time, command, optional ClockReading]`. */
const ARRAY_OF_2 = 0x92;
const ARRAY_OF_3 = 0x93;
const FLOAT64 = 0xcb;
const HEAD_BYTES = 10;
const ERROR_LENGTH_MAX = 500;

type ReadingFields = [wallMs: number, steadyMs: number, epoch: number, isStarting: boolean];

export interface DecodedEntry {
  /** The leader's clock when it proposed the entry. */
  readonly nowMs: number;
  readonly command: Command;
  readonly reading?: ClockReading;
}

/** Encodes a log entry. Copies it, so that caching it does not pin the encoder's shared buffer. */
export function encodeEntry(nowMs: number, command: Command, reading?: ClockReading): Buffer {
  return Buffer.from(
    encodeRecord(reading === undefined ? [nowMs, command] : [nowMs, command, fieldsOf(reading)]),
  );
}

/** Like {@link encodeEntry}, but copies an already encoded command instead of encoding it. */
export function encodeEntryOf(
  nowMs: number,
  commandBytes: Uint8Array,
  reading?: ClockReading,
): Buffer {
  const tail = reading === undefined ? [] : encodeRecord(fieldsOf(reading));
  const entry = Buffer.allocUnsafe(HEAD_BYTES + commandBytes.length + tail.length);
  entry[0] = reading === undefined ? ARRAY_OF_2 : ARRAY_OF_3;
  entry[1] = FLOAT64;
  entry.writeDoubleBE(nowMs, 2);
  entry.set(commandBytes, HEAD_BYTES);
  entry.set(tail, HEAD_BYTES + commandBytes.length);
  return entry;
}

function fieldsOf({ wallMs, steadyMs, epoch, isStarting }: ClockReading): ReadingFields {
  return [wallMs, steadyMs, epoch, isStarting];
}

export function decodeEntry(data: Uint8Array): DecodedEntry {
  const [nowMs, command, fields] = decodeRecord(data) as [number, Command, ReadingFields?];
  if (fields === undefined) return { nowMs, command };
  const [wallMs, steadyMs, epoch, isStarting] = fields;
  return { nowMs, command, reading: { wallMs, steadyMs, epoch, isStarting } };
}

/** Describes an entry that failed to apply. Shows only bucket and key: other args may be secret. */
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

/** Slices the command's bytes out of an encoded `propose` request, without decoding them. */
export class CommandFinder {
  readonly #head: Buffer;

  constructor(group: string) {
    const request = { kind: 'propose', group, command: null };
    const bytes = encodeRecord(request);
    // Drop the last byte, which encodes the `null` above, to get the bytes that precede a command.
    this.#head = bytes.subarray(0, -1);
  }

  /**
   * Returns the bytes of the command, the last field of a `propose` request; null if the preceding
   * fields differ from those expected. The caller must have checked that nothing follows it.
   */
  find(body: Buffer): Buffer | null {
    const { length } = this.#head;
    if (body.length < length || this.#head.compare(body, 0, length) !== 0) return null;
    return body.subarray(length);
  }
}
