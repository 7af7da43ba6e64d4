import { hasCode, isSystemError } from '@azimuth/common';
import type { Logger } from '@azimuth/common';

import type { ShardLocation } from '../index/index-record';
import { IndexMerge } from '../index/rebuild-index';
import type { IndexChange, ShardIndex } from '../index/shard-index';
import type { Finding } from '../scrubber/findings';
import { encodeFooter, SEGMENT_HEADER_BYTES } from '../segment/segment-format';
import type { RecordEntry } from '../segment/segment-format';
import { noteEntry, syncOrFence, writeOrFence } from '../segment/segment-log';
import type { SegmentContext } from '../segment/segment-log';
import { endOfEntries, readSegment } from '../segment/segment-scan';
import type { SegmentContent } from '../segment/segment-scan';
import { newSegment, RUN_LENGTH, runOf, segmentPath } from '../segment/segment-table';
import type { SegmentName } from '../segment/segment-table';
import { shardName } from '../segment/shard-id';
import { NO_CHECKPOINT } from './checkpoint';
import type { Checkpoint } from './checkpoint';
import type { DoubtfulSegment } from './index-audit';

/**
 * Recovery advances the record sequence number by this much, to avoid reuse. The index may hold
 * numbers that were allocated after the checkpoint, and whose records are unreadable now.
 */
const SKIPPED_SEQUENCES = 2 ** 20;
const SKIPPED_NUMBERS = 4 * RUN_LENGTH;

export interface RecoveryOptions {
  readonly context: SegmentContext;
  readonly index: ShardIndex;
  /** True if the disk is fenced against writes. Recovery then modifies no segment file. */
  readonly isReadOnly: boolean;
  readonly isIndexCorrupt: boolean;
  readonly logger: Logger;
}

export interface RecoveryResult {
  readonly maxSequence: number;
  /** Shards that were acknowledged, or may have been, but are corrupt or missing. */
  readonly findings: readonly Finding[];
  /**
   * Segments found without a footer, by number. The index may point to records that they lost, so
   * each startup rescans them until the whole index has been verified.
   */
  readonly doubtful: ReadonlyMap<number, DoubtfulSegment>;
  /** True if the index's shard and byte counts are exact, as after a clean shutdown (K2). */
  readonly isExact: boolean;
}

/**
 * Opens a store, always checking for lost writes. A clean-shutdown marker could not rule them out:
 * a disk can lose power while the machine keeps running, and a volume can be rolled back.
 *
 * V1 The segments are the source of truth. Every startup compares the index with the segments after
 *    its checkpoint. It adds missing entries, and removes entries that a tombstone or a newer
 *    record has superseded.
 * V2 Startup reads no other segment and no other entry. Background checks do so later. This is safe
 *    because every index entry was correct at some time, and segment numbers are never reused.
 * V3 An index that is corrupt, or belongs to another disk, is rebuilt.
 * V4 The records of an unsealed segment are synced before they are served. A later PUT of the same
 *    bytes is acknowledged because the shard exists, so the shard must be durable by then. An
 *    intact footer proves that the records are durable, because it is written after their sync.
 * V5 If the record of an index entry is missing, the entry stays and is reported corrupt. It is
 *    never silently dropped. Before a segment is removed, the index without its entries is durable,
 *    so that no old index can point to it.
 * V6 A file is removed only if all its records are known to be dead, or belong to a write that was
 *    never acknowledged.
 *
 * @throws StoreError STATE_CORRUPT or SHARD_CORRUPT when it meets corruption of the index
 */
export function recoverStore(options: RecoveryOptions): Promise<RecoveryResult> {
  return new Recovery(options).run();
}

class Recovery {
  readonly #options: RecoveryOptions;
  readonly #findings = new Map<string, Finding>();
  readonly #doubtful = new Map<number, DoubtfulSegment>();
  /** Segments without an intact footer, each with the content that scanning it found. */
  readonly #unsealed: (readonly [DoubtfulSegment, SegmentContent])[] = [];
  /** Intact single-shard segments newer than the index's checkpoint, each with its record. */
  readonly #own: (readonly [SegmentName, RecordEntry])[] = [];
  #maxSequence = 0;

  constructor(options: RecoveryOptions) {
    this.#options = options;
  }

