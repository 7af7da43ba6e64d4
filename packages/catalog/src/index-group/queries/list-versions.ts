import { StoreError } from '@azimuth/common';
import { indexSlotOfKey, ListRowWriter } from '@azimuth/records';
import type {
  IndexQueries,
  ListVersionEntry,
  VersionHead,
  VersionPosition,
} from '@azimuth/records';

import type { CheckedRange, CheckedStore } from '../../engine/checked-store';
import type { KeyValuePair } from '../../engine/key-value-store';
import { addressOf } from '../index-state';
import type { IndexState } from '../index-state';
import { allFieldsOf, decodeVersion, hasOlderVersion } from '../record-codec';
import type { StoredVersion } from '../record-codec';
import {
  encodeAddress,
  encodeAddressPrefix,
  invertedSequence,
  keyBytesOf,
  pastKey,
  pastPrefix,
  recordKey,
} from '../record-keys';
import { NULL_VERSION_ID } from '../versions/version-id';
import { endOfPosition, isForeignId } from '../versions/version-order';
import { VersionStore } from '../versions/version-store';
import { boundedLimit, commonPrefixOf, PAGE_BYTES_MAX, startsWith } from './paging';
import { RecordCursor } from './record-cursor';

type Args = IndexQueries['ListVersions']['args'];
type Result = IndexQueries['ListVersions']['result'];

/**
 * Returns a page of all versions of a bucket (V-14, V-15, K-1 to K-3). Current and older versions
 * are stored in separate key ranges. One iterator reads both, so that the page is consistent.
 *
 * @param frozen an open iterator to use instead of a new one. The caller closes it.
 * @throws StoreError INVALID_ARGUMENT, STATE_CORRUPT
 */
export async function listVersions(
  records: CheckedStore,
  args: Args,
  frozen?: CheckedRange,
): Promise<Result> {
  boundedLimit(args.limit);
  const scan = new VersionScan(records, args, frozen);
  try {
    if (args.limit > 0) while (await scan.step());
    return scan.result();
  } finally {
    if (frozen === undefined) await scan.range.close();
  }
}

/**
 * Rejects a listing's version-id marker in another object store's format if no such version can
 * exist: this index group owns the key, and the bucket never got a replica or import here.
 *
 * @throws StoreError INVALID_ARGUMENT
 */
export function checkPosition({ slots, usage }: IndexState, { bucketId, after }: Args): void {
  if (after?.versionId == null || !isForeignId(after.versionId)) return;
  if (slots.owns(indexSlotOfKey(bucketId, after.key)) && usage.read(bucketId).replicaMs === 0)
    throw new StoreError('INVALID_ARGUMENT', { versionId: after.versionId });
}

class VersionScan {
  readonly #versions: VersionStore;
  readonly #args: Args;
  readonly #prefix: Buffer;
  readonly #delimiter: Buffer;
  readonly #after: Buffer | null;
  readonly range: CheckedRange;
  readonly #current: RecordCursor;
  readonly #older: RecordCursor;
  readonly #entries: ListVersionEntry[] = [];
  readonly #commonPrefixes: string[] = [];
  /** Encodes the page as binary rows. Null when the caller wants decoded entries. */
  readonly #rows: ListRowWriter | null;
  #rowsBytes = 0;
  #versionsCount = 0;
  /** The common prefix or version most recently added to the page. */
  #last: string | KeyValuePair | null = null;
  #isTruncated = false;

  constructor(records: CheckedStore, args: Args, frozen: CheckedRange | undefined) {
    this.#versions = new VersionStore(records);
    this.#args = args;
    this.#prefix = Buffer.from(args.prefix);
    this.#delimiter = Buffer.from(args.delimiter);
    this.#after = args.after === null ? null : Buffer.from(args.after.key);
    const from = this.#positionOf('k', this.#prefix);
    const olderFrom = this.#positionOf('v', this.#prefix);
    this.range = frozen ?? records.range({ from, to: pastPrefix(olderFrom) });
    this.#rows = args.withRows === true ? new ListRowWriter() : null;
    this.#current = new RecordCursor(this.range, from, pastPrefix(from));
    this.#older = new RecordCursor(this.range, olderFrom, pastPrefix(olderFrom));
    this.#passMarker();
    // Read two extra records: the previous page's last key, and one to detect truncation.
    if (args.withRows === true) this.#current.expect(args.limit + 2);
  }

