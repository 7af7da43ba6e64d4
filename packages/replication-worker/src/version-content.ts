import { SSE_ALGORITHMS } from '@azimuth/bucket-rules';
import { hasCode, StoreError } from '@azimuth/common';
import type { DataPath } from '@azimuth/data-path';
import { kmsContextOf } from '@azimuth/encryption';
import type { DecryptGuard, ObjectKeys } from '@azimuth/encryption';
import type { BucketRecord, VersionBody, VersionEncryption, VersionHead } from '@azimuth/proto';

import type { Bandwidth } from './bandwidth';
import { DestinationError } from './destination/destination';
import type { VersionContent } from './destination/destination';
import { failureOfTransfer } from './destination/destination-failure';

/** A version, and the key that its rule names for copies with SSE-KMS. */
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
  readonly bandwidth: Pick<Bandwidth, 'take'>;
}

/**
 * Opens the plain bytes of a version. The destination encrypts them with a key of its own.
 *
 * @throws DestinationError when the key cannot or may not be used, or the copy would be less
 *   protected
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
  const headers = encryption && kmsHeaders(encryption, kmsKeyId);
  if (encryption?.keyArn !== undefined) {
    const kmsKey = await keys.kms.keyring.resolve('', encryption.keyArn).catch(refuseKey);
    const context = kmsContextOf(
      { bucket, key },
      encryption.bucketKey !== undefined,
      encryption.context,
    );
    if (!(await mayDecrypt(bucket, kmsKey, context)))
      throw new DestinationError('version', 'SrcGetObjectNotPermitted');
  }
  const dataKey = encryption && (await keys.open({ bucket, key }, encryption).catch(refuseKey));
  const plain = dataKey?.over(dataPath) ?? dataPath;
  return {
    parts: body.parts,
    ...(headers && dataKey && { kms: { headers, dataKey } }),
    read: (from, to, signal) => ({
      readInto: (sink) =>
        plain.read(
          body,
          { from, to },
          (chunk) => {
            const isFree = bandwidth.take(chunk.length, signal);
            return isFree === undefined ? sink(chunk) : isFree.then(() => sink(chunk));
          },
          signal,
        ),
    }),
  };
}

function kmsHeaders(
  { mode, context }: VersionEncryption,
  kmsKeyId: string | undefined,
): Readonly<Record<string, string>> | null {
  if (mode === 'SSE-S3') return null;
  // Only its client has the key of SSE-C.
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
