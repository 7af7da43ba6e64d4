import { StoreError } from '@azimuth/common';
import { COMMAND_RETRY_WINDOW_MS } from '@azimuth/records';
import type { Command } from '@azimuth/records';

import type { CommandContext } from './command-context';
import type { Counters } from './counters';
import type { CheckedStore } from './engine/checked-store';

/** How far a proposer's clock may be ahead of the log's time. */
export const CLOCK_SKEW_MAX_MS = 60_000;
/** A page is closed and becomes a record when it has this many answers or this many bytes. */
const ANSWERS_PER_PAGE = 32;
const PAGE_BYTES = 16 * 1024;
const EXPIRY_BYTES = 8;
const ID_BYTES = 16;
const ANSWER_HEAD_BYTES = ID_BYTES + 4;
/** The last digits of a command id, which is random, serve as its hash: a small integer. */
const HASH_DIGITS = 7;

interface ClosedPage {
  readonly expiresMs: number;
  readonly hashes: readonly number[];
}

/**
 * Keeps the answers of recent commands, so that a retry gets the answer of the first attempt. They
 * are stored in pages, in the order in which they were given. Two records for each command would be
 * most of what a small commit writes, and looking up a missing record most of what it reads.
 *
 * L1 A command is refused when it was issued more than COMMAND_RETRY_WINDOW_MS ago, or more than
 *    CLOCK_SKEW_MAX_MS in the future.
 * L2 An answer is kept for the sum of both times. L1 refuses every copy of the command that arrives
 *    later: issued ≤ applied + skew, so the retry window ends before the answer is removed.
 *    Answers age by `LogTime.elapsedMs`, so a clock that jumps and returns evicts none.
 * G1 The open page is stored with the record of the applied index. Only a closed page is a record
 *    of its own. Which answers share a page therefore depends on the answers alone, not on how
 *    entries were grouped.
 * G2 The index in memory says which page may contain a command. The page itself is always read to
 *    confirm it.
 */
export class CommandLedger {
  readonly #records: CheckedStore;
  readonly #counters: Counters;
  #open = Buffer.allocUnsafe(PAGE_BYTES);
  #openBytes = 0;
  #openHashes: number[] = [];
  /** The closed pages from `ledgerPageHead` on, oldest first. */
  #closed: ClosedPage[] = [];
  /** Page numbers by the hash of a command id. An array when several ids have the same hash. */
  readonly #pages = new Map<number, number | readonly number[]>();

  constructor(records: CheckedStore, counters: Counters) {
    this.#records = records;
    this.#counters = counters;
  }

  /** The content of the open page, for {@link load}. */
  get open(): Buffer {
    return this.#open.subarray(0, this.#openBytes);
  }

  isExpired(command: Command, { nowMs }: Pick<CommandContext, 'nowMs'>): boolean {
    return (
      command.issuedMs + COMMAND_RETRY_WINDOW_MS < nowMs ||
      command.issuedMs > nowMs + CLOCK_SKEW_MAX_MS
    );
  }

  /**
   * Returns the answer for `commandId`; null when there is none. @throws StoreError STATE_CORRUPT
   */
  find(commandId: string): Buffer | null {
    const pages = this.#pages.get(hashOf(commandId));
    if (pages === undefined) return null;
    const id = Buffer.from(commandId, 'hex');
    for (const page of typeof pages === 'number' ? [pages] : pages) {
      const answer = answerIn(this.#content(page), id);
      // A copy, because the buffer of the open page is overwritten later.
      if (answer !== null) return Buffer.from(answer);
    }
    return null;
  }

  /** Adds an answer. A page is kept as long as its last answer (L2). */
  add(commandId: string, answer: Buffer, nowMs: number): void {
    const at = this.#openBytes;
    const end = at + ANSWER_HEAD_BYTES + answer.length;
    if (end > this.#open.length) this.#grow(end);
    this.#open.write(commandId, at, 'hex');
    this.#open.writeUInt32BE(answer.length, at + ID_BYTES);
    answer.copy(this.#open, at + ANSWER_HEAD_BYTES);
    this.#openBytes = end;
    this.#note(hashOf(commandId), this.#counters.ledgerPageTail);
    const isFull = this.#openHashes.length === ANSWERS_PER_PAGE || end >= PAGE_BYTES;
    if (isFull) this.#close(nowMs + COMMAND_RETRY_WINDOW_MS + CLOCK_SKEW_MAX_MS);
  }

  /** Removes the oldest page if it expired before `nowMs`. One entry adds at most one page. */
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
   * Loads the closed pages from the records, and the open page from `open`.
   *
   * @throws StoreError STATE_CORRUPT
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

  /**
   * Reads a closed page. It may be missing, because a store can lose any record in a power failure.
   */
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

/** The format of an answer in a page: id (16 bytes), length of the answer (u32), answer. */
function* answersIn(content: Buffer): Generator<readonly [at: number, answer: Buffer]> {
  for (let at = 0; at < content.length;) {
    const start = at + ANSWER_HEAD_BYTES;
    const end = start + content.readUInt32BE(at + ID_BYTES);
    yield [at, content.subarray(start, end)];
    at = end;
  }
}

function answerIn(content: Buffer, id: Buffer): Buffer | null {
  for (const [at, answer] of answersIn(content)) {
    if (id.compare(content, at, at + ID_BYTES) === 0) return answer;
  }
  return null;
}

/** As {@link hashOf}, but without a string for each id: a start reads five minutes of commands. */
function hashesIn(content: Buffer): number[] {
  const hashes: number[] = [];
  for (
    let at = 0;
    at < content.length;
    at += ANSWER_HEAD_BYTES + content.readUInt32BE(at + ID_BYTES)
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
