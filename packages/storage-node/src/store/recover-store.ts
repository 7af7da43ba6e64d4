import { addTo, hasCode, Tally } from '@azimuth/common';
import type { Logger } from '@azimuth/common';

import { isSystemError } from '../disk/disk';
import type { DiskFile } from '../disk/disk';
import type { ShardLocation } from '../index/index-record';
import { IndexMerge } from '../index/rebuild-index';
import type { IndexChange, ShardIndex } from '../index/shard-index';
import type { Finding } from '../scrubber/findings';
import {
  encodeFooter,
  entryBytes,
  ownSegmentBytes,
  SEGMENT_HEADER_BYTES,
} from '../segment/segment-format';
import type { RecordEntry } from '../segment/segment-format';
import { newSegment, noteEntry, syncOrFence, writeOrFence } from '../segment/segment-log';
import type { SegmentContext } from '../segment/segment-log';
import { endOfEntries, readSegment } from '../segment/segment-scan';
import type { SegmentContent, SegmentDamage } from '../segment/segment-scan';
import { parseSegmentName, SEGMENT_DIRECTORY, segmentPath } from '../segment/segment-table';
import type { Segment } from '../segment/segment-table';
import { shardName } from '../segment/shard-id';

export interface RecoveryOptions {
  readonly context: SegmentContext;
  readonly index: ShardIndex;
  /** True for a fenced disk: recovery then seals, truncates and removes nothing. */
  readonly isReadOnly: boolean;
  readonly logger: Logger;
}

export interface RecoveryResult {
  /** By placement group. */
  readonly shardCounts: Tally<number>;
  readonly maxSequence: number;
  /** Shards that were acknowledged, or may have been, but are damaged or missing. */
  readonly findings: readonly Finding[];
}

type SegmentFileName = Pick<Segment, 'kind' | 'number'>;

/** The result of a scan of the whole index. */
interface IndexTotals {
  readonly bytesBySegment: ReadonlyMap<number, number>;
  /** By placement group. */
  readonly shardCounts: Tally<number>;
  /** Entries and tombstones with a wrong checksum. */
  readonly badEntries: number;
  readonly maxSequence: number;
}

/**
 * Opens a store after any kind of stop. No marker file can prove that the disk kept all unsynced
 * data: a disk can lose power while the machine keeps running, and a volume can be restored to an
 * older state.
 *
 * V1 The segments are the source of truth. Every start compares the index with all segments. It
 *    adds missing entries, and removes entries that a tombstone or a newer record has superseded.
 * V2 If the index has all shards of a sealed segment, only the segment's tombstones must be merged.
 *    This is safe because every index entry was correct at some time, and segment numbers are never
 *    reused.
 * V3 An index that is damaged, or belongs to another disk, is rebuilt.
 * V4 The records of an unsealed segment are synced before they are served. A later PUT of the same
 *    bytes is acknowledged because the shard exists, so the shard must be durable by then. An
 *    intact footer proves that the records are durable, because it is written after their sync.
 * V5 If the record of an index entry is missing, the entry stays and becomes a finding. It is never
 *    silently dropped. Before a segment is removed, the index without its entries is durable, so
 *    that no old index can point to it.
 * V6 A file is removed only if all its records are known to be dead, or belong to a write that was
 *    never acknowledged.
 */
export function recoverStore(options: RecoveryOptions): Promise<RecoveryResult> {
  return new Recovery(options).run();
}

class Recovery {
  readonly #options: RecoveryOptions;
  readonly #findings = new Map<string, Finding>();
  /**
   * Contents of segments without an intact footer. These are few, because all others were sealed.
   */
  readonly #unsealed = new Map<number, SegmentContent>();
  #maxSequence = 0;

  constructor(options: RecoveryOptions) {
    this.#options = options;
  }

