import { isSystemError } from '@azimuth/common';

import type { SegmentContext } from '../segment/segment-log';
import type { Segment, SegmentName } from '../segment/segment-table';
import type { ScrubSegment } from './scrub-run';

/** Lists the units of a scrub: each shared segment, and each directory of single-shard ones. */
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
 * Visits one shared segment, or the completely written files in one directory of single-shard
 * segments. Removes that directory if it is empty.
 */
export async function visitFiles(
  { table, runs }: SegmentContext,
  number: number,
  visit: (file: SegmentName) => Promise<void>,
): Promise<void> {
  const segment = table.get(number);
  if (segment === null) return;
  if (segment.kind === 'shared') return visit(segment);
  const files = await table.listRun(number);
  if (files.length === 0) await runs.removeEmpty(number);
  const errors: unknown[] = [];
  for (const file of files) {
    if (!table.isSettled(file.number)) continue;
    // One unreadable file must not hide the rest of its directory.
    await visit(file).catch((error: unknown) => {
      if (!isSystemError(error, 'EIO')) throw error;
      errors.push(error);
    });
  }
  if (errors.length > 0) throw errors[0];
}
