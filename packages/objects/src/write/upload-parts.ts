import { hasCode } from '@azimuth/common';
import type { ChecksumAlgorithm, PartRecord, UploadRecord } from '@azimuth/records';
import { invalidRequest, S3Error, toS3Error } from '@azimuth/s3-protocol';

import { budgetOf, refuseOverQuota, withinQuota } from '../limits/quota';
import type { Caller, ObjectContext } from '../object-context';
import type { ObjectLocation } from '../object-location';
import { openVersionKey } from '../version-key';
import { commitOrDiscard, storeContent } from './store-content';
import type { ContentSource } from './store-content';

export interface PartIntent {
  readonly upload: UploadRecord;
  readonly partNumber: number;
  readonly source: ContentSource;
  readonly algorithm: ChecksumAlgorithm | null;
  readonly customerKey: Buffer | null;
}

export type StoredPart = Pick<PartRecord, 'etag' | 'checksum' | 'lastModifiedMs'>;

/** Stores a part and adds it to its upload, replacing any part with the same number (M-7). */
export async function storePart(
  location: ObjectLocation,
  { upload, partNumber, source, algorithm, customerKey }: PartIntent,
  caller: Caller,
  context: ObjectContext,
): Promise<StoredPart> {
  const { uploadId, storageClass } = upload;
  const { signal, notes } = caller;
  await refuseOverQuota(location, { bytes: source.sizeBytes ?? 0, versions: 0 }, context);
  if (hasCiphertextParts(upload) !== (source.declared !== undefined)) throw otherEncryption();
  const dataKey = isCiphertext(upload)
    ? null
    : await openVersionKey(location, upload, customerKey, caller, context).catch(
        (error: unknown) => {
          const isWrongKey =
            upload.encryption?.mode === 'SSE-C' && toS3Error(error).code === 'AccessDenied';
          throw isWrongKey ? otherEncryption() : error;
        },
      );
  const options = { storageClass, algorithm, dataKey, partNumber, signal };
  const { data, ...content } = await storeContent(source, location, options, context);
  const args = {
    ...location.address,
    uploadId,
    part: { partNumber, ...content },
    data,
    ...budgetOf(location.bucket, context),
  };
  if (notes !== undefined) notes.sizeBytes = content.sizeBytes;
  try {
    const { lastModifiedMs } = await commitOrDiscard(data, context, () =>
      withinQuota(location, { bytes: content.sizeBytes, versions: 0 }, context, () =>
        context.metadata.index(location.group, 'CommitPart', args, { signal }),
      ),
    );
    return { etag: content.etag, checksum: content.checksum, lastModifiedMs };
  } catch (error) {
    if (hasCode(error, 'UPLOAD_NOT_FOUND')) throw noSuchUpload(uploadId);
    throw error;
  }
}

function otherEncryption(): Error {
  return invalidRequest(
    'The provided encryption parameters did not match the ones used originally.',
  );
}

/** True if the sender supplies each part already encrypted, along with its plaintext's digests. */
function hasCiphertextParts(upload: UploadRecord): boolean {
  return isCiphertext(upload) && upload.whole?.streams === undefined;
}

/** True if the upload replicates an SSE-C object as ciphertext, since we lack the client's key. */
export function isCiphertext({ encryption }: UploadRecord): boolean {
  return encryption?.sourceBucketId !== undefined;
}

/** Aborts a multipart upload. False if it does not exist. @throws StoreError OVERLOADED */
export async function abortUpload(
  { bucket, group, address }: ObjectLocation,
  uploadId: string,
  { metadata, changeLimiter }: ObjectContext,
  options: { readonly signal?: AbortSignal } = {},
): Promise<boolean> {
  const upload = { ...address, uploadId };
  const noParts = { ...upload, afterPartNumber: 0, limit: 0 };
  const found = await metadata.queryIndex(group, 'ListParts', noParts, options);
  if (found === null) return false;
  await changeLimiter.takeParts(bucket, found.partsCount);
  try {
    await metadata.index(group, 'AbortUpload', upload, options);
    return true;
  } catch (error) {
    if (hasCode(error, 'UPLOAD_NOT_FOUND')) return false;
    throw error;
  }
}

export function noSuchUpload(uploadId: string): S3Error {
  return new S3Error('NoSuchUpload', { UploadId: uploadId });
}
