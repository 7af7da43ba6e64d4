import { hasCode, offAbort, onAbort, StoreError } from '@azimuth/common';
import type { ByteSource } from '@azimuth/common';

import { wrongLength } from '../body-length';
import { nextBlobId } from '../data-path-context';
import type { DataPathContext } from '../data-path-context';
import { readBlob } from '../read-object';
import { chooseGroup } from './choose-group';
import type { BlobWrite } from './choose-group';
import { StripeBuffer } from './stripe-buffer';
import { StripePipeline } from './stripe-pipeline';
import { StripeWriter } from './stripe-writer';
import type { ChosenGroup, UnsafeBlob, WrittenBlob } from './stripe-writer';

/** Most moves of one upload to another placement group. Each copies the bytes written so far. */
const MOVES_MAX = 8;
/** Longest wait for a newer cluster map before a failing upload tries another placement group. */
const RETRY_PAUSE_MS = 500;

/** Stores a body stripe by stripe, and moves it to another placement group if its own fails. */
export async function writeStreamed(
  context: DataPathContext,
  source: ByteSource,
  options: BlobWrite,
  first: ChosenGroup,
): Promise<WrittenBlob> {
  const buffer = await StripeBuffer.admit(context.memory, stripeBytesOf(first), options);
  try {
    // The cluster may have changed while the upload waited.
    const isStale = first.map.version !== context.view.map().version;
    const chosen = isStale ? await chooseGroup(context, options) : first;
    return await stream(new StreamedWrite(context, options, chosen, buffer), source, options);
  } finally {
    buffer.free();
  }
}

function stripeBytesOf({ map, group }: ChosenGroup): number {
  return group.profile.k * map.settings.blockBytes;
}

async function stream(
  write: StreamedWrite,
  source: ByteSource,
  options: BlobWrite,
): Promise<WrittenBlob> {
  onAbort(options.signal, write.cancel);
  try {
    await source.readInto((chunk) => write.push(chunk));
    return await write.finish();
  } catch (error) {
    await write.abort();
    throw error;
  } finally {
    offAbort(options.signal, write.cancel);
  }
}

/**
 * A streamed upload into one blob (docs/decisions/0030). If too many disks fail for the blob to be
 * durable enough, the upload pauses and moves: the remaining disks persist the stripes so far, and
 * a new blob in another placement group gets a copy of these, then the rest of the body.
 *
 * M1 Only the last blob is returned. It has the whole body, as durably as `StripeWriter` requires.
 * M2 The old stripes are kept until the new blob has them all, so a failed copy can be retried.
 * M3 A move begins between two stripes, so the new blob can take over the stripe buffer.
 */
class StreamedWrite {
  readonly #context: DataPathContext;
  readonly #options: BlobWrite;
  readonly #buffer: StripeBuffer;
  readonly #cancelled = new AbortController();
  readonly cancel = (): void => this.#cancelled.abort(new StoreError('CANCELLED'));
  #pipeline: StripePipeline;
  #missingBytes: number;
  #moves = 0;
  /** Set while a chunk waits for this upload to switch to another placement group. */
  #moving: Promise<void> | null = null;

  constructor(
    context: DataPathContext,
    options: BlobWrite,
    chosen: ChosenGroup,
    buffer: StripeBuffer,
  ) {
    this.#buffer = buffer;
    this.#context = context;
    this.#options = { ...options, signal: this.#cancelled.signal };
    this.#missingBytes = options.sizeBytes;
    this.#pipeline = this.#open(chosen);
  }

