import { hasCode, mapLimited, sumOf } from '@azimuth/common';
import { crc32c } from '@node-rs/crc32';

import { nullIfUnreadable, readAt } from '../disk/disk';
import type { DiskSpace } from '../disk/disk-space';
import { locationOf } from '../index/index-record';
import type { ShardLocation } from '../index/index-record';
import type { IndexChange, ShardIndex } from '../index/shard-index';
import { findBadPage } from './page-checksums';
import {
  decodeRecordHeader,
  decodeRecordTrailer,
  entryBytes,
  FOOTER_ENTRY_BYTES,
  FOOTER_TAIL_BYTES,
  RECORD_HEADER_BYTES,
  saltOfRecordHeader,
  SEGMENT_HEADER_BYTES,
  trailerOffset,
} from './segment-format';
import type { RecordEntry } from './segment-format';
import { SEGMENT_RECORDS_MAX } from './segment-log';
import type { SegmentContext, SegmentLog } from './segment-log';
import { readSegment } from './segment-scan';
import type { Segment } from './segment-table';
import type { ShardId } from './shard-id';

export interface CompactionAccess {
  readonly context: SegmentContext;
  readonly log: SegmentLog;
  /** Draws `bytes` from the compaction's space reservation before they are written. */
  take(bytes: number): Promise<void>;
  /** Runs `task` while nothing else changes this shard. */
  exclusive<T>(id: ShardId, task: () => Promise<T>): Promise<T>;
  readonly index: Pick<ShardIndex, 'get' | 'getTombstone' | 'newestSequence' | 'sync'>;
  apply(changes: readonly IndexChange[]): Promise<void>;
  /** Re-indexes a record that is on disk but missing from the index. Needs the shard's lock. */
  restore(location: ShardLocation): Promise<void>;
  reportCorrupt(location: ShardLocation, problem: string): Promise<void>;
  /** Removes the files of deleted shards durably. Returns false when one could not be removed. */
  settle(): Promise<boolean>;
}

/**
 * A segment is compacted when its live fraction is below `liveRatio`, which rises linearly from
 * `LOW_FILL` to `FULL` with the disk's used fraction (`fill`), so dead bytes cannot fill the disk.
 */
const LOW_FILL = { fill: 0.8, liveRatio: 0.5 };
const FULL = { fill: 0.95, liveRatio: 0.95 };
/** Compaction merges small segments once there are this many. Each restart can leave one. */
const SMALL_SEGMENTS_MAX = 8;
const COPIES_AT_A_TIME = 16;

/**
 * Bytes to reserve for compacting a segment. It is 0 if only a few tombstones must be copied,
 * because they fit in the space that a disk keeps free for deletes.
 */
export function copyBytesOf(
  { number, tombstoneBytes }: Segment,
  liveBytes: ReadonlyMap<number, number>,
  segmentBytesMax: number,
): number {
  const bytes = liveBytes.get(number) ?? 0;
  return bytes === 0 && tombstoneBytes <= segmentBytesMax / 128 ? 0 : bytes + tombstoneBytes;
}

/**
 * Returns the best segment to compact, or null if none both needs it and fits the free space.
 *
 * @param segments ascending by number
 * @param canDropTombstones false while a corrupt or undeletable file may still hold deleted shards,
 *   which could reappear without their tombstones
 */
