import { PageChecksums } from '@azimuth/cluster-client';
import type { ShardSumRequest, ShardSumTerm } from '@azimuth/cluster-client';
import { StoreError, tryAll } from '@azimuth/common';
import { VECTOR_BYTES } from '@azimuth/erasure';
import type { Codec } from '@azimuth/erasure';

import type { ReadContext, TermReader } from './term-reader';

const TERMS_AT_A_TIME = 8;

/** A linear combination of shard ranges, held in the codec's memory until `release`. */
export interface ShardSum {
  readonly bytes: Uint8Array;
  /** The checksum of each page of `bytes`. */
  readonly table: Buffer;
  release(): void;
}

/**
 * Multiplies ranges of several shards by Reed-Solomon coefficients and adds them up, for another
 * node that rebuilds a shard. Verifies the inputs' checksums, and computes those of the result.
 *
 * @throws StoreError INVALID_ARGUMENT, OVERLOADED (out of memory), or a shard's read error
 */
export async function sumShards(
  codec: Codec,
  reader: TermReader,
  request: ShardSumRequest,
  context: ReadContext,
): Promise<ShardSum> {
  const { terms, lengthBytes } = request;
  // A valid range is a multiple of the SIMD vector size, because shard and page sizes are.
  if (lengthBytes % VECTOR_BYTES !== 0) {
    throw new StoreError('INVALID_ARGUMENT', { lengthBytes });
  }
  const sum = await combineTerms(codec, terms, lengthBytes, (term, into) =>
    reader.read({ ...term, zone: reader.zone }, request, into, context),
  );
  if (sum === null) throw new StoreError('OVERLOADED', { arenaFreeBytes: codec.arena.freeBytes });
  const checksums = new PageChecksums(lengthBytes);
  checksums.update(sum.bytes);
  return { ...sum, table: checksums.table() };
}

/** Reads shard ranges and sums them, each times its coefficient. Null if codec memory is full. */
export async function combineTerms<Term extends ShardSumTerm>(
  codec: Codec,
  terms: readonly Term[],
  lengthBytes: number,
  read: (term: Term, into: Uint8Array) => Promise<void>,
): Promise<Omit<ShardSum, 'table'> | null> {
  const base = codec.arena.allocate(lengthBytes * (terms.length + 1));
  if (base === null) return null;
  const memoryAt = (offset: number): Uint8Array =>
    codec.memory.subarray(offset, offset + lengthBytes);
  try {
    const offsets = terms.map((_, index) => base + (index + 1) * lengthBytes);
    await readAll(terms, (term, index) => read(term, memoryAt(offsets[index] as number)));
    const coefficients = Uint8Array.from(terms, ({ coefficient }) => coefficient);
    codec.combine(coefficients, offsets, base, lengthBytes);
    return { bytes: memoryAt(base), release: () => codec.arena.free(base) };
  } catch (error) {
    codec.arena.free(base);
    throw error;
  }
}

/** Awaits all reads before throwing the first failure, as sockets may still fill their buffers. */
export function readAll<T>(
  items: readonly T[],
  read: (item: T, index: number) => Promise<void>,
): Promise<void> {
  return tryAll(items, TERMS_AT_A_TIME, read);
}
