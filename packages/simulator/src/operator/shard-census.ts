/**
 * Finds the shards on the disks by parsing their segments as docs/on-disk-format.md describes them.
 * It shares no code with the storage node, and trusts neither an index nor the garbage collector.
 */
import { groupBy } from '@azimuth/common';

import type { Server } from '../deployment';

const ALIGNMENT_BYTES = 64;
const HEADER_BYTES = 128;
const TRAILER_BYTES = 32;
const PAGE_BYTES = 64 * 1024;
const CHECKSUM_BYTES = 4;
const KIND_TOMBSTONE = 2;

/** A shard whose newest record on a disk is no tombstone. */
export interface StoredShard {
  readonly blobId: string;
  readonly shardIndex: number;
  readonly server: Server;
}

type SegmentRecord = Omit<StoredShard, 'server'> & {
  readonly isTombstone: boolean;
  readonly sequence: bigint;
};

/** The shards on these servers, by the id of their blob. */
export function takeCensus(servers: readonly Server[]): Map<string, StoredShard[]> {
  const shards = servers.flatMap((server) =>
    server.diskPaths
      .flatMap((disk) => newestRecords(server, disk))
      .flatMap(({ isTombstone, ...shard }) => (isTombstone ? [] : { ...shard, server })),
  );
  return groupBy(shards, ({ blobId }) => blobId);
}

function newestRecords(server: Server, disk: string): SegmentRecord[] {
  const newest = new Map<string, SegmentRecord>();
  for (const file of server.filesBelow(`${disk}/segments`)) {
    for (const record of recordsOf(file.read())) {
      const shard = `${record.blobId}/${record.shardIndex}`;
      if (record.sequence > (newest.get(shard)?.sequence ?? -1n)) newest.set(shard, record);
    }
  }
  return [...newest.values()];
}

function* recordsOf(segment: Buffer): Generator<SegmentRecord> {
  const hasMagic = (at: number, magic: string) => segment.toString('latin1', at, at + 4) === magic;
  for (let at = ALIGNMENT_BYTES; at + HEADER_BYTES <= segment.length; at += ALIGNMENT_BYTES) {
    if (!hasMagic(at, 'AZSR')) continue;
    const isTombstone = segment[at + 5] === KIND_TOMBSTONE;
    const sizeBytes = isTombstone ? 0 : Number(segment.readBigUInt64BE(at + 64));
    const checksumBytes = CHECKSUM_BYTES * Math.ceil(sizeBytes / PAGE_BYTES);
    const trailerAt = at + HEADER_BYTES + sizeBytes + checksumBytes;
    if (trailerAt + TRAILER_BYTES > segment.length || !hasMagic(trailerAt, 'AZSE')) continue;
    yield {
      blobId: segment.toString('hex', at + 32, at + 48),
      shardIndex: segment.readUInt8(at + 6),
      isTombstone,
      sequence: segment.readBigUInt64BE(trailerAt + 8),
    };
    at = trailerAt - (trailerAt % ALIGNMENT_BYTES);
  }
}
