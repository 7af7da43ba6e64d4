import { ciphertextOf } from '@azimuth/cluster-client';
import type { DataPath, DecryptGuard, ObjectKeys } from '@azimuth/cluster-client';
import { hasCode, required, StoreError } from '@azimuth/common';
import type { RateLimiter } from '@azimuth/common';
import { openDataKey } from '@azimuth/objects';
import type { BucketRecord, VersionBody, VersionEncryption, VersionHead } from '@azimuth/records';
import { SSE_ALGORITHMS } from '@azimuth/s3-protocol';

import { DestinationError } from './destination/destination';
import type { VersionContent } from './destination/destination';
import { failureOfTransfer } from './destination/destination-failure';

/** A version to replicate, and the destination KMS key that its replication rule names. */
export interface ContentRequest {
  readonly bucket: BucketRecord;
  readonly head: VersionHead;
  readonly body: VersionBody;
  readonly kmsKeyId: string | undefined;
}

interface ContentSources {
  readonly dataPath: DataPath;
  readonly keys: ObjectKeys;
  readonly mayDecrypt: DecryptGuard;
  readonly bandwidth: Pick<RateLimiter, 'take'>;
}

/**
 * Opens a version's plaintext, which the destination encrypts with its own key. An SSE-C version
 * stays ciphertext, because only the client has its key.
 *
 * @throws DestinationError when the key is unusable or denied, or a KMS-encrypted version
 *   has no KMS key configured for its copy
 */
export async function openContent(
  request: ContentRequest,
  { dataPath, keys, mayDecrypt, bandwidth }: ContentSources,
): Promise<VersionContent> {
  const {
    bucket,
    head: { key, encryption },
    body,
    kmsKeyId,
  } = request;
  if (encryption?.mode === 'SSE-C') {
    const { wrappedKey } = encryption;
    const streams = required(body.streams, 'streams');
    return {
      parts: body.parts,
      ciphertext: { wrappedKey, sourceBucketId: bucket.bucketId, streams },
      read: readerOf(dataPath, ciphertextOf(body), bandwidth),
    };
  }
  const headers = encryption && kmsHeaders(encryption, kmsKeyId);
  const opening =
    encryption &&
    openDataKey({ bucket, key }, encryption, keys, async (kmsKey, context) => {
      if (await mayDecrypt(bucket, kmsKey, context)) return;
      throw new DestinationError('version', 'SrcGetObjectNotPermitted');
    });
  const dataKey = await opening?.catch(refuseKey);
  return {
    parts: body.parts,
    ...(headers && dataKey && { kms: { headers, dataKey } }),
    read: readerOf(dataKey?.over(dataPath) ?? dataPath, body, bandwidth),
  };
}

function readerOf(
  dataPath: DataPath,
  body: VersionBody,
  bandwidth: ContentSources['bandwidth'],
): VersionContent['read'] {
  return (from, to, signal) => ({
    readInto: (sink) =>
      dataPath.read(
        body,
        { from, to },
        async (chunk) => {
          await bandwidth.take({ bytes: chunk.length }, { signal });
          await sink(chunk);
        },
        signal,
      ),
  });
}

function kmsHeaders(
  { mode, context }: VersionEncryption,
  kmsKeyId: string | undefined,
): Readonly<Record<string, string>> | null {
  if (mode === 'SSE-S3') return null;
  if (mode === 'SSE-C' || kmsKeyId === undefined)
    throw new DestinationError('version', 'SrcObjectNotEligible');
  return {
    'x-amz-server-side-encryption': SSE_ALGORITHMS[mode],
    'x-amz-server-side-encryption-aws-kms-key-id': kmsKeyId,
    ...(context && {
      'x-amz-server-side-encryption-context': Buffer.from(JSON.stringify(context)).toString(
        'base64',
      ),
    }),
  };
}

function refuseKey(error: unknown): never {
  if (!(error instanceof StoreError)) throw error;
  const isFinal = hasCode(
    error,
    'KMS_KEY_NOT_FOUND',
    'KMS_KEY_DISABLED',
    'KMS_KEY_PENDING_DELETION',
  );
  throw isFinal
    ? new DestinationError('version', 'SrcKmsKeyInvalidState', error)
    : failureOfTransfer(error);
}