export function chooseSegment(
  segments: readonly Segment[],
  liveBytes: ReadonlyMap<number, number>,
  segmentBytesMax: number,
  space: Pick<DiskSpace, 'fill' | 'spareBytes' | 'isCritical'>,
  canDropTombstones: boolean,
): Segment | null {
  const { fill, spareBytes } = space;
  // Count the footer as live, or a segment of tiny records would be compacted endlessly.
  const keptBytes = ({ number, tombstoneBytes, footerBytes }: Segment): number =>
    (liveBytes.get(number) ?? 0) + tombstoneBytes + footerBytes;
  const fits = (segment: Segment): boolean =>
    copyBytesOf(segment, liveBytes, segmentBytesMax) <= Math.max(0, spareBytes);
  const sealed = segments.filter((each) => each.kind === 'shared' && each.isSealed && fits(each));
  const pressure = Math.min(1, Math.max(0, (fill - LOW_FILL.fill) / (FULL.fill - LOW_FILL.fill)));
  // On an almost full disk, deletes wait for compaction, so any dead bytes are worth a copy.
  const liveRatio = space.isCritical(segmentBytesMax)
    ? 1
    : LOW_FILL.liveRatio + pressure * (FULL.liveRatio - LOW_FILL.liveRatio);
  let [worst, worstRatio]: [Segment | null, number] = [null, liveRatio];
  for (const segment of sealed) {
    const ratio =
      keptBytes(segment) /
      Math.max(1, segment.sizeBytes - SEGMENT_HEADER_BYTES - FOOTER_TAIL_BYTES);
    if (ratio < worstRatio) [worst, worstRatio] = [segment, ratio];
  }
  if (worst !== null) return worst;
  // A tombstone must stay while an earlier segment has older records, which it may be hiding (C2).
  // So if tombstones pile up, compact the oldest segment.
  const oldest = segments.find(({ kind }) => kind === 'shared');
  if (canDropTombstones && pressure > 0 && oldest !== undefined && oldest === sealed[0]) {
    const tombstoneBytes = sumOf(sealed.map((each) => each.tombstoneBytes));
    const allBytes = sumOf(segments.map((each) => each.sizeBytes));
    if (tombstoneBytes > (1 - Math.min(liveRatio, FULL.liveRatio)) * allBytes) return oldest;
  }
  const small = sealed.filter(
    ({ sizeBytes, footerBytes }) =>
      sizeBytes < segmentBytesMax / 8 && footerBytes / FOOTER_ENTRY_BYTES < SEGMENT_RECORDS_MAX / 8,
  );
  return small.length >= SMALL_SEGMENTS_MAX ? (small[0] ?? null) : null;
}

/**
 * Copies the live records out of a shared segment and removes the segment. A copy keeps its
 * sequence number, so recovery recognizes it as a duplicate. Returns the freed bytes, or 0 if
 * corruption prevents the removal.
 *
 * C1 A shard does not change while it is copied. The index entry changes only if it still points to
 *    the copied record.
 * C2 A tombstone is dropped only when no earlier segment holds an older record of any shard, and
 *    the removal of all files of deleted shards is durable. Otherwise a rebuild of the index would
 *    restore the deleted shard. Later segments cannot hold that shard, because dead records are not
 *    copied.
 * C3 The segment is removed only after all copies and the changed index are durable. Otherwise an
 *    old index could return after a crash and point to removed records.
 * C4 A record is dead only if the index has a newer record or a tombstone of its shard. If the
 *    index knows nothing about the shard, the record is indexed again and copied.
 */
export async function compactSegment(access: CompactionAccess, segment: Segment): Promise<number> {
  const { table, directorySync, diskId } = access.context;
  const content = await table
    .withFile(segment, (file) => readSegment(file, { diskId, segment: segment.number }))
    .catch(nullIfUnreadable);
  if (content === null || content.corruptions.length > 0) return 0;
  const shards = content.entries.filter(({ kind }) => kind === 'shard');
  const outcomes = await mapLimited(shards, COPIES_AT_A_TIME, (entry) =>
    access.exclusive(entry.id, () => moveShard(access, segment, entry)),
  );
  if (outcomes.includes('corrupt')) return 0;
  await directorySync.run();
  // Copy tombstones after the shards, so retrying a failed shard copy duplicates no tombstone.
  const tombstones = content.entries.filter(({ kind }) => kind === 'tombstone');
  const hasLeftovers = !(await access.settle());
  const fates = await mapLimited(tombstones, COPIES_AT_A_TIME, (entry) =>
    moveTombstone(access, segment, entry, hasLeftovers),
  );
  await access.index.sync();
  const freedBytes = segment.sizeBytes;
  await table.remove(segment);
  table.settle(segment.number);
  // Only now drop obsolete (`dead`) tombstones from the index. While the segment file existed, its
  // deleted shards would have looked live without them.
  const dropped = tombstones.filter((_, at) => fates[at] === 'dead');
  await mapLimited(dropped, COPIES_AT_A_TIME, (entry) => forgetTombstone(access, entry));
  return freedBytes;
}

