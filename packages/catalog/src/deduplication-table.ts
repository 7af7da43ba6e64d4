import { StoreError } from '@azimuth/common';
import { COMMAND_RETRY_WINDOW_MS } from '@azimuth/records';
import type { Command } from '@azimuth/records';

import type { CommandContext } from './command-context';
import type { Counters } from './counters';
import type { CheckedStore } from './engine/checked-store';

/** How far a proposer's clock may be ahead of the timestamps on the Raft log's entries. */
export const CLOCK_SKEW_MAX_MS = 60_000;
/** Maximum number of command responses in one stored record of the deduplication table. */
const RESPONSES_PER_PAGE = 32;
const PAGE_BYTES = 16 * 1024;
const EXPIRY_BYTES = 8;
const ID_BYTES = 16;
const RESPONSE_HEADER_BYTES = ID_BYTES + 4;
/** Command ids are random, so this many trailing hex digits serve as a small integer hash. */
const HASH_DIGITS = 7;

interface ClosedPage {
  readonly expiresMs: number;
  readonly hashes: readonly number[];
}

/**
 * Stores the responses to recent commands, so that a retry gets the first attempt's response.
 * Responses are packed into pages, which saves database reads and writes for each command.
 *
 * L1 A command is refused when it was issued more than COMMAND_RETRY_WINDOW_MS ago, or more than
 *    CLOCK_SKEW_MAX_MS in the future.
 * L2 A response is kept for the sum of both times, after which L1 refuses every duplicate. Its age
 *    is measured on a monotonic clock (`LogTime.elapsedMs`), so wall clock jumps evict none.
 * G1 Only full pages get their own records; the last, partial one is saved along with the applied
 *    Raft index. So all replicas have the same pages, however they batched their log entries.
 * G2 The in-memory index says which page may contain a command. The page is always read to confirm.
 */
export class DeduplicationTable {
  readonly #records: CheckedStore;
  readonly #counters: Counters;
  #open = Buffer.allocUnsafe(PAGE_BYTES);
  #openBytes = 0;
  #openHashes: number[] = [];
  /** Command results are stored in batches (pages). These are the full ones, oldest first. */
  #closed: ClosedPage[] = [];
  /** By hash of a command id, the numbers of the stored pages that may hold its saved response. */
  readonly #pages = new Map<number, number | readonly number[]>();

  constructor(records: CheckedStore, counters: Counters) {
    this.#records = records;
    this.#counters = counters;
  }

  /**
   * Command results are stored in pages. This is the last, partly filled page, which is not stored
   * yet: the caller must persist it, and pass it to {@link load} after a restart.
   */
  get open(): Buffer {
    return this.#open.subarray(0, this.#openBytes);
  }

  isExpired(command: Command, { nowMs }: Pick<CommandContext, 'nowMs'>): boolean {
    return (
      command.issuedMs + COMMAND_RETRY_WINDOW_MS < nowMs ||
      command.issuedMs > nowMs + CLOCK_SKEW_MAX_MS
    );
  }