  async run(): Promise<RecoveryResult> {
    const { index, context, isReadOnly, logger } = this.#options;
    const names = (await context.disk.list(SEGMENT_DIRECTORY))
      .map(parseSegmentName)
      .filter((name) => name !== null);
    const diskId = readDiskId(index);
    const isOurs = diskId === context.diskId;
    const totals = isOurs ? await this.#totalsOfSoundIndex() : null;
    if (totals === null) {
      if (diskId !== null) {
        logger.warn({ diskId: context.diskId }, 'rebuilding the shard index from segments');
      }
      await this.#rebuildIndex(names, isOurs);
    } else {
      await this.#completeIndex(names, totals);
    }
    await this.#reportUnverified();
    const after = await totalsOf(index);
    this.#noteSequence(after.maxSequence);
    this.#accountLive(after);
    if (!isReadOnly) await this.#tidy();
    return {
      shardCounts: after.shardCounts,
      maxSequence: this.#maxSequence,
      findings: [...this.#findings.values()],
    };
  }

  /** Returns null if LevelDB cannot read its own files, or an entry has a wrong checksum (V3). */
  async #totalsOfSoundIndex(): Promise<IndexTotals | null> {
    const { index } = this.#options;
    try {
      await index.verify();
      const totals = await totalsOf(index);
      return totals.badEntries > 0 ? null : totals;
    } catch (error) {
      if (!hasCode(error, 'STATE_CORRUPT')) throw error;
      return null;
    }
  }