/** Drops a tombstone from the index, unless the shard was stored and deleted again since. */
function forgetTombstone(access: CompactionAccess, { id, sequence }: RecordEntry): Promise<void> {
  return access.exclusive(id, async () => {
    if ((await access.index.getTombstone(id)) !== sequence) return;
    await access.apply([{ kind: 'deleteTombstone', id }]);
  });
}

type Outcome = 'moved' | 'dead' | 'corrupt';

async function moveShard(
  access: CompactionAccess,
  segment: Segment,
  entry: RecordEntry,
): Promise<Outcome> {
  let current: ShardLocation | null;
  try {
    current = await access.index.get(entry.id);
    const isInDoubt = (current?.sequence ?? -1) < entry.sequence;
    if (isInDoubt && (await access.index.newestSequence(entry.id)) < entry.sequence) {
      current = locationOf(segment, entry);
      await access.restore(current);
    }
  } catch (error) {
    // The index entry is corrupt, so we cannot know whether this record is dead.
    if (hasCode(error, 'SHARD_CORRUPT')) return 'corrupt';
    throw error;
  }
  const isHere = current?.segment === segment.number && current.offsetBytes === entry.offsetBytes;
  if (current === null || !isHere) return 'dead';
  await access.take(entryBytes(entry));
  const record = await access.context.table
    .withFile(segment, (file) => readAt(file, entry.offsetBytes, entryBytes(entry)))
    .catch(nullIfUnreadable);
  const problem = record && problemOf(record, current, access);
  if (record === null || problem !== null) {
    await access.reportCorrupt(current, problem ?? 'read error');
    return 'corrupt';
  }
  const body = record.subarray(RECORD_HEADER_BYTES, trailerOffset(entry.attributes.shardSizeBytes));
  const appended = await access.log.append(entry, [body], () => entry);
  await access.apply([
    { kind: 'delete', location: current },
    { kind: 'put', location: locationOf(appended.segment, appended.entry) },
  ]);
  return 'moved';
}

async function moveTombstone(
  access: CompactionAccess,
  segment: Segment,
  entry: RecordEntry,
  hasLeftovers: boolean,
): Promise<Outcome> {
  const isNeeded =
    hasLeftovers ||
    access.context.table.all().some((other) => {
      const isEarlier = other.number < segment.number && other.kind === 'shared';
      return isEarlier && other.minSequence < entry.sequence;
    });
  if (!isNeeded) return 'dead';
  await access.take(entryBytes(entry));
  await access.log.append(entry, [], () => entry);
  return 'moved';
}

/** Checks a record before it is copied. Returns the problem, or null if the record is intact. */
function problemOf(
  record: Buffer,
  location: ShardLocation,
  access: CompactionAccess,
): string | null {
  const { shardSizeBytes } = location.attributes;
  const tableAt = RECORD_HEADER_BYTES + shardSizeBytes;
  const header = record.subarray(0, RECORD_HEADER_BYTES);
  const salt = saltOfRecordHeader(header) ?? '';
  const binding = { diskId: access.context.diskId, segment: location.segment, salt };
  const head = decodeRecordHeader(header, binding, location.offsetBytes);
  if (head === null || head.id.blobId !== location.id.blobId) return 'record header';
  const trailer = decodeRecordTrailer(record.subarray(trailerOffset(shardSizeBytes)), header);
  if (trailer === null || trailer.sequence !== location.sequence) return 'record trailer';
  const table = record.subarray(tableAt, trailerOffset(shardSizeBytes));
  if (crc32c(table) !== trailer.tableChecksum) return 'page checksum table';
  const shard = record.subarray(RECORD_HEADER_BYTES, tableAt);
  return findBadPage(shard, table) >= 0 ? 'shard bytes' : null;
}
