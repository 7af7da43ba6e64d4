import { StoreError } from '@azimuth/common';

import type { DataPathContext } from '../data-path-context';
import type { StripeBuffer } from './stripe-buffer';
import { parityBytes } from './stripe-writer';
import type { StripeWriter } from './stripe-writer';

interface FillingStripe {
  readonly offset: number;
  readonly blockBytes: number;
  readonly dataBytes: number;
  filledBytes: number;
}

/**
 * Cuts the pushed bytes into stripes in the codec's memory. Unless memory is tight, one stripe is
 * filled while the previous one is sent.
 */
export class StripePipeline {
  readonly writer: StripeWriter;
  readonly #context: DataPathContext;
  readonly #buffer: StripeBuffer;
  readonly #sender: string | undefined;
  readonly #abort = new AbortController();
  #stripe: FillingStripe | null = null;
  #stripeIndex = 0;
  #missingBytes: number;
  #sending: Promise<void> = Promise.resolve();
  /** Set while incoming data has to wait for memory or for the network. */
  #waiting: Promise<void> | null = null;

  constructor(
    context: DataPathContext,
    writer: StripeWriter,
    buffer: StripeBuffer,
    sender?: string,
  ) {
    this.#buffer = buffer;
    this.#sender = sender;
    this.#context = context;
    this.writer = writer;
    this.#missingBytes = writer.layout.sizeBytes;
  }

  get pushedBytes(): number {
    return this.writer.layout.sizeBytes - this.#missingBytes;
  }

  /** Free bytes in the current stripe; 0 between two stripes. */
  get stripeFreeBytes(): number {
    return this.#stripe === null ? 0 : this.#stripe.dataBytes - this.#stripe.filledBytes;
  }

  push(chunk: Uint8Array): Promise<void> | undefined {
    // Reject bytes that arrive after an abort: another request may already use the buffer.
    if (this.#abort.signal.aborted) throw new StoreError('CANCELLED');
    const stripe = this.#stripe;
    if (stripe !== null && chunk.length < stripe.dataBytes - stripe.filledBytes) {
      this.#copy(stripe, chunk);
      return undefined;
    }
    this.#waiting = this.#pushAcross(chunk);
    return this.#waiting;
  }

  /** Resolves when all full stripes are sent. */
  sent(): Promise<void> {
    return this.#sending;
  }

  /** Aborts the shard writes, and resolves when none uses the buffer any more. */
  async abort(): Promise<void> {
    this.writer.abort();
    this.#abort.abort();
    await Promise.allSettled([this.#waiting, this.#sending]);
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
        const filled = this.#buffer.trySwap();
        this.#sending = this.#send(stripe).finally(() => filled?.free());
        this.#sending.catch(() => undefined);
        if (filled === null) await this.#sending;
      }
    }
  }

  #copy(stripe: FillingStripe, bytes: Uint8Array): void {
    this.#context.codec.memory.set(bytes, stripe.offset + stripe.filledBytes);
    stripe.filledBytes += bytes.length;
    this.#missingBytes -= bytes.length;
  }

  async #openStripe(): Promise<FillingStripe> {
    const { profile, fullStripes, blockBytes, tailBlockBytes } = this.writer.layout;
    const { k } = profile;
    const stripeBlockBytes = this.#stripeIndex < fullStripes ? blockBytes : tailBlockBytes;
    const offset = await this.#buffer.offsetFor(k * stripeBlockBytes, this.#abort.signal);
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
    const { codec, memory } = this.#context;
    const { profile } = this.writer.blob;
    const ioBytes = parityBytes(profile, blockBytes);
    const parity = await memory.allocateIo('writing', ioBytes, this.#sender, this.#abort.signal);
    try {
      codec.memory.fill(0, offset + dataBytes, offset + profile.k * blockBytes);
      await this.writer.writeStripes([
        { dataOffset: offset, parityOffset: parity.offset, blockBytes },
      ]);
    } finally {
      parity.free();
    }
  }
}