  /** Updates the index to match the segments (V1). */
  async #completeIndex(names: readonly SegmentFileName[], totals: IndexTotals): Promise<void> {
    const { index, context } = this.#options;
    const numbers = new Set(names.map(({ number }) => number));
    const merge = new IndexMerge(index);
    for (const name of names) {
      const indexedBytes = totals.bytesBySegment.get(name.number) ?? 0;
      if (name.kind === 'own' && indexedBytes > 0) {
        this.#addSegment(name, ownSegmentBytes(indexedBytes), null);
        continue;
      }
      const content = await this.#read(name);
      const isNews = ({ kind }: RecordEntry): boolean => kind === 'tombstone';
      const isComplete = content.isSealed && shardBytes(content.entries) === indexedBytes;
      await merge.add(name.number, isComplete ? content.entries.filter(isNews) : content.entries);
    }
    await merge.finish();
    const missing = [...totals.bytesBySegment.keys()].filter((number) => !numbers.has(number));
    for (const number of missing) context.table.reserveNumber(number);
    if (missing.length > 0) await this.#reportMissing(new Set(missing));
  }

  /**
   * Reports entries that point to a missing file and that no record on the disk has superseded
   * (V5).
   */
  async #reportMissing(segments: ReadonlySet<number>): Promise<void> {
    for await (const location of this.#options.index.entries()) {
      if (location !== null && segments.has(location.segment)) {
        this.#report(location, 'segment file is missing');
      }
    }
  }

  async #rebuildIndex(names: readonly SegmentFileName[], isOurs: boolean): Promise<void> {
    const { index, context } = this.#options;
    const numbers = new Set(names.map(({ number }) => number));
    const sealed: SegmentFileName[] = [];
    for (const name of names) {
      const content = await this.#read(name);
      if (content.isSealed) sealed.push(name);
    }
    const acknowledged = await this.#acknowledgedIn((number) =>
      numbers.has(number) ? this.#unsealed.has(number) : isOurs,
    );
    const findings: IndexChange[] = [];
    await asFarAsReadable(index.findings(), (finding) => {
      findings.push({ kind: 'putFinding', ...finding });
    });
    await index.reset();
    await index.apply(findings);

    const merge = new IndexMerge(index);
    for (const name of sealed) {
      const content = await this.#read(name);
      await merge.add(name.number, content.entries);
    }
    for (const [number, content] of this.#unsealed) await merge.add(number, content.entries);
    await merge.finish();
    await this.#keepAcknowledged(acknowledged, numbers);
    await index.writeDiskId(context.diskId);
    // Sync now, so that the old index cannot return after a crash. New segments may get numbers
    // that the old index uses for other segments.
    await index.sync();
  }

  /** Entries of the old index that point to a missing or unsealed segment. */
  async #acknowledgedIn(isDoubtful: (segment: number) => boolean): Promise<ShardLocation[]> {
    const acknowledged: ShardLocation[] = [];
    await asFarAsReadable(this.#options.index.entries(), (location) => {
      if (location !== null && isDoubtful(location.segment)) acknowledged.push(location);
    });
    return acknowledged;
  }

  /**
   * Restores entries whose records the scan did not find, so that a read reports SHARD_CORRUPT
   * (V5).
   */
  async #keepAcknowledged(
    acknowledged: readonly ShardLocation[],
    numbers: ReadonlySet<number>,
  ): Promise<void> {
    const { index, context } = this.#options;
    for (const location of acknowledged) {
      if (index.newestSequence(location.id) >= location.sequence) continue;
      const hasFile = numbers.has(location.segment);
      this.#report(location, hasFile ? 'record is damaged' : 'segment file is missing');
      if (!hasFile) context.table.reserveNumber(location.segment);
      await index.apply([{ kind: 'put', location }]);
    }
  }

  #noteSequence(sequence: number): void {
    this.#maxSequence = Math.max(this.#maxSequence, sequence);
  }

  /** Reports shards that should be in unsealed segments but are damaged or missing (V5). */
  async #reportUnverified(): Promise<void> {
    if (this.#unsealed.size === 0) return;
    const verified = new Set<string>();
    for (const [number, content] of this.#unsealed) {
      for (const { offsetBytes } of content.entries) verified.add(`${number}:${offsetBytes}`);
      for (const damage of content.damages) this.#reportDamage(damage);
    }
    for await (const location of this.#options.index.entries()) {
      if (location === null || !this.#unsealed.has(location.segment)) continue;
      if (verified.has(`${location.segment}:${location.offsetBytes}`)) continue;
      this.#report(location, 'record is damaged');
    }
  }

  #reportDamage(damage: SegmentDamage): void {
    const { logger, index, context } = this.#options;
    const { head, ...place } = damage;
    logger.error({ diskId: context.diskId, ...place }, 'segment is damaged');
    if (head?.kind !== 'shard') return;
    // Ignore the damaged record if the index has another record or a tombstone of the shard.
    if (index.get(head.id) !== null || index.getTombstone(head.id) !== null) return;
    this.#report(head, damage.problem);
  }

  #report(of: { id: Finding['id']; attributes: { pgId: number } }, problem: string): void {
    const name = shardName(of.id);
    if (this.#findings.has(name)) return;
    this.#findings.set(name, { id: of.id, pgId: of.attributes.pgId, problem });
  }

  /** Reads a segment and adds it to the table. */
  async #read(name: SegmentFileName): Promise<SegmentContent> {
    const { context } = this.#options;
    const known = this.#unsealed.get(name.number);
    if (known !== undefined) return known;
    const file = await context.disk.open(segmentPath(name), 'read');
    try {
      const sizeBytes = await file.size();
      const content = await this.#readContent(file, name);
      if (!content.isSealed) this.#unsealed.set(name.number, content);
      if (context.table.get(name.number) === null) this.#addSegment(name, sizeBytes, content);
      return content;
    } finally {
      await file.close();
    }
  }

  /**
   * If the segment cannot be read at all, keeps it with a damage entry, so that the store can still
   * open.
   */
  async #readContent(file: DiskFile, name: SegmentFileName): Promise<SegmentContent> {
    const { context, logger } = this.#options;
    try {
      return await readSegment(file, { diskId: context.diskId, segment: name.number });
    } catch (error) {
      if (!isSystemError(error, 'EIO')) throw error;
      logger.error({ diskId: context.diskId, segment: name.number }, 'segment cannot be read');
      const damage = { segment: name.number, offsetBytes: 0, head: null, problem: 'read error' };
      const endBytes = SEGMENT_HEADER_BYTES;
      return { binding: null, entries: [], damages: [damage], endBytes, isSealed: false };
    }
  }

  /** `#accountLive` sets the live bytes later, from the index. */
  #addSegment(name: SegmentFileName, sizeBytes: number, content: SegmentContent | null): void {
    const segment = { ...newSegment(name.number, name.kind), sizeBytes, isSealed: true };
    for (const entry of content?.entries ?? []) {
      this.#noteSequence(entry.sequence);
      noteEntry(segment, entry);
    }
    this.#options.context.table.add(segment);
  }

  #accountLive(totals: IndexTotals): void {
    for (const segment of this.#options.context.table.all()) {
      segment.liveBytes = totals.bytesBySegment.get(segment.number) ?? 0;
    }
  }

  /** Seals unsealed segments, makes them durable (V4), and removes dead segments (V6). */
  async #tidy(): Promise<void> {
    const { context } = this.#options;
    try {
      for (const segment of context.table.all()) {
        const content = this.#unsealed.get(segment.number);
        if (content !== undefined && !this.#isDead(segment)) await this.#seal(segment, content);
      }
      await context.directorySync.run();
      // Remove dead segments only now, because only now the records that replace theirs are
      // durable.
      for (const segment of context.table.all()) {
        if (this.#isDead(segment)) await context.table.remove(segment);
      }
      await context.directorySync.run();
    } catch (error) {
      // The disk is now fenced or full. Its records are still readable.
      if (!hasCode(error, 'DISK_FENCED', 'DISK_FULL')) throw error;
    }
  }

  #isDead(segment: Segment): boolean {
    if (segment.liveBytes > 0 || segment.tombstoneBytes > 0) return false;
    const content = this.#unsealed.get(segment.number);
    if (content !== undefined && content.damages.length > 0) return false;
    // Leave sealed shared segments to compaction.
    return segment.kind === 'own' || content !== undefined;
  }

  async #seal(segment: Segment, content: SegmentContent): Promise<void> {
    const { context, index } = this.#options;
    if (content.binding === null) return;
    const entries: RecordEntry[] = [...content.entries];
    const offsets = new Set(entries.map(({ offsetBytes }) => offsetBytes));
    // Records that only the index knows (V5) stay in the segment, although they are damaged.
    for await (const location of index.entries()) {
      if (location?.segment !== segment.number || offsets.has(location.offsetBytes)) continue;
      entries.push(location);
    }
    const endBytes = Math.max(content.endBytes, endOfEntries(entries));
    const footer = encodeFooter(entries, content.binding, endBytes);
    const file = await context.disk.open(segmentPath(segment), 'write');
    try {
      await file.truncate(endBytes);
      await writeOrFence(context, file, [footer], endBytes);
      await syncOrFence(context, file);
      context.table.resize(segment, endBytes + footer.byteLength);
    } finally {
      await file.close();
    }
  }
}

