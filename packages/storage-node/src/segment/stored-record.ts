import { checksumTableBytes } from '@azimuth/cluster-client';
import type { OpenFile } from '@azimuth/common';

import { readAt } from '../disk/disk';
import {
  decodeRecordTrailer,
  RECORD_HEADER_BYTES,
  RECORD_TRAILER_BYTES,
  trailerOffset,
} from './segment-format';
import type { RecordEntry } from './segment-format';

/** Reads the page checksums of a stored shard from the disk. */
export function readTable(file: OpenFile, entry: RecordEntry): Promise<Buffer> {
  const { shardSizeBytes } = entry.attributes;
  const tableAt = entry.offsetBytes + RECORD_HEADER_BYTES + shardSizeBytes;
  return readAt(file, tableAt, checksumTableBytes(shardSizeBytes));
}

/** True when the trailer on the disk belongs to this record. */
export async function hasIntactTrailer(file: OpenFile, entry: RecordEntry): Promise<boolean> {
  const trailerAt = entry.offsetBytes + trailerOffset(entry.attributes.shardSizeBytes);
  const header = await readAt(file, entry.offsetBytes, RECORD_HEADER_BYTES);
  const bytes = await readAt(file, trailerAt, RECORD_TRAILER_BYTES);
  const trailer = decodeRecordTrailer(bytes, header);
  return trailer?.sequence === entry.sequence && trailer.tableChecksum === entry.tableChecksum;
}
