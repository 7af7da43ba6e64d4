import { PAGE_BYTES, PageChecksums, SUM_RANGE_BYTES_MAX } from '@azimuth/cluster-client';
import type { ShardAttributes } from '@azimuth/cluster-client';
import {
  assert,
  FairSemaphore,
  hasCode,
  invalidArgument,
  retryOverloaded,
  StoreError,
} from '@azimuth/common';
import type { Clock, Logger, Random, RateLimiter } from '@azimuth/common';
import { coefficientsOf } from '@azimuth/erasure';
import type { Codec } from '@azimuth/erasure';

import type { ShardId } from '../segment/shard-id';
import type { SegmentStore } from '../store/segment-store';
import type { ShardUpload } from '../store/shard-store';
import { directly, planStreams, termsFor } from './rebuild-plan';
import type { RebuildStream, RebuildTerm } from './rebuild-plan';
import { combineTerms, readAll } from './shard-summer';
import type { TermRange, TermReader } from './term-reader';

/** The shard to rebuild on a disk of this node, and its k sources. */
export interface RebuildRequest {
  readonly id: ShardId;
  readonly attributes: ShardAttributes;
  readonly sources: readonly Omit<RebuildTerm, 'coefficient'>[];
}

export interface FailedSource {
  readonly shardIndex: number;
  readonly code: string;
}

export interface ShardRebuilderOptions {
  readonly codec: Codec;
  readonly reader: TermReader;
  readonly limiter: RateLimiter;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Bytes rebuilt between spot checks, which recompute a page locally to verify peers' results. */
  readonly crossCheckEveryBytes: number;
}

const REBUILDS_AT_A_TIME = 4;
const REBUILDS_WAITING_MAX = 64;

/** A shard needed as input for a rebuild could not be read. */
class SourceFailure extends Error {
  readonly failed: FailedSource;

  constructor(shardIndex: number, cause: unknown) {
    super(`shard ${shardIndex} cannot be read`, { cause });
    const code = cause instanceof StoreError ? cause.code : 'INTERNAL';
    this.failed = { shardIndex, code };
  }
}

interface Rebuild {
  readonly request: RebuildRequest;
  readonly terms: readonly RebuildTerm[];
  readonly windowBytes: number;
  /** Where this rebuild's buffers start in the erasure codec's memory: output, then inputs. */
  readonly base: number;
  readonly signal: AbortSignal;
  streams: readonly RebuildStream[];
}

/**
 * Rebuilds shards on the disks of this node, which fetches the source shards itself. It reads those
 * in its own zone directly. In another zone, one node (the helper) sends a single linear
 * combination (sum) of that zone's shards, to save traffic (`rebuild-plan.ts`).
 *
 * P1 Every page is verified where it is read and where it arrives.
 * P2 If a helper fails, the rebuild reads the shards of its sum one by one. A rebuild fails only if
 *    a source itself cannot be read; the result names that source.
 * P3 A shard is stored only if every byte arrived. Checksums cannot reveal a helper that computes a
 *    wrong sum, so randomly sampled pages are decoded again without helpers, and compared.
 */