  /** Adds the next keys to the page. False when the page is complete. */
  async step(): Promise<boolean> {
    if ((await this.#current.peek()) === null) return false;
    // Consume buffered keys synchronously: an `await` per key would cost more than the work.
    for (let pair = this.#current.take(); pair !== null; pair = this.#current.take()) {
      const [key, content] = [keyBytesOf(pair[0]), pair[1]];
      const commonPrefix = commonPrefixOf(key, this.#prefix, this.#delimiter);
      if (commonPrefix !== null) return this.#takePrefix(commonPrefix);
      const mayBeMarked = this.#last === null;
      if (mayBeMarked || hasOlderVersion(content)) return this.#takeKey(key, content);
      if (!this.#takeVersion(key, content, true)) return false;
    }
    return true;
  }

  #takePrefix(commonPrefix: Buffer): boolean {
    this.#current.skipTo(pastPrefix(this.#positionOf('k', commonPrefix)));
    // Skip a common prefix at or before the marker: an earlier page returned it (K-3).
    const isPassed = this.#after !== null && Buffer.compare(commonPrefix, this.#after) <= 0;
    if (isPassed) return true;
    if (!this.#hasCapacity()) return false;
    const text = commonPrefix.toString('utf8');
    this.#commonPrefixes.push(text);
    this.#last = text;
    return true;
  }

  result(): Result {
    return {
      entries: this.#entries,
      commonPrefixes: this.#commonPrefixes,
      isTruncated: this.#isTruncated,
      next: this.#last === null ? null : positionAfter(this.#last),
      ...(this.#rows !== null && { rows: this.#rows.finish() }),
    };
  }

  /** Moves to the first key of the page. */
  #passMarker(): void {
    const { after } = this.#args;
    if (after === null || this.#after === null) return;
    const position = this.#positionOf('k', this.#after);
    if (after.isPrefix) this.#current.skipTo(pastPrefix(position));
    else if (after.versionId === null) this.#current.skipTo(pastKey(position));
    else this.#current.skipTo(position);
  }

  /** Adds a key's versions to the page, newest first. False if the page filled up first. */
  async #takeKey(key: Buffer, content: Buffer): Promise<boolean> {
    const text = key.toString('utf8');
    const current = decodeVersion(text, content);
    const before = this.#markedSequence(key, current);
    if (current.head.sequence < before && !this.#takeVersion(key, content, true)) return false;
    if (current.olderSequence === 0) return true;
    const address = recordKey('v', encodeAddress(this.#args.bucketId, text));
    const isComplete = before > current.head.sequence;
    this.#older.skipTo(
      isComplete ? address : pastPrefix(Buffer.concat([address, invertedSequence(before)])),
    );
    for (;;) {
      const pair = await this.#older.peek();
      if (pair === null || !startsWith(pair[0], address)) return true;
      if (!this.#takeVersion(key, pair[1], false)) return false;
      this.#older.take();
    }
  }

  /**
   * Returns the sort key of the version named by the request's version-id-marker; the listing of
   * `key` resumes with older versions. If that version was deleted, the sort key is decoded from
   * its id. The id `null` and ids imported from another store contain none, so then all the key's
   * versions are listed again: a duplicate is better than a gap.
   */
  #markedSequence(key: Buffer, current: StoredVersion): number {
    const versionId = this.#args.after?.versionId ?? null;
    if (versionId === null || this.#after === null || !key.equals(this.#after)) return Infinity;
    // Use `current`, from the listing's snapshot: a live lookup may find a newer "null" version.
    if (versionId === NULL_VERSION_ID && current.nullSequence > 0) return current.nullSequence;
    if (versionId === current.head.versionId) return current.head.sequence;
    const at = addressOf({ bucketId: this.#args.bucketId, key: current.head.key });
    const found = this.#versions.find(at, versionId);
    return found?.head.sequence ?? endOfPosition(versionId);
  }

  #takeVersion(key: Buffer, content: Buffer, isLatest: boolean): boolean {
    if (!this.#hasCapacity()) return false;
    this.#versionsCount += 1;
    this.#last = [key, content];
    if (this.#rows === null) {
      this.#addEntry(decodeVersion(key.toString('utf8'), content).head, isLatest);
    } else {
      this.#rows.add(key, allFieldsOf(content), 2);
      this.#rowsBytes += content.length;
    }
    return true;
  }

  #addEntry(head: VersionHead, isLatest: boolean): void {
    this.#entries.push({
      key: head.key,
      versionId: head.versionId,
      isLatest,
      isDeleteMarker: head.isDeleteMarker,
      sizeBytes: head.sizeBytes,
      etag: head.etag,
      lastModifiedMs: head.lastModifiedMs,
      storageClass: head.storageClass,
      owner: head.owner,
      checksumAlgorithm: head.checksum?.algorithm ?? null,
      checksumType: head.checksum?.type ?? null,
      ...(this.#args.withHeads === true && { head }),
    });
  }

  /** Returns false, and marks the page as truncated, when no further entry fits. */
  #hasCapacity(): boolean {
    this.#isTruncated =
      this.#versionsCount + this.#commonPrefixes.length === this.#args.limit ||
      this.#rowsBytes >= PAGE_BYTES_MAX;
    return !this.#isTruncated;
  }

  #positionOf(kind: 'k' | 'v', prefix: Buffer): Buffer {
    return recordKey(kind, encodeAddressPrefix(this.#args.bucketId, prefix));
  }
}

function positionAfter(last: string | KeyValuePair): VersionPosition {
  if (typeof last === 'string') return { key: last, versionId: null, isPrefix: true };
  const { key, versionId } = decodeVersion(last[0].toString('utf8'), last[1]).head;
  return { key, versionId, isPrefix: false };
}
