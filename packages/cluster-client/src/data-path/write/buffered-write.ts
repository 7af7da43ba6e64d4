import { hasCode } from '@azimuth/common';
import type { ByteSource } from '@azimuth/common';
import { roundUpToVector, SHARDS_MAX, VECTOR_BYTES } from '@azimuth/erasure';
import { stripeLayout } from '@azimuth/placement';

import { readExactly } from '../body-length';
import { nextBlobId } from '../data-path-context';
import type { DataPathContext } from '../data-path-context';
import { chooseGroup, GROUP_WAIT_MS } from './choose-group';
import type { BlobWrite } from './choose-group';
import { parityBytes, StripeWriter } from './stripe-writer';
import type { ChosenGroup, Stripe, WrittenBlob } from './stripe-writer';

/** Zero padding after a buffered body, enough to complete the last stripe of any profile. */
const PADDING_BYTES = SHARDS_MAX * VECTOR_BYTES;
const ATTEMPTS_MAX = 4;

/**
 * Stores a body that fits in memory. The whole body is read first, so that a failed attempt can be
 * repeated in another placement group, even one with another erasure profile.
 */
export async function writeBuffered(
  context: DataPathContext,
  source: ByteSource,
  options: BlobWrite,
  first: ChosenGroup,
): Promise<WrittenBlob> {
  const { sizeBytes, bodyDigests } = options;
  const { memory } = context.codec;
  const buffer = await context.memory.admit(roundUpToVector(sizeBytes) + PADDING_BYTES, options);
  const dataOffset = buffer.offset;
  try {
    await readExactly(source, memory.subarray(dataOffset, dataOffset + sizeBytes), bodyDigests);
    memory.fill(0, dataOffset + sizeBytes, dataOffset + buffer.sizeBytes);
    return await attemptAll(context, { ...options, first, dataOffset });
  } finally {
    buffer.free();
  }
}

interface BufferedBody extends BlobWrite {
  readonly first: ChosenGroup;
  readonly dataOffset: number;
}

async function attemptAll(context: DataPathContext, body: BufferedBody): Promise<WrittenBlob> {
  const excluded = new Set<number>();
  const deadlineMs = context.clock.monotonicMs() + GROUP_WAIT_MS;
  let chosen = body.first;
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await attemptOnce(context, chosen, body);
    } catch (error) {
      const isWorthRetrying = hasCode(error, 'QUORUM_NOT_REACHED', 'OVERLOADED');
      if (!isWorthRetrying || attempt === ATTEMPTS_MAX) throw error;
      excluded.add(chosen.group.pgId);
      chosen = await chooseGroup(context, body, excluded, deadlineMs);
    }
  }
}

async function attemptOnce(
  context: DataPathContext,
  chosen: ChosenGroup,
  body: BufferedBody,
): Promise<WrittenBlob> {
  const { sizeBytes, indexSlot, signal, sender } = body;
  const { profile } = chosen.group;
  const layout = stripeLayout(sizeBytes, profile, chosen.map.settings.blockBytes);
  const ioBytes = parityBytes(profile, layout.shardSizeBytes);
  const parity = await context.memory.allocateIo('writing', ioBytes, sender, signal);
  const blobId = nextBlobId(context, indexSlot);
  const writer = new StripeWriter(context, chosen, { blobId, sizeBytes, sender }, signal);
  try {
    const { fullStripes, blockBytes, tailBlockBytes } = layout;
    let { dataOffset } = body;
    let parityOffset = parity.offset;
    const stripes: Stripe[] = [];
    for (let stripe = 0; stripe * profile.k * blockBytes < sizeBytes; stripe += 1) {
      const stripeBlockBytes = stripe < fullStripes ? blockBytes : tailBlockBytes;
      stripes.push({ dataOffset, parityOffset, blockBytes: stripeBlockBytes });
      dataOffset += profile.k * stripeBlockBytes;
      parityOffset += profile.m * stripeBlockBytes;
    }
    if (stripes.length > 0) await writer.writeStripes(stripes);
    return { blob: writer.blob, ...(await writer.finish()) };
  } catch (error) {
    writer.abort();
    context.discarder.discardAborted(writer.blob);
    throw error;
  } finally {
    parity.free();
  }
}