/** Returns null for a new index, or if the id is unreadable. */
function readDiskId(index: ShardIndex): string | null {
  try {
    return index.readDiskId();
  } catch (error) {
    if (!hasCode(error, 'STATE_CORRUPT')) throw error;
    return null;
  }
}

/** Reads the items up to the first damage. Data that a damaged index still returns is useful. */
async function asFarAsReadable<T>(items: AsyncIterable<T>, use: (item: T) => void): Promise<void> {
  try {
    for await (const item of items) use(item);
  } catch (error) {
    if (!hasCode(error, 'STATE_CORRUPT')) throw error;
  }
}

async function totalsOf(index: ShardIndex): Promise<IndexTotals> {
  const bytesBySegment = new Map<number, number>();
  const shardCounts = new Tally<number>();
  let badEntries = 0;
  let maxSequence = 0;
  for await (const location of index.entries()) {
    if (location === null) {
      badEntries += 1;
      continue;
    }
    addTo(bytesBySegment, location.segment, entryBytes(location));
    shardCounts.add(location.attributes.pgId, 1);
    maxSequence = Math.max(maxSequence, location.sequence);
  }
  for await (const sequence of index.tombstones()) {
    if (sequence === null) badEntries += 1;
    else maxSequence = Math.max(maxSequence, sequence);
  }
  return { bytesBySegment, shardCounts, badEntries, maxSequence };
}

function shardBytes(entries: readonly RecordEntry[]): number {
  let bytes = 0;
  for (const entry of entries) if (entry.kind === 'shard') bytes += entryBytes(entry);
  return bytes;
}
