import type { ShardReader } from '../store/shard-store';
import type { Exchange } from './request-connection';

/**
 * Sends a range of a shard, then its page checksums, and returns the number of bytes sent. The
 * first piece is verified before the HTTP status is sent. If a later one is corrupt, the caller
 * must close the connection, so that the client notices the incomplete response.
 */
export async function sendShard(exchange: Exchange, reader: ShardReader): Promise<number> {
  let sentBytes = 0;
  let piece = await reader.next();
  while (piece !== null && !exchange.isCut) {
    const isFirst = sentBytes === 0;
    sentBytes += piece.byteLength;
    const isLast = sentBytes >= reader.lengthBytes;
    if (isFirst && isLast && exchange.borrow?.(piece, reader) === true) return sentBytes;
    const pieces = isLast ? [piece, reader.table] : [piece];
    // Wait for the write: the socket reads from this buffer, and `reader.next` overwrites it.
    if (isFirst) await exchange.begin(200, headOf(reader), pieces, isLast);
    else await exchange.send(pieces, isLast);
    if (isLast) return sentBytes + reader.table.byteLength;
    piece = await reader.next();
  }
  return sentBytes;
}

function headOf(reader: ShardReader): Readonly<Record<string, string | number>> {
  return {
    'content-type': 'application/octet-stream',
    'content-length': reader.lengthBytes + reader.table.byteLength,
    'x-azimuth-shard-size': reader.attributes.shardSizeBytes,
  };
}