  push(chunk: Uint8Array): Promise<void> | undefined {
    if (this.#cancelled.signal.aborted) throw new StoreError('CANCELLED');
    if (chunk.length > this.#missingBytes) throw wrongLength(this.#options.sizeBytes);
    this.#missingBytes -= chunk.length;
    this.#options.bodyDigests.update(chunk);
    const pipeline = this.#pipeline;
    if (pipeline.writer.canBeSafe || chunk.length <= pipeline.stripeFreeBytes) {
      return pipeline.push(chunk);
    }
    this.#moving = this.#pushAcrossMove(chunk);
    return this.#moving;
  }

  async finish(): Promise<WrittenBlob> {
    if (this.#missingBytes > 0) throw wrongLength(this.#options.sizeBytes);
    for (;;) {
      const { writer } = this.#pipeline;
      await this.#pipeline.sent();
      try {
        return { blob: writer.blob, ...(await writer.finish()) };
      } catch (error) {
        if (!hasCode(error, 'QUORUM_NOT_REACHED')) throw error;
      }
      await this.#move();
    }
  }

  /** Ends all use of the stripe buffer, and deletes what was written. */
  async abort(): Promise<void> {
    this.cancel();
    await Promise.allSettled([this.#moving, this.#pipeline.abort()]);
    await this.#discard(this.#pipeline);
  }

  /** Writes `chunk`, failing over to a new placement group at the next stripe boundary (M3). */
  async #pushAcrossMove(chunk: Uint8Array): Promise<void> {
    const { stripeFreeBytes } = this.#pipeline;
    await this.#pipeline.push(chunk.subarray(0, stripeFreeBytes));
    await this.#move();
    await this.#pipeline.push(chunk.subarray(stripeFreeBytes));
  }

  async #move(): Promise<void> {
    const old = this.#pipeline;
    const { pushedBytes, writer } = old;
    await old.sent();
    const written = pushedBytes === 0 ? null : await writer.salvage(pushedBytes);
    const excluded = new Set([writer.blob.pgId]);
    try {
      while (!(await this.#copyToNewGroup(written, excluded))) {
        const failed = this.#pipeline.writer;
        if (!failed.canBeSafe) excluded.add(failed.blob.pgId);
        await this.#discard(this.#pipeline);
        await this.#context.view.waitForChange(RETRY_PAUSE_MS);
      }
    } finally {
      if (this.#pipeline !== old) await this.#discard(old);
    }
    const [from, to] = [writer.blob.pgId, this.#pipeline.writer.blob.pgId];
    this.#context.logger.info({ from, to, pushedBytes }, 'write moved to another placement group');
  }

  /** Copies the written stripes to a new placement group. False if reading or writing fails. */
  async #copyToNewGroup(
    written: UnsafeBlob | null,
    excluded: ReadonlySet<number>,
  ): Promise<boolean> {
    if (this.#moves === MOVES_MAX) throw new StoreError('QUORUM_NOT_REACHED', { moves: MOVES_MAX });
    this.#moves += 1;
    const pipeline = this.#open(await chooseGroup(this.#context, this.#options, excluded));
    this.#pipeline = pipeline;
    if (written === null) return true;
    const { blob, group } = written;
    const range = { from: 0, to: blob.sizeBytes };
    const request = { range, group, signal: this.#cancelled.signal, sender: this.#options.sender };
    try {
      await readBlob(this.#context, blob, request, (chunk) => {
        if (!pipeline.writer.canBeSafe) throw new StoreError('QUORUM_NOT_REACHED');
        return pipeline.push(chunk);
      });
      await pipeline.sent();
    } catch (error) {
      if (!hasCode(error, 'QUORUM_NOT_REACHED', 'TOO_FEW_SHARDS', 'ZONE_OUT')) throw error;
      return false;
    }
    return pipeline.writer.canBeSafe;
  }

  #open(chosen: ChosenGroup): StripePipeline {
    const context = this.#context;
    const { indexSlot, sizeBytes, sender, signal } = this.#options;
    const blobId = nextBlobId(context, indexSlot);
    const blob = { blobId, sizeBytes, sender };
    const writer = new StripeWriter(context, chosen, blob, signal, 'streamed');
    return new StripePipeline(context, writer, this.#buffer, sender);
  }

  async #discard(pipeline: StripePipeline): Promise<void> {
    await pipeline.abort();
    this.#context.discarder.discardAborted(pipeline.writer.blob);
  }
}