  async run(): Promise<RecoveryResult> {
    const { index, context, isReadOnly, isIndexCorrupt, logger } = this.#options;
    const { table } = context;
    const state = (await index.readMeta('state').catch(nullIfCorrupt)) as { diskId: string } | null;
    const isOurs = state?.diskId === context.diskId;
    const isUsable = isOurs && !isIndexCorrupt;
    const stored = isUsable ? ((await index.readMeta('checkpoint')) as Checkpoint | null) : null;
    const checkpoint = stored ?? NO_CHECKPOINT;
    const tail = await this.#listTail(checkpoint);
    if (isUsable) {
      await this.#merge(tail, new Set(checkpoint.unsettled));
    } else {
      if (state !== null || tail.length > 0) {
        logger.warn({ diskId: context.diskId }, 'rebuilding the shard index from segments');
      }
      await this.#rebuildIndex(tail, isOurs);
    }
    for (const [segment, content] of this.#unsealed) await this.#recoverUnsealed(segment, content);
    if (!isReadOnly) await this.#queueDeadSegments();
    if (state !== null || tail.length > 0) {
      table.reserveNumber(table.nextNumber + SKIPPED_NUMBERS);
      this.#maxSequence += SKIPPED_SEQUENCES;
    }
    return {
      maxSequence: this.#maxSequence,
      findings: [...this.#findings.values()],
      doubtful: this.#doubtful,
      isExact: checkpoint.isExact && tail.length === 0,
    };
  }

  /** Restores state from `checkpoint`. Returns the segments to replay on top of it, in order. */
  async #listTail(checkpoint: Checkpoint): Promise<SegmentName[]> {
    const { index, context } = this.#options;
    const { table } = context;
    const { nextNumber, unsettled } = checkpoint;
    index.totals.add(checkpoint.totals, 1);
    table.reserveNumber(nextNumber - 1);
    this.#maxSequence = checkpoint.sequence;
    const known = new Map(checkpoint.shared.map((row) => [row[0], row]));
    const unsettledRuns = new Set(unsettled.map(runOf));
    const tail: SegmentName[] = [];
    for (const name of await table.list()) {
      const { kind, number } = name;
      const row = known.get(number);
      if (kind === 'own') {
        table.add(newSegment(number, kind));
        if (number < nextNumber && !unsettledRuns.has(number)) continue;
        const files = await table.listRun(number);
        tail.push(...files.filter((f) => f.number >= nextNumber || unsettled.includes(f.number)));
      } else if (row === undefined) {
        tail.push(name);
      } else {
        const [, sizeBytes, tombstoneBytes, minSequence, footerBytes = 0] = row;
        const counts = { sizeBytes, tombstoneBytes, minSequence, footerBytes };
        table.add({ kind, number, ...counts, isSealed: true });
      }
    }
    for (const { number } of tail) table.reserveNumber(number);
    return tail.sort((a, b) => a.number - b.number);
  }

  /** Reads the segment files `names`, and updates the shard index to match their records. */
  async #merge(names: readonly SegmentName[], unsettled: ReadonlySet<number>): Promise<void> {
    const { index, context } = this.#options;
    const merge = new IndexMerge(index);
    for (const name of names) {
      const { content, sizeBytes } = await this.#read(name);
      const { entries, corruptions, isSealed } = content;
      const segment = { ...newSegment(name.number, name.kind), sizeBytes, isSealed: true };
      for (const entry of entries) {
        this.#maxSequence = Math.max(this.#maxSequence, entry.sequence);
        noteEntry(segment, entry);
        if (name.kind === 'own' && corruptions.length === 0) this.#own.push([name, entry]);
      }
      if (name.kind === 'shared') context.table.add(segment);
      await merge.add(name, entries);
      if (isSealed && !unsettled.has(name.number)) continue;
      const offsets = new Set(entries.map(({ offsetBytes }) => offsetBytes));
      const isBlank = entries.length + corruptions.length === 0;
      const doubtful = { ...name, offsets, isBlank, isSealed };
      this.#doubtful.set(name.number, doubtful);
      context.table.unsettle(name.number);
      if (!isSealed) this.#unsealed.push([doubtful, content]);
    }
    await merge.finish();
  }

