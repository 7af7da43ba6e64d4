import type { DataKey, DataPath, WriteOptions, WrittenBody } from '@azimuth/cluster-client';
import { hasCode, required } from '@azimuth/common';
import type { ByteSource } from '@azimuth/common';
import type { ChecksumAlgorithm, CommittedData, StoredChecksum } from '@azimuth/records';
import { outagePolicyOf, S3Error, spreadOf } from '@azimuth/s3-protocol';

import type { ObjectContext } from '../object-context';
import type { ObjectLocation } from '../object-location';

export interface ContentSource {
  readonly sizeBytes?: number;
  /** The original's ETag and checksum, if replication sends data that we cannot decrypt. */
  readonly declared?: Pick<StoredContent, 'etag' | 'checksum'>;
  readonly write: (
    dataPath: DataPath,
    options: Omit<WriteOptions, 'sizeBytes'>,
  ) => Promise<WrittenBody>;
  /** Verifies the written data's digests against the client's, and throws on a mismatch. */
  readonly check?: (digests: WrittenBody['digests']) => void | Promise<void>;
}

/** Wraps a byte source of known length as object content. */
export function contentOf(bytes: ByteSource, sizeBytes: number): ContentSource {
  return {
    sizeBytes,
    write: (dataPath, options) => dataPath.write(bytes, { ...options, sizeBytes }),
  };
}

export interface ContentOptions {
  /** The key that encrypts the content. Null stores it unchanged. */
  readonly dataKey: DataKey | null;
  readonly partNumber?: number;
  readonly storageClass: string;
  readonly algorithm: ChecksumAlgorithm | null;
  readonly signal: AbortSignal;
}

/** Stored bytes that nothing references yet. Size, ETag and checksum are the plaintext's. */
export interface StoredContent {
  readonly data: CommittedData;
  readonly sizeBytes: number;
  readonly etag: string;
  readonly checksum: StoredChecksum | null;
}

/**
 * Stores the bytes of a version or part, and checks them before anything references them. When the
 * check fails, the written data is discarded, so a corrupt body never becomes visible.
 */
export async function storeContent(
  source: ContentSource,
  { bucket, indexSlot }: ObjectLocation,
  { storageClass, algorithm, dataKey, partNumber, signal }: ContentOptions,
  { dataPath }: ObjectContext,
): Promise<StoredContent> {
  const { data, sizeBytes, digests } = await source.write(
    dataKey?.over(dataPath, partNumber) ?? dataPath,
    {
      indexSlot,
      outagePolicy: outagePolicyOf(bucket),
      spread: spreadOf(storageClass),
      storageClass,
      // Only part 1 may be stored inline in the metadata. Completing an upload loads all its part
      // records, which would take 80 MB for 10,000 inline parts.
      isBlob: (partNumber ?? 1) > 1 && source.sizeBytes !== 0,
      digests: algorithm === null || algorithm === 'MD5' ? ['MD5'] : ['MD5', algorithm],
      signal,
    },
  );
  try {
    await source.check?.(digests);
  } catch (error) {
    dataPath.discard(data.blobs);
    throw error;
  }
  if (source.declared !== undefined) return { data, sizeBytes, ...source.declared };
  const md5 = required(digests.get('MD5'), 'MD5 digest').toString('hex');
  const etag = dataKey?.etagOf(md5) ?? md5;
  if (algorithm === null) return { data, sizeBytes, etag, checksum: null };
  const value = required(digests.get(algorithm), 'checksum').toString('base64');
  return { data, sizeBytes, etag, checksum: { algorithm, type: 'FULL_OBJECT', value } };
}

/**
 * Commits written data, and discards it only if the commit was certainly refused. A commit with an
 * unknown outcome may still succeed, so its data is left to garbage collection.
 */
export async function commitOrDiscard<Result>(
  data: CommittedData,
  { dataPath }: ObjectContext,
  commit: () => Promise<Result>,
): Promise<Result> {
  try {
    return await commit();
  } catch (error) {
    if (isCertainRefusal(error)) dataPath.discard(data.blobs);
    throw error;
  }
}

/**
 * True when a commit that failed with this error will never take effect, so its blobs can be
 * deleted. An S3Error is a refusal, such as for a withdrawn permission or an exhausted quota.
 */
export function isCertainRefusal(error: unknown): boolean {
  return (
    error instanceof S3Error ||
    hasCode(
      error,
      'BUCKET_FENCED',
      'PRECONDITION_FAILED',
      'KEY_NOT_FOUND',
      'UPLOAD_NOT_FOUND',
      'INVALID_ARGUMENT',
      'QUORUM_NOT_REACHED',
      'VERSION_CHANGED',
      'OBJECT_LOCKED',
    )
  );
}
