import { StoreError } from '@azimuth/common';
import type { ByteSource } from '@azimuth/common';

import { readExactly } from '../body-length';
import { BodyDigests } from '../checksums/checksum';
import type { WriteOptions, WrittenBody } from '../data-path';
import type { DataPathContext } from '../data-path-context';
import { writeBuffered } from './buffered-write';
import { chooseGroup, requireHealthyGroup } from './choose-group';
import { writeStreamed } from './streamed-write';

/**
 * Bodies of up to this many stripes stay in memory until they are durable, so that a failed write
 * can be retried. While memory is tight, the limit is one stripe.
 */
const BUFFERED_STRIPES = 2;

/**
 * Writes a body inline, buffered or streamed, depending on its size. Errors: see `DataPath.write`.
 */
export async function writeObject(
  context: DataPathContext,
  source: ByteSource,
  options: WriteOptions,
): Promise<WrittenBody> {
  if (options.signal?.aborted === true) throw new StoreError('CANCELLED');
  const { settings } = context.view.map();
  const { sizeBytes, nominalBytes = sizeBytes } = options;
  const bodyDigests = await BodyDigests.open(options.digests, sizeBytes);
  if (nominalBytes <= settings.inlineBytesMax && options.isBlob !== true) {
    // `strict` refuses writes while an outage reduces redundancy. Inline data lives in the
    // metadata, which the outage affects too, so apply the same check as for erasure-coded data.
    if (options.outagePolicy === 'strict') requireHealthyGroup(context.view.map(), 'erasure');
    const inline = Buffer.allocUnsafe(sizeBytes);
    await readExactly(source, inline, bodyDigests);
    const data = { inline, blobs: [], missing: [] };
    return { data, sizeBytes, digests: await bodyDigests.finish() };
  }
  const kind = nominalBytes <= settings.replicaBytesMax ? 'replica' : 'erasure';
  const request = { ...options, kind, bodyDigests } as const;
  const first = await chooseGroup(context, request);
  const stripeBytes = first.group.profile.k * settings.blockBytes;
  const bufferedMax = context.memory.uploads.isTight
    ? stripeBytes
    : BUFFERED_STRIPES * settings.erasureProfile.k * settings.blockBytes;
  const { blob, missing, mapVersion } =
    nominalBytes <= Math.max(bufferedMax, settings.replicaBytesMax)
      ? await writeBuffered(context, source, request, first)
      : await writeStreamed(context, source, request, first);
  const isComplete = missing.length === 0;
  return {
    data: {
      inline: null,
      blobs: [blob],
      missing: isComplete ? [] : [{ blobId: blob.blobId, shardIndexes: missing }],
      mapVersion,
    },
    sizeBytes,
    digests: await bodyDigests.finish(),
  };
}