  /** Returns the stored response to a command, or null. @throws StoreError STATE_CORRUPT */
  find(commandId: string): Buffer | null {
    const pages = this.#pages.get(hashOf(commandId));
    if (pages === undefined) return null;
    const id = Buffer.from(commandId, 'hex');
    for (const page of typeof pages === 'number' ? [pages] : pages) {
      const response = responseIn(this.#content(page), id);
      // Copy the response, because it may point into a buffer that is reused.
      if (response !== null) return Buffer.from(response);
    }
    return null;
  }

  /** Stores a command's response, at least until the command can no longer be retried (L2). */
  add(commandId: string, response: Buffer, nowMs: number): void {
    const at = this.#openBytes;
    const end = at + RESPONSE_HEADER_BYTES + response.length;
    if (end > this.#open.length) this.#grow(end);
    this.#open.write(commandId, at, 'hex');
    this.#open.writeUInt32BE(response.length, at + ID_BYTES);
    response.copy(this.#open, at + RESPONSE_HEADER_BYTES);
    this.#openBytes = end;
    this.#note(hashOf(commandId), this.#counters.ledgerPageTail);
    const isFull = this.#openHashes.length === RESPONSES_PER_PAGE || end >= PAGE_BYTES;
    if (isFull) this.#close(nowMs + COMMAND_RETRY_WINDOW_MS + CLOCK_SKEW_MAX_MS);
  }

  /** Deletes the oldest response page if expired. Call it per log entry: each adds at most one. */
  evict(nowMs: number): void {
    const oldest = this.#closed[0];
    if (oldest === undefined || oldest.expiresMs >= nowMs) return;
    const page = this.#counters.ledgerPageHead;
    this.#records.delete(pageKey(page));
    for (const hash of oldest.hashes) this.#forget(hash, page);
    this.#closed.shift();
    this.#counters.ledgerPageHead = page + 1;
  }

  /**
   * Loads the responses that are kept to answer retried commands. Full pages of them come from the
   * store; `open` is the last, unfilled page. @throws StoreError STATE_CORRUPT
   */
  load(open: Uint8Array): void {
    this.#pages.clear();
    this.#closed = [];
    this.#openHashes = [];
    const { ledgerPageHead: head, ledgerPageTail: tail } = this.#counters;
    for (let page = head; page < tail; page += 1) {
      const bytes = this.#read(page);
      for (const hash of hashesIn(bytes.subarray(EXPIRY_BYTES))) this.#note(hash, page);
      this.#closed.push({ expiresMs: bytes.readDoubleBE(0), hashes: this.#openHashes });
      this.#openHashes = [];
    }
    if (open.length > this.#open.length) this.#grow(open.length);
    this.#open.set(open);
    this.#openBytes = open.length;
    for (const hash of hashesIn(this.open)) this.#note(hash, tail);
  }

  #close(expiresMs: number): void {
    const expiry = Buffer.allocUnsafe(EXPIRY_BYTES);
    expiry.writeDoubleBE(expiresMs);
    this.#records.put(pageKey(this.#counters.ledgerPageTail), expiry, this.open);
    this.#closed.push({ expiresMs, hashes: this.#openHashes });
    this.#openHashes = [];
    this.#openBytes = 0;
    this.#counters.ledgerPageTail += 1;
  }

  #content(page: number): Buffer {
    if (page === this.#counters.ledgerPageTail) return this.open;
    return this.#read(page).subarray(EXPIRY_BYTES);
  }

  /** Reads a stored page of the table. @throws StoreError STATE_CORRUPT if it is missing */
  #read(page: number): Buffer {
    const bytes = this.#records.get(pageKey(page));
    if (bytes === null) throw new StoreError('STATE_CORRUPT', { ledgerPage: page });
    return bytes;
  }

  #note(hash: number, page: number): void {
    const known = this.#pages.get(hash);
    this.#pages.set(hash, known === undefined ? page : [known, page].flat());
    this.#openHashes.push(hash);
  }

  #forget(hash: number, page: number): void {
    const left = [this.#pages.get(hash) ?? []].flat().filter((each) => each !== page);
    if (left.length === 0) this.#pages.delete(hash);
    else this.#pages.set(hash, left);
  }

  #grow(sizeBytes: number): void {
    const grown = Buffer.allocUnsafe(2 * sizeBytes);
    this.open.copy(grown);
    this.#open = grown;
  }
}

function hashOf(commandId: string): number {
  return Number.parseInt(commandId.slice(-HASH_DIGITS), 16);
}

/** Parses a stored batch of command results. Each is: command id (16 bytes), u32 length, bytes. */
function* responsesIn(content: Buffer): Generator<readonly [at: number, response: Buffer]> {
  for (let at = 0; at < content.length;) {
    const start = at + RESPONSE_HEADER_BYTES;
    const end = start + content.readUInt32BE(at + ID_BYTES);
    yield [at, content.subarray(start, end)];
    at = end;
  }
}

function responseIn(content: Buffer, id: Buffer): Buffer | null {
  for (const [at, response] of responsesIn(content)) {
    if (id.compare(content, at, at + ID_BYTES) === 0) return response;
  }
  return null;
}

/** Hashes a response page's command ids like `hashOf`, but without strings, to speed up startup. */
function hashesIn(content: Buffer): number[] {
  const hashes: number[] = [];
  for (
    let at = 0;
    at < content.length;
    at += RESPONSE_HEADER_BYTES + content.readUInt32BE(at + ID_BYTES)
  ) {
    hashes.push(content.readUInt32BE(at + ID_BYTES - 4) % 16 ** HASH_DIGITS);
  }
  return hashes;
}

function pageKey(page: number): Buffer {
  const key = Buffer.allocUnsafe(10);
  key.write('xp');
  key.writeBigUInt64BE(BigInt(page), 2);
  return key;
}
