import { hasCode, isSystemError } from '@azimuth/common';

import { locationOf, segmentOf } from '../index/index-record';
import type { ShardLocation } from '../index/index-record';
import { entryBytes } from '../segment/segment-format';
import { readSegment } from '../segment/segment-scan';
import type { Segment, SegmentName } from '../segment/segment-table';
import type { MaintenanceAccess } from '../store/store-maintenance';
import type { ScrubSegment } from './scrub-run';

interface ScrubAccess extends MaintenanceAccess {
  isClosed(): boolean;
  /** Counts the bytes of a verified record. Resolves when the rate limit allows the next one. */
  verified(bytes: number): Promise<void>;
}

/** Lists what to scrub: each multi-shard segment file, and each directory of single-shard files. */
export function scrubUnits(
  segments: readonly Segment[],
  liveBytes: ReadonlyMap<number, number>,
): ScrubSegment[] {
  return segments.map((segment) => {
    const { kind, number } = segment;
    if (kind === 'shared') return segment;
    return { number, sizeBytes: Math.max(0, liveBytes.get(number) ?? 0) };
  });
}

/**
 * Scrubs entry `number` of the segment table: a file with many shards, or a directory with one file
 * per shard. Skips files that are still being written, and removes an empty directory.
 */
export async function scrubUnit(access: ScrubAccess, number: number): Promise<void> {
  const { table, runs } = access.context;
  const segment = table.get(number);
  if (segment === null) return;
  if (segment.kind === 'shared') return scrubFile(access, segment);
  const files = await table.listRun(number);
  if (files.length === 0) await runs.removeEmpty(number);
  const errors: unknown[] = [];
  for (const file of files) {
    if (!table.isSettled(file.number)) continue;
    // One unreadable file must not hide the rest of its directory.
    await scrubFile(access, file).catch((error: unknown) => {
      if (!isSystemError(error, 'EIO')) throw error;
      errors.push(error);
    });
  }
  if (errors.length > 0) throw errors[0];
}

async function scrubFile(access: ScrubAccess, name: SegmentName): Promise<void> {
  if (access.isClosed()) return;
  const { table, diskId } = access.context;
  const segment = name.number;
  const content = await table.withFile(name, (file) => readSegment(file, { diskId, segment }));
  if (content === null) return;
  for (const entry of access.log.openEntries(segment) ?? content.entries) {
    if (access.isClosed()) return;
    if (entry.kind === 'tombstone') continue;
    const location = locationOf(name, entry);
    await restoreIfLost(access, location);
    if (await access.check(location)) await access.verified(entryBytes(entry));
  }
}

/** Restores a record's index entry if the index has lost it (X1 of `shard-index.ts`). */
async function restoreIfLost(access: ScrubAccess, location: ShardLocation): Promise<void> {
  if (!(await isLost(access, location))) return;
  await access.exclusive(location.id, async () => {
    const size = await access.context.table.withFile(segmentOf(location), (file) => file.size());
    if (size !== null && (await isLost(access, location))) await access.restore(location);
  });
}

async function isLost({ index }: ScrubAccess, { id, sequence }: ShardLocation): Promise<boolean> {
  try {
    return (await index.newestSequence(id)) < sequence;
  } catch (error) {
    if (!hasCode(error, 'SHARD_CORRUPT')) throw error;
    return false;
  }
}
