import { StoreError } from '@azimuth/common';
import type { ByteSource } from '@azimuth/common';
import { newBlobId } from '@azimuth/records';

import { wrongLength } from '../body-length';
import type { BodyDigests } from '../checksums/checksum';
import type { DataPathContext } from '../data-path-context';
import { chooseGroup } from './choose-group';
import type { BlobWrite } from './choose-group';
import { StripeWriter } from './stripe-writer';
import type { WrittenBlob } from './stripe-writer';

/** See W3 of `StripeWriter`. A failure here makes the client send the whole body again. */
const PATIENCE_MS = 3_000;

/** Stores a body stripe by stripe. One stripe is filled while the previous one is sent. */
export async function writeStreamed(
  context: DataPathContext,
  source: ByteSource,
  options: BlobWrite,
): Promise<WrittenBlob> {
  const { signal, indexSlot, sizeBytes, sender } = options;
  const chosen = await chooseGroup(context, options);
  const blobId = newBlobId(indexSlot, context.clock.wallMs(), context.random);
  const blob = { blobId, sizeBytes, sender };
  const writer = new StripeWriter(context, chosen, blob, signal, PATIENCE_MS);
  const pipeline = new StripePipeline(context, writer, options.bodyDigests, sender);
  try {
    await source.readInto((chunk) => pipeline.push(chunk));
    await pipeline.end();
    return { blob: writer.blob, ...(await writer.finish()) };
  } catch (error) {
    writer.abort();
    await pipeline.abort();
    context.discarder.discardCutOff(writer.blob);
    throw error;
  }
}

interface FillingStripe {
  readonly offset: number;
  readonly blockBytes: number;
  readonly dataBytes: number;
  filledBytes: number;
}

/** Cuts the pushed bytes into stripes in the codec's memory. It holds at most two stripes. */
class StripePipeline {
  readonly #context: DataPathContext;
  readonly #writer: StripeWriter;
  readonly #digests: BodyDigests;
  readonly #sender: string | undefined;
  readonly #abort = new AbortController();
  #stripe: FillingStripe | null = null;
  #stripeIndex = 0;
  #missingBytes: number;
  #sending: Promise<void> = Promise.resolve();
  /** The push that waits for memory or for the network, if any. */
  #waiting: Promise<void> | null = null;

  constructor(
    context: DataPathContext,
    writer: StripeWriter,
    digests: BodyDigests,
    sender?: string,
  ) {
    this.#sender = sender;
    this.#context = context;
    this.#writer = writer;
    this.#digests = digests;
    this.#missingBytes = writer.layout.sizeBytes;
  }

  push(chunk: Uint8Array): Promise<void> | undefined {
    // A decoder may still hold bytes when its source fails. Nobody would free their stripe.
    if (this.#abort.signal.aborted) throw new StoreError('CANCELLED');
    if (chunk.length > this.#missingBytes) throw wrongLength(this.#writer.layout.sizeBytes);
    const stripe = this.#stripe;
    if (stripe !== null && chunk.length < stripe.dataBytes - stripe.filledBytes) {
      this.#copy(stripe, chunk);
      return undefined;
    }
    this.#waiting = this.#pushAcross(chunk);
    return this.#waiting;
  }

  async end(): Promise<void> {
    if (this.#missingBytes > 0) throw wrongLength(this.#writer.layout.sizeBytes);
    await this.#sending;
  }

  /** Frees the memory when no read or write uses it any more. */
  async abort(): Promise<void> {
    this.#abort.abort();
    await Promise.allSettled([this.#waiting, this.#sending]);
    if (this.#stripe !== null) this.#context.writePool.free(this.#stripe.offset);
    this.#stripe = null;
  }

  /** Handles a chunk that fills the current stripe or needs a new one. */
  async #pushAcross(chunk: Uint8Array): Promise<void> {
    let from = 0;
    while (from < chunk.length) {
      const stripe = this.#stripe ?? (await this.#openStripe());
      const to = Math.min(chunk.length, from + stripe.dataBytes - stripe.filledBytes);
      this.#copy(stripe, chunk.subarray(from, to));
      from = to;
      if (stripe.filledBytes === stripe.dataBytes) {
        await this.#sending;
        if (this.#abort.signal.aborted) throw new StoreError('CANCELLED');
        this.#stripe = null;
        this.#sending = this.#send(stripe);
        this.#sending.catch(() => undefined);
      }
    }
  }

  #copy(stripe: FillingStripe, bytes: Uint8Array): void {
    this.#context.codec.memory.set(bytes, stripe.offset + stripe.filledBytes);
    this.#digests.update(bytes);
    stripe.filledBytes += bytes.length;
    this.#missingBytes -= bytes.length;
  }

  async #openStripe(): Promise<FillingStripe> {
    const { profile, fullStripes, blockBytes, tailBlockBytes } = this.#writer.layout;
    const { k, m } = profile;
    const stripeBlockBytes = this.#stripeIndex < fullStripes ? blockBytes : tailBlockBytes;
    const blockCount = k === 1 ? 1 : k + m;
    const offset = await this.#context.writePool.allocate(
      blockCount * stripeBlockBytes,
      this.#abort.signal,
      this.#sender,
    );
    this.#stripeIndex += 1;
    this.#stripe = {
      offset,
      blockBytes: stripeBlockBytes,
      dataBytes: Math.min(k * stripeBlockBytes, this.#missingBytes),
      filledBytes: 0,
    };
    return this.#stripe;
  }

  async #send({ offset, blockBytes, dataBytes }: FillingStripe): Promise<void> {
    const { codec, writePool } = this.#context;
    try {
      const parityOffset = offset + this.#writer.blob.profile.k * blockBytes;
      codec.memory.fill(0, offset + dataBytes, parityOffset);
      await this.#writer.writeStripe({ dataOffset: offset, parityOffset, blockBytes });
    } finally {
      writePool.free(offset);
    }
  }
}
