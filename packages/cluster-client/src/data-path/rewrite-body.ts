import { createHash } from 'node:crypto';

import { assert, StoreError } from '@azimuth/common';
import type { ByteSource } from '@azimuth/common';
import { joinedStreams } from '@azimuth/records';
import type { CommittedData, VersionBody } from '@azimuth/records';

import { compressedSource } from './compressed-blob';
import type { RangeReader } from './compressed-blob';
import type { DataPath, WriteOptions } from './data-path';

/** Blob size of a rewritten body, unless it would then need more than `PACKS_MAX` blobs. */
const PACK_BYTES = 1024 ** 3;
const PACKS_MAX = 10_000;

export interface RewriteOptions extends Omit<WriteOptions, 'digests' | 'isBlob'> {
  /** True to compress each blob that shrinks enough. */
  readonly isCompressed: boolean;
  /** Writes the copy, if it needs other encryption. Default: the original's `DataPath`. */
  readonly target?: DataPath;
}

/**
 * Copies a non-empty object's data to new blobs, then reads back the copy and the original and
 * compares them. The caller commits the result to the metadata.
 *
 * @throws StoreError CHECKSUM_MISMATCH, and the errors of `DataPath`. The copy is then discarded.
 */
export async function rewriteBody(
  dataPath: DataPath,
  body: VersionBody,
  options: RewriteOptions,
): Promise<CommittedData> {
  const { sizeBytes, signal, target = dataPath } = options;
  const packBytes = Math.max(PACK_BYTES, Math.ceil(sizeBytes / PACKS_MAX));
  const packs: CommittedData[] = [];
  try {
    for (let start = 0; start < sizeBytes; start += packBytes) {
      const read: RangeReader = ({ from, to }, sink) =>
        dataPath.read(body, { from: start + from, to: start + to }, sink, signal);
      packs.push(await writePack(target, read, Math.min(packBytes, sizeBytes - start), options));
    }
    const copy = joinData(packs);
    if (
      (await digestOf(target, { ...copy, parts: null }, options)) !==
      (await digestOf(dataPath, body, options))
    ) {
      throw new StoreError('CHECKSUM_MISMATCH', {
        reason: 'the new copy differs from the old one',
      });
    }
    return copy;
  } catch (error) {
    dataPath.discard(packs.flatMap(({ blobs }) => blobs));
    throw error;
  }
}

/** Joins several writes into one object body. Each must be in blobs, not inline in metadata. */
export function joinData(parts: readonly CommittedData[]): CommittedData {
  assert(
    parts.every(({ inline }) => inline === null),
    'a body is inline or in blobs',
  );
  return {
    inline: null,
    blobs: parts.flatMap((part) => part.blobs),
    missing: parts.flatMap((part) => part.missing),
    mapVersion: Math.min(...parts.map((part) => part.mapVersion ?? 0)),
    ...joinedStreams(parts),
  };
}

async function writePack(
  dataPath: DataPath,
  read: RangeReader,
  plainBytes: number,
  options: RewriteOptions,
): Promise<CommittedData> {
  const compressed = options.isCompressed ? await compressedSource(read, plainBytes) : null;
  const source: ByteSource = compressed ?? {
    readInto: (sink) => read({ from: 0, to: plainBytes }, sink),
  };
  const sizeBytes = compressed?.sizeBytes ?? plainBytes;
  const { data } = await dataPath.write(source, {
    ...options,
    sizeBytes,
    digests: [],
    isBlob: true,
  });
  if (compressed === null) return data;
  return data.streams !== undefined
    ? { ...data, streams: data.streams.map((stream) => ({ ...stream, plainBytes })) }
    : { ...data, blobs: data.blobs.map((blob) => ({ ...blob, plainBytes })) };
}

async function digestOf(
  dataPath: DataPath,
  body: VersionBody,
  { sizeBytes, signal }: RewriteOptions,
): Promise<string> {
  const hash = createHash('sha256');
  await dataPath.read(body, { from: 0, to: sizeBytes }, (chunk) => void hash.update(chunk), signal);
  return hash.digest('hex');
}
