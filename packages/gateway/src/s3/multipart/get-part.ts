import {
  findVersion,
  isVersioned,
  noSuchUpload,
  noteRead,
  notRestored,
  objectTarget,
  openContent,
} from '@azimuth/objects';
import type { FoundVersion, ObjectLocation } from '@azimuth/objects';
import { attributesOf } from '@azimuth/records';
import type { PartRecord, UploadRecord, VersionHead } from '@azimuth/records';
import {
  DEFAULT_STORAGE_CLASS,
  invalidRequest,
  isArchived,
  refuseVersionId,
  S3Error,
} from '@azimuth/s3-protocol';

import { requireObject } from '../bucket-access';
import { isChecksumWanted } from '../checksums/checksum-headers';
import {
  encryptionHeaders,
  parseCustomerKey,
  refuseEncryptionChoice,
} from '../headers/encryption-headers';
import { quoteEtag } from '../headers/object-headers';
import { openBody } from '../object/read/get-object';
import { findPart, selectRange } from '../object/read/object-selection';
import type { LocatedPart } from '../object/read/object-selection';
import type { Operation, OperationContext } from '../operation';
import type { S3Request } from '../request';
import { uploadIdOf } from '../upload-id';
import { parsePartNumber } from './part-number';

interface FoundUpload extends FoundVersion {
  readonly isCompleted: boolean;
  readonly part: LocatedPart | null;
}

/** Reads a part (M-17). @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetPart.html */
export const getPart: Operation = {
  name: 'GetPart',

  async handle(request, context) {
    const { headers, query } = request;
    refuseVersionId(query);
    const [uploadId, partNumber] = [query.get('uploadId'), parsePartNumber(query)];
    if (uploadId === undefined || partNumber === null) {
      throw invalidRequest('GetPart needs the parameters uploadId and partNumber.');
    }
    const location = await requireObject(request, context);
    const found = await findUploadWithPart(location, partNumber, request, context);
    await requirePartAccess(location, found, request);
    if (found === null) throw noSuchUpload(uploadId);
    const { isCompleted, head, body, part } = found;
    if (part === null)
      throw new S3Error('NoSuchPart', { UploadId: uploadId, PartNumber: partNumber });
    refuseEncryptionChoice(headers);
    const read = await openContent(location, found, parseCustomerKey(request), request, context);
    if (isCompleted && isArchived(head)) throw notRestored(head);
    if (isCompleted) await noteRead(location, head, context);

    const selection = selectRange(headers.get('range'), part, isChecksumWanted(headers));
    const range = { from: part.from + selection.range.from, to: part.from + selection.range.to };
    return {
      status: selection.status,
      headers: {
        ...partHeaders(location, found, part),
        ...encryptionHeaders(head, headers),
        ...selection.headers,
      },
      body: await openBody(body, range, read, request),
    };
  },
};

/** Looks up an upload and one part, or returns null. Authorize before revealing the result. */
async function findUploadWithPart(
  location: ObjectLocation,
  partNumber: number,
  request: S3Request,
  context: OperationContext,
): Promise<FoundUpload | null> {
  const { signal } = request;
  const uploadId = uploadIdOf(request);
  const args = { ...location.address, uploadId, partNumber };
  const found = await context.metadata.queryIndex(location.group, 'GetPart', args, { signal });
  if (found === null) return null;
  if (found.status === 'open') {
    // Replication may upload an SSE-C object as one ciphertext cut into parts. Report such a part
    // as not found, because it cannot be decrypted on its own.
    return openUpload(found.upload, found.upload.whole?.streams === undefined ? found.part : null);
  }
  const query = { versionId: found.versionId, withBody: true };
  const version = await findVersion(location, query, request, context);
  // A newer write may have replaced the `null` version since the upload completed.
  if (version?.head.uploadId !== uploadId) return null;
  return { isCompleted: true, ...version, part: findPart(partNumber, version.head, version.body) };
}

/** Presents an in-progress upload as a version, so that policies see its tags, ACL and owner. */
function openUpload(upload: UploadRecord, part: PartRecord | null): FoundUpload {
  const head: VersionHead = {
    ...attributesOf(upload),
    ...{ key: upload.key, versionId: 'null', sequence: 0, isDeleteMarker: false, partsCount: 0 },
    ...{ sizeBytes: 0, etag: '', checksum: null, lastModifiedMs: upload.initiatedMs },
  };
  const body = part && { ...part, parts: null };
  return { isCompleted: false, head, body, part: part && { ...part, from: 0 } };
}

/** Authorizes reading one part of a multipart upload. @throws S3Error AccessDenied */
async function requirePartAccess(
  location: ObjectLocation,
  found: FoundUpload | null,
  { access }: S3Request,
): Promise<void> {
  const hasVersions = isVersioned(location.bucket);
  const versionId = hasVersions && found?.isCompleted === true ? found.head.versionId : null;
  const target = objectTarget(location, versionId, () => Promise.resolve(found?.head ?? null));
  await access.require(hasVersions ? 's3:GetObjectVersion' : 's3:GetObject', target);
  if (found?.isCompleted === false) await access.require('s3:GetIncompleteUpload', target);
}

function partHeaders(
  { bucket }: ObjectLocation,
  { isCompleted, head: { storageClass, versionId } }: FoundUpload,
  { etag }: LocatedPart,
): Record<string, string> {
  return {
    'accept-ranges': 'bytes',
    'content-type': 'application/octet-stream',
    etag: quoteEtag(etag),
    'x-amz-multipart-upload-status': isCompleted ? 'COMPLETED' : 'IN_PROGRESS',
    ...(storageClass !== DEFAULT_STORAGE_CLASS && { 'x-amz-storage-class': storageClass }),
    ...(isCompleted && isVersioned(bucket) && { 'x-amz-version-id': versionId }),
  };
}
