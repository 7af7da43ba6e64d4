import { StoreError } from '@azimuth/common';
import { sumAmounts } from '@azimuth/records';
import type { Amount, IndexQueries } from '@azimuth/records';

import type { CheckedRange, CheckedStore } from '../engine/checked-store';
import { decodeUsage } from './bucket-usage';
import { decodeListEntry, decodePartSummary } from './record-codec';
import { bucketBytes } from './record-keys';

/** Maximum number of open scans. Each pins store files on disk, so idle ones also expire. */
const SCANS_MAX = 32;
const IDLE_MS_MAX = 10 * 60_000;
/**
 * Key prefixes of the records that are read to recount a bucket's usage, in key order: current
 * versions, bucket counters, parts, uploads and noncurrent versions.
 */
const COUNTED_KINDS = ['k', 'n', 'p', 'u', 'v'];
const COUNT_PAGE_RECORDS = 1_000;

interface Scan {
  readonly range: CheckedRange;
  /** Settles when the last queued read of `range` ends. Reads queue because they share a cursor. */
  tail: Promise<unknown>;
  /** Timestamp of the first Raft entry applied since `range` was last read; null until then. */
  idleSinceMs: number | null;
}

/** Snapshot views of the index that queries read page by page. They are not replicated. */
export class FrozenScans {
  readonly #records: CheckedStore;
  readonly #scans = new Map<string, Scan>();

  constructor(records: CheckedStore) {
    this.#records = records;
  }

  /** Opens a snapshot of the index. If `SCANS_MAX` are open, closes the least recently used. */
  open(scanId: string): null {
    const [oldest = scanId] = this.#scans.keys();
    this.close(scanId);
    if (this.#scans.size >= SCANS_MAX) this.close(oldest);
    const range = this.#records.range({ from: Buffer.from('k'), to: Buffer.from('w') });
    this.#scans.set(scanId, { range, tail: Promise.resolve(), idleSinceMs: null });
    return null;
  }

  /** Runs `read` on an open scan, after its earlier reads. @throws StoreError NOT_FOUND */
  read<Result>(scanId: string, read: (range: CheckedRange) => Promise<Result>): Promise<Result> {
    const scan = this.#scans.get(scanId);
    if (scan === undefined) {
      const reason = 'the scan has ended, or the group has another leader';
      throw new StoreError('NOT_FOUND', { reason });
    }
    const result = scan.tail.then(() => read(scan.range));
    this.#scans.delete(scanId);
    this.#scans.set(scanId, { ...scan, tail: result.catch(() => undefined), idleSinceMs: null });
    return result;
  }

  close(scanId: string): null {
    const scan = this.#scans.get(scanId);
    this.#scans.delete(scanId);
    // Ignore errors: closing the range fails if its store is already closed.
    scan?.tail.then(() => scan.range.close()).catch(() => undefined);
    return null;
  }

  closeAll(): void {
    for (const scanId of this.#scans.keys()) this.close(scanId);
  }

  evict(nowMs: number): void {
    for (const [scanId, scan] of this.#scans) {
      if (nowMs - (scan.idleSinceMs ??= nowMs) > IDLE_MS_MAX) this.close(scanId);
    }
  }
}

type CountQuery = IndexQueries['CountScan'];

/** Counts a bucket's versions and bytes in one page of a snapshot scan, starting at `from`. */
export async function countScan(
  range: CheckedRange,
  { bucketId, from }: CountQuery['args'],
): Promise<CountQuery['result']> {
  const startOf = (kind: string): Buffer =>
    Buffer.concat([Buffer.from(kind), bucketBytes(bucketId)]);
  const position = from === null ? startOf('k') : Buffer.from(from);
  const kind = position.toString('latin1', 0, 1);
  const start = startOf(kind);
  range.seek(position);
  const pairs = await range.next(kind === 'n' ? 1 : COUNT_PAGE_RECORDS);
  const own = pairs.filter(([key]) => key.subarray(0, start.length).equals(start));
  const last = own.at(-1);
  const nextKind = COUNTED_KINDS.find((each) => each > kind);
  const afterKind = nextKind === undefined ? null : startOf(nextKind);
  if (kind === 'n')
    return {
      counted: sumAmounts([]),
      meter: last === undefined ? null : meterIn(last[1]),
      next: afterKind,
    };
  const amounts = own.map(([, content]) => amountOf(kind, content));
  const hasMore = last !== undefined && own.length === pairs.length;
  return {
    counted: sumAmounts(amounts),
    meter: null,
    next: hasMore ? Buffer.concat([last[0], Buffer.of(0)]) : afterKind,
  };
}

function amountOf(kind: string, content: Buffer): Amount {
  if (kind === 'p') return { bytes: decodePartSummary(content).sizeBytes, versions: 0 };
  return { bytes: kind === 'u' ? 0 : decodeListEntry('', content).sizeBytes, versions: 1 };
}

function meterIn(content: Buffer): CountQuery['result']['meter'] {
  const { meter, versions, uploads } = decodeUsage(content);
  if (meter === undefined) return null;
  return { bytes: meter.bytes, revision: meter.revision, versions: versions + uploads };
}
