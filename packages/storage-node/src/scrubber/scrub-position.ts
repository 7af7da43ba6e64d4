import { decodeStateRecord, encodeStateRecord, nullIfMissing } from '@azimuth/common';
import * as z from 'zod';

import { readSmallFile } from '../disk/disk';
import type { Disk } from '../disk/disk';
import { replaceFile } from '../disk/replace-file';

/** The progress of the scrub of a disk. A restart continues from it. */
const positionSchema = z.object({
  /** Start of the scrub, in wall-clock time. */
  startedMs: z.number(),
  /** The scrub has finished all segments up to this one. */
  lastSegment: z.number(),
  /** Total size of the segment files that the scrub is done with. */
  passedBytes: z.number(),
  scrubbedBytes: z.number(),
  /** Segments that could not be read. A scrub with skipped segments is not complete. */
  skippedSegments: z.number(),
  /** The scrub has ended. The next one begins one period after the start of this one. */
  hasEnded: z.boolean(),
  /** End of the last complete scrub, in wall-clock time. Null before the first. */
  lastCompleteMs: z.number().nullable(),
});

export type ScrubPosition = Readonly<z.infer<typeof positionSchema>>;

/** The scrub checkpoint file. It is on the scrubbed disk, so a replacement starts afresh. */
const POSITION_PATH = 'scrub.json';
const POSITION_BYTES_MAX = 4096;
const FORMAT_VERSION = 1;

/** Reads the scrub checkpoint. Returns null if it is missing or corrupt, to start over. */
export async function loadPosition(disk: Disk): Promise<ScrubPosition | null> {
  const bytes = await readSmallFile(disk, POSITION_PATH, POSITION_BYTES_MAX).catch(nullIfMissing);
  const fields = bytes && decodeStateRecord(bytes);
  if (fields?.['formatVersion'] !== FORMAT_VERSION) return null;
  return positionSchema.safeParse(fields).data ?? null;
}

export function savePosition(disk: Disk, position: ScrubPosition): Promise<void> {
  const fields = { formatVersion: FORMAT_VERSION, ...position };
  return replaceFile(disk, POSITION_PATH, encodeStateRecord(fields));
}