export class ShardRebuilder {
  readonly #options: ShardRebuilderOptions;
  readonly #permits = new FairSemaphore({
    permits: REBUILDS_AT_A_TIME,
    waitingMax: REBUILDS_WAITING_MAX,
  });
  #bytesSinceCheck = 0;

  constructor(options: ShardRebuilderOptions) {
    this.#options = options;
  }

  /**
   * Rebuilds a shard. Returns the sources that failed; if none did, the new shard is durable.
   *
   * @throws StoreError INVALID_ARGUMENT, OVERLOADED, CANCELLED, DISK_FULL, DISK_FENCED;
   *   CHECKSUM_MISMATCH if decoding a page a second time, as a cross-check, gave other bytes.
   */
  async rebuild(
    store: SegmentStore,
    request: RebuildRequest,
    signal: AbortSignal,
  ): Promise<readonly FailedSource[]> {
    const terms = termsOf(request);
    const release = await this.#permits.acquire();
    try {
      const { codec, reader } = this.#options;
      const windowBytes = Math.min(request.attributes.shardSizeBytes, SUM_RANGE_BYTES_MAX);
      const base = codec.arena.allocate(windowBytes * (terms.length + 1));
      if (base === null)
        throw new StoreError('OVERLOADED', { reason: 'no memory is left for rebuilds' });
      try {
        const rotation = Number.parseInt(request.id.blobId.slice(-4), 16);
        const streams = planStreams(reader.zone, terms, rotation);
        await this.#store(store, { request, terms, windowBytes, base, signal, streams });
        return [];
      } finally {
        codec.arena.free(base);
      }
    } catch (error) {
      if (error instanceof SourceFailure) return [error.failed];
      throw error;
    } finally {
      release();
    }
  }

  async #store(store: SegmentStore, rebuild: Rebuild): Promise<void> {
    const { id, attributes } = rebuild.request;
    const { shardSizeBytes } = attributes;
    const checkAt = this.#chooseCrossCheck(shardSizeBytes);
    const checksums = new PageChecksums(shardSizeBytes);
    const upload = await store.beginPut(id, attributes);
    try {
      for (let from = 0; from < shardSizeBytes; from += rebuild.windowBytes) {
        rebuild.signal.throwIfAborted();
        const lengthBytes = Math.min(rebuild.windowBytes, shardSizeBytes - from);
        const bytes = await this.#window(rebuild, from, lengthBytes);
        if (checkAt !== null && checkAt >= from && checkAt < from + lengthBytes) {
          await this.#crossCheck(rebuild, checkAt, bytes.subarray(checkAt - from));
        }
        checksums.update(bytes);
        await give(upload, bytes);
      }
      await give(upload, checksums.table());
      await upload.finish();
    } catch (error) {
      await upload.abort();
      // SHARD_EXISTS is no failure: another writer was faster, and the caller verifies its shard.
      if (!hasCode(error, 'SHARD_EXISTS')) throw error;
    }
  }

  /** Rebuilds one range of the shard into a shared buffer, which is valid until the next call. */
  async #window(rebuild: Rebuild, offsetBytes: number, lengthBytes: number): Promise<Uint8Array> {
    const { codec, limiter } = this.#options;
    const { base, windowBytes, signal } = rebuild;
    const bytes = lengthBytes * (rebuild.streams.length + 1);
    await limiter.take({ bytes, operations: 1 }, { signal });
    await this.#readStreams(rebuild, offsetBytes, lengthBytes);
    const { streams } = rebuild;
    const offsets = streams.map((_, index) => base + (index + 1) * windowBytes);
    const coefficients = Uint8Array.from(streams, (stream) =>
      stream.kind === 'sum' ? 1 : stream.term.coefficient,
    );
    codec.combine(coefficients, offsets, base, lengthBytes);
    return codec.memory.subarray(base, base + lengthBytes);
  }

  /**
   * Reads a range of each rebuild input: a shard, or a linear combination of shards computed by a
   * peer. If that peer fails, reads its shards individually instead (P2).
   */
  async #readStreams(rebuild: Rebuild, offsetBytes: number, lengthBytes: number): Promise<void> {
    const range = { blobId: rebuild.request.id.blobId, offsetBytes, lengthBytes };
    for (;;) {
      const failed = new Set<RebuildStream>();
      await readAll(rebuild.streams, async (stream, index) => {
        const into = this.#memoryOf(rebuild, index, lengthBytes);
        try {
          await this.#readStream(rebuild.signal, stream, range, into);
        } catch (error) {
          if (stream.kind === 'shard' || rebuild.signal.aborted) throw error;
          const { zone, helper } = stream;
          this.#options.logger.info(
            { zone, nodeId: helper.nodeId, error },
            'a node could not send its partial sum; reading its shards instead',
          );
          failed.add(stream);
        }
      });
      if (failed.size === 0) return;
      rebuild.streams = rebuild.streams.flatMap((stream) =>
        stream.kind === 'sum' && failed.has(stream) ? directly(stream.terms) : [stream],
      );
    }
  }

  #memoryOf({ base, windowBytes }: Rebuild, index: number, lengthBytes: number): Uint8Array {
    const at = base + (index + 1) * windowBytes;
    return this.#options.codec.memory.subarray(at, at + lengthBytes);
  }

  async #readStream(
    signal: AbortSignal,
    stream: RebuildStream,
    range: TermRange,
    into: Uint8Array,
  ): Promise<void> {
    const { reader } = this.#options;
    const context = { signal, purpose: 'repair' } as const;
    if (stream.kind === 'sum') {
      const { helper, zone, terms } = stream;
      const wanted = termsFor(helper, terms);
      await retryOverloaded(this.#options.clock, signal, () =>
        reader.readSum({ node: helper, zone }, wanted, range, into, context),
      );
      return;
    }
    try {
      const read = () => reader.read(stream.term, range, into, context);
      await retryOverloaded(this.#options.clock, signal, read);
    } catch (error) {
      if (signal.aborted) throw new StoreError('CANCELLED', {}, error);
      throw new SourceFailure(stream.term.shardIndex, error);
    }
  }

  /**
   * Picks one random page per `crossCheckEveryBytes` rebuilt, to decode again locally in case a
   * remote node combined its source shards wrongly (P3). Returns its offset; null if none is due.
   */
  #chooseCrossCheck(shardSizeBytes: number): number | null {
    const { crossCheckEveryBytes, random } = this.#options;
    this.#bytesSinceCheck += shardSizeBytes;
    if (this.#bytesSinceCheck < crossCheckEveryBytes) return null;
    this.#bytesSinceCheck = 0;
    return random.below(Math.ceil(shardSizeBytes / PAGE_BYTES)) * PAGE_BYTES;
  }

  /** Verifies a rebuilt page, `result`, by decoding it again locally from the source shards. */
  async #crossCheck(rebuild: Rebuild, offsetBytes: number, result: Uint8Array): Promise<void> {
    const { codec, reader, logger } = this.#options;
    const { request, terms, signal } = rebuild;
    const lengthBytes = Math.min(PAGE_BYTES, result.byteLength);
    const range = { blobId: request.id.blobId, offsetBytes, lengthBytes };
    const expected = await combineTerms(codec, terms, lengthBytes, (term, into) =>
      reader.read(term, range, into, { signal, purpose: 'cross-check' }),
    );
    if (expected === null) return;
    const isEqual = Buffer.compare(expected.bytes, result.subarray(0, lengthBytes)) === 0;
    expected.release();
    if (isEqual) return;
    const helpers = rebuild.streams
      .flatMap((stream) => (stream.kind === 'sum' ? [stream.helper.nodeId] : []))
      .join();
    logger.error({ ...request.id, helpers }, 'rebuilt shard failed its cross-check');
    throw new StoreError('CHECKSUM_MISMATCH', {
      reason: 'two decodings of a page differ',
      helpers,
    });
  }
}

/** Adds each source shard's Reed-Solomon coefficient. Throws unless given k distinct sources. */
function termsOf({ id, attributes, sources }: RebuildRequest): readonly RebuildTerm[] {
  const { profile } = attributes;
  const indexes = sources.map(({ shardIndex }) => shardIndex);
  const isValid =
    new Set([...indexes, id.shardIndex]).size === profile.k + 1 &&
    sources.length === profile.k &&
    [...indexes, id.shardIndex].every((index) => index < profile.k + profile.m);
  if (!isValid) throw invalidArgument('the sources are not valid');
  const coefficients = coefficientsOf(profile, indexes, id.shardIndex);
  return sources.map((source, index) => ({
    ...source,
    coefficient: coefficients[index] as number,
  }));
}

async function give(upload: ShardUpload, bytes: Uint8Array): Promise<void> {
  for (let at = 0; at < bytes.byteLength;) {
    const writeBuffer = upload.writeBuffer();
    assert(writeBuffer.byteLength > 0, 'an upload without a buffer before its end');
    const piece = bytes.subarray(at, at + writeBuffer.byteLength);
    writeBuffer.set(piece);
    at += piece.byteLength;
    await upload.fill(piece.byteLength);
  }
}