  async #rebuildIndex(names: readonly SegmentName[], isOurs: boolean): Promise<void> {
    const { index, context } = this.#options;
    const numbers = new Set(names.map(({ number }) => number));
    const acknowledged = await this.#acknowledged(names, isOurs);
    const findings: IndexChange[] = [];
    await asFarAsReadable(index.findings(), (finding) => {
      findings.push({ kind: 'putFinding', ...finding });
    });
    await index.reset();
    await index.apply(findings);
    await this.#merge(names, new Set());
    // Keep the entries of shards no longer found on disk, so that reads report SHARD_CORRUPT (V5).
    for (const location of acknowledged) {
      if ((await index.newestSequence(location.id)) >= location.sequence) continue;
      const hasFile = numbers.has(location.segment);
      this.#report(location, hasFile ? 'record is corrupt' : 'segment file is missing');
      context.table.reserveNumber(location.segment);
      this.#maxSequence = Math.max(this.#maxSequence, location.sequence);
      await index.apply([{ kind: 'put', location }]);
    }
    await index.writeMeta('state', { diskId: context.diskId });
    // Sync the rebuilt index now, or a crash could bring back the one that it replaces. That one's
    // entries could point into the wrong files, as new segments may reuse its segment numbers.
    await index.sync();
  }

  /**
   * Returns the index entries of acknowledged shards whose segment file is missing or has no
   * footer. An index rebuild could silently drop such shards, instead of reporting them as corrupt.
   */
  async #acknowledged(names: readonly SegmentName[], isOurs: boolean): Promise<ShardLocation[]> {
    const { index } = this.#options;
    const isUnsealed = new Map<number, boolean>();
    const byNumber = new Map(names.map((name) => [name.number, name]));
    const acknowledged: ShardLocation[] = [];
    await asFarAsReadable(index.entries(), async (location) => {
      if (location === null) return;
      const name = byNumber.get(location.segment);
      if (name !== undefined && !isUnsealed.has(name.number)) {
        isUnsealed.set(name.number, !(await this.#read(name)).content.isSealed);
      }
      if (isUnsealed.get(location.segment) ?? isOurs) acknowledged.push(location);
    });
    return acknowledged;
  }

  /** Reads a segment. An unreadable one is reported as corrupt, so the store can still open. */
  async #read(name: SegmentName): Promise<{ content: SegmentContent; sizeBytes: number }> {
    const { context, logger } = this.#options;
    const position = { diskId: context.diskId, segment: name.number };
    const file = await context.disk.open(segmentPath(name), 'read');
    let sizeBytes = 0;
    try {
      sizeBytes = await file.size();
      return { content: await readSegment(file, position), sizeBytes };
    } catch (error) {
      if (!isSystemError(error, 'EIO')) throw error;
      logger.error(position, 'segment cannot be read');
      const corruptions = [
        { segment: name.number, offsetBytes: 0, head: null, problem: 'read error' },
      ];
      const nothing = { binding: null, entries: [], torn: [], endBytes: SEGMENT_HEADER_BYTES };
      return { content: { ...nothing, corruptions, isSealed: false }, sizeBytes };
    } finally {
      await file.close();
    }
  }

  /** Reports the corrupt records of a segment file that was left open for appends, and seals it. */
  async #recoverUnsealed(segment: DoubtfulSegment, content: SegmentContent): Promise<void> {
    const { index, context, isReadOnly, logger } = this.#options;
    const kept: RecordEntry[] = [...content.entries];
    for (const corruption of [...content.corruptions, ...content.torn]) {
      const { head, ...position } = corruption;
      const isCorruption = content.corruptions.includes(corruption);
      if (isCorruption) logger.error({ diskId: context.diskId, ...position }, 'segment is corrupt');
      if (head?.kind !== 'shard') continue;
      const location = await index.get(head.id);
      if (location?.segment === segment.number && location.offsetBytes === position.offsetBytes) {
        // The index points to this record, so its write was acknowledged. Report it, but keep it.
        this.#report(location, 'record is corrupt');
        kept.push(location);
      } else if (isCorruption && (await index.newestSequence(head.id)) < 0) {
        this.#report(head, corruption.problem);
      }
    }
    if (isReadOnly || kept.length === 0) return;
    await this.#seal(segment, content, kept).catch(ignoreUnwritable);
  }

  #report(of: { id: Finding['id']; attributes: { pgId: number } }, problem: string): void {
    const name = shardName(of.id);
    if (this.#findings.has(name)) return;
    this.#findings.set(name, { id: of.id, pgId: of.attributes.pgId, problem });
  }

  async #seal(
    segment: DoubtfulSegment,
    { binding, endBytes: validBytes }: SegmentContent,
    entries: readonly RecordEntry[],
  ): Promise<void> {
    const { context } = this.#options;
    if (binding === null) return;
    context.health.requireWritable();
    const endBytes = Math.max(validBytes, endOfEntries(entries));
    const footer = encodeFooter(entries, binding, endBytes);
    const file = await context.disk.open(segmentPath(segment), 'write');
    try {
      await file.truncate(endBytes);
      // Sync the segment's data and directory entry first: its footer vouches for both (V4).
      await syncOrFence(context, file);
      if (segment.kind === 'own') await context.runs.sync(runOf(segment.number));
      await writeOrFence(context, file, [footer], endBytes);
      await syncOrFence(context, file);
    } finally {
      await file.close();
    }
    segment.isSealed = true;
    const shared = context.table.get(segment.number);
    if (shared !== null) context.table.resize(shared, endBytes + footer.byteLength);
  }

  /**
   * Queues each single-shard segment file for removal if a newer record supersedes it (V6). Must
   * run last in crash recovery, once newer records are synced, or another crash could lose both.
   */
  async #queueDeadSegments(): Promise<void> {
    const { index, context } = this.#options;
    await context.directorySync.run().catch(ignoreUnwritable);
    for (const [{ number: segment }, entry] of this.#own) {
      if ((await index.newestSequence(entry.id)) <= entry.sequence) continue;
      const location = { ...entry, kind: 'shard', segment, segmentKind: 'own' } as const;
      await index.apply([{ kind: 'remove', location }]);
    }
  }
}

/** Swallows the errors of a fenced or full disk, whose records are still readable. */
function ignoreUnwritable(error: unknown): void {
  if (!hasCode(error, 'DISK_FENCED', 'DISK_FULL')) throw error;
}

function nullIfCorrupt(error: unknown): null {
  if (hasCode(error, 'STATE_CORRUPT')) return null;
  throw error;
}

/** Salvages the items that a corrupt index returns before its first error. */
async function asFarAsReadable<T>(
  items: AsyncIterable<T>,
  use: (item: T) => Promise<void> | void,
): Promise<void> {
  try {
    for await (const item of items) await use(item);
  } catch (error) {
    nullIfCorrupt(error);
  }
}
