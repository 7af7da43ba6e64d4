import { hasCode } from '@azimuth/common';
import {
  commitVersion,
  decisionOn,
  findVersion,
  missingChecksum,
  multipartChecksum,
  multipartEtag,
  noSuchUpload,
  PART_SIZE_BYTES_MIN,
  refuseEarlyAt,
} from '@azimuth/objects';
import type { CompletedPart, ObjectLocation, VersionCommit } from '@azimuth/objects';
import { attributesOf, encryptedSize, plainAttributes } from '@azimuth/records';
import type {
  IndexCommands,
  StoredChecksum,
  UploadRecord,
  VersionDraft,
  WholeBody,
} from '@azimuth/records';
import {
  invalidArgument,
  invalidRequest,
  refuseVersionId,
  S3Error,
  textElement,
  xmlDocument,
  xmlResponse,
} from '@azimuth/s3-protocol';
import type { Headers } from '@azimuth/s3-protocol';

import { requireWritableObject, uploadedVersion } from '../bucket-access';
import {
  CHECKSUM_ALGORITHMS,
  checksumElements,
  checksumHeader,
  checksumMismatch,
  parseChecksumType,
  severalChecksums,
} from '../checksums/checksum-headers';
import {
  encryptionHeaders,
  parseCustomerKey,
  requireCustomerKey,
} from '../headers/encryption-headers';
import { expirationHeaders } from '../headers/lifecycle-headers';
import { quoteEtag } from '../headers/object-headers';
import { parseWritePrecondition } from '../headers/precondition';
import { requireUploader } from '../object/replica/received-replica';
import type { Operation, OperationContext } from '../operation';
import { objectUrl } from '../request';
import type { S3Request } from '../request';
import { readDocument } from '../request-document';
import { uploadIdOf } from '../upload-id';
import { COMPLETION_BYTES_MAX, parseCompletion } from './completion-document';
import type { NamedPart } from './completion-document';
import { namesAttributes, requireOnlyRepeats } from './repeated-headers';

const PARTS_PAGE_LENGTH = 1000;

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_CompleteMultipartUpload.html */
export const completeMultipartUpload: Operation = {
  name: 'CompleteMultipartUpload',
  documentBytesMax: COMPLETION_BYTES_MAX,

  async handle(request, context) {
    const { headers } = request;
    refuseVersionId(request.query);
    const precondition = parseWritePrecondition(headers);
    const expected = parseExpectedWhole(headers);
    const location = await requireWritableObject(request, context);
    const document = await readDocument(request, COMPLETION_BYTES_MAX, 'content-md5');
    const named = parseCompletion(document);

    const stored = await storedParts(location, named, request, context);
    // If the upload is gone, this may be a retry of a completion that succeeded. Skip these checks
    // then: the object that it created would fail a precondition such as If-None-Match (M-6).
    if (stored !== null) {
      requireUploader(stored.upload, location, request);
      if (parseCustomerKey(request) !== null)
        await requireCustomerKey(location, stored.upload, request, context);
      await refuseEarlyAt(location, precondition, request, context);
    }
    const draft =
      stored === null ? repeatedDraft(location) : await completedDraft(stored, named, expected);
    if (stored !== null) await requireOnlyRepeats(stored.upload, { location, request, context });
    await context.changeLimiter.takeParts(location.bucket, stored?.partsCount ?? 0);
    // No quota check here: the upload and its parts were charged when they were stored.
    const result = await complete({ location, draft, precondition }, named, request, context);
    if (stored === null) {
      requireExpectedChecksum(expected, result.checksum, named.length);
      await requireAsCompleted(location, result, request, context);
    }
    const { bucket, key } = location;
    const body = xmlDocument('CompleteMultipartUploadResult', [
      textElement('Location', objectUrl(request, key)),
      textElement('Bucket', bucket.name),
      textElement('Key', key),
      textElement('ETag', quoteEtag(result.etag)),
      ...checksumElements(result.checksum),
    ]);
    return xmlResponse(body, {
      ...uploadedVersion(bucket, result.versionId),
      ...encryptionHeaders(draft, headers),
      // A retried completion has no expiration header, because the tags and size are unknown.
      ...(stored && expirationHeaders(bucket, { ...draft, ...result }, context)),
    });
  },
};

interface StoredUpload {
  readonly upload: UploadRecord;
  readonly parts: ReadonlyMap<number, CompletedPart>;
  /** The upload's total number of parts, including those not loaded into `parts`. */
  readonly partsCount: number;
}

/** Loads the parts up to the last one that the client listed. Null if there is no such upload. */
async function storedParts(
  location: ObjectLocation,
  named: readonly NamedPart[],
  request: S3Request,
  context: OperationContext,
): Promise<StoredUpload | null> {
  const parts = new Map<number, CompletedPart>();
  const uploadId = uploadIdOf(request);
  const lastPartNumber = named.at(-1)?.partNumber ?? 0;
  let afterPartNumber = 0;
  for (;;) {
    const limit = Math.min(PARTS_PAGE_LENGTH, lastPartNumber - afterPartNumber);
    const args = { ...location.address, uploadId, afterPartNumber, limit };
    const { signal } = request;
    const page = await context.metadata.queryIndex(location.group, 'ListParts', args, { signal });
    if (page === null) return null;
    for (const part of page.parts) {
      parts.set(part.partNumber, part);
      afterPartNumber = part.partNumber;
    }
    if (!page.isTruncated || afterPartNumber >= lastPartNumber) return { ...page, parts };
  }
}

/** The optional size and checksum that the client expects for the completed object. */
type ExpectedWhole = ReturnType<typeof parseExpectedWhole>;

function parseExpectedWhole(headers: Headers) {
  const given = CHECKSUM_ALGORITHMS.flatMap((algorithm) => {
    const value = headers.get(checksumHeader(algorithm));
    return value === undefined ? [] : [{ algorithm, value }];
  });
  if (given.length > 1) throw severalChecksums();
  const name = 'x-amz-mp-object-size';
  const size = headers.get(name);
  if (size !== undefined && !/^[0-9]{1,15}$/.test(size)) {
    throw invalidArgument(`Invalid value for ${name}`, name, size);
  }
  return {
    type: parseChecksumType(headers),
    checksum: given[0] ?? null,
    sizeBytes: size === undefined ? null : Number(size),
  };
}

/** Builds the version from the listed parts, and verifies the client's size and checksums. */
async function completedDraft(
  { upload, parts }: StoredUpload,
  named: readonly NamedPart[],
  expected: ExpectedWhole,
): Promise<VersionDraft> {
  if (expected.type !== null && expected.type !== upload.checksumType) {
    throw invalidRequest(
      `The upload was created using the ${upload.checksumType ?? 'null'} checksum mode. The ` +
        'complete request must use the same checksum mode.',
    );
  }
  const chosen = named.map((part) => requireStoredPart(part, upload, parts));
  requireMinimumSizes(chosen);
  const sizeBytes = chosen.reduce((sum, part) => sum + part.sizeBytes, 0);
  if (expected.sizeBytes !== null && expected.sizeBytes !== sizeBytes) {
    throw invalidRequest(
      `The provided 'x-amz-mp-object-size' header value ${expected.sizeBytes} does not match ` +
        `what was computed: ${sizeBytes}`,
    );
  }

  const checksum = await multipartChecksum(upload, chosen);
  requireExpectedChecksum(expected, checksum, named.length);
  const bytes = { sizeBytes, etag: multipartEtag(chosen), checksum };
  const whole = upload.whole === undefined ? bytes : requireWhole(upload.whole, bytes);
  return { key: upload.key, ...whole, ...attributesOf(upload) };
}

/**
 * Verifies an assembled replica against the size and checksum that its source declared.
 *
 * @throws S3Error InvalidRequest when the size is wrong, BadDigest when the checksum is wrong.
 */
function requireWhole(
  { streams, ...whole }: WholeBody,
  { sizeBytes, checksum }: WholeBody,
): WholeBody {
  const sentBytes = streams === undefined ? whole.sizeBytes : encryptedSize(streams);
  if (sentBytes !== sizeBytes) throw invalidRequest('The parts do not have the whole size.');
  const isSame = checksum === null || checksum.value === whole.checksum?.value;
  if (!isSame) throw checksumMismatch(checksum.algorithm);
  return whole;
}

/**
 * Finds the stored part that the client named, and compares its ETag and checksum.
 *
 * @throws S3Error InvalidPart (M-3), InvalidRequest for a missing checksum, BadDigest when the
 *   algorithm differs from that of the upload (KC-6).
 */
function requireStoredPart(
  named: NamedPart,
  upload: UploadRecord,
  parts: ReadonlyMap<number, CompletedPart>,
): CompletedPart {
  requireNamedChecksum(named, upload);
  const stored = parts.get(named.partNumber);
  const { checksum } = named;
  const isChecksumWrong =
    checksum !== null &&
    (checksum.algorithm !== stored?.checksum?.algorithm ||
      checksum.value !== stored.checksum.value);
  if (stored === undefined || stored.etag !== named.etag || isChecksumWrong) {
    throw new S3Error('InvalidPart', {
      UploadId: upload.uploadId,
      PartNumber: named.partNumber,
      ETag: named.etag,
    });
  }
  return stored;
}

function requireNamedChecksum({ partNumber, checksum }: NamedPart, upload: UploadRecord): void {
  const { checksumAlgorithm, checksumType } = upload;
  if (checksumAlgorithm === null) return;
  if (checksum === null) {
    if (checksumType === 'COMPOSITE') throw missingChecksum(upload, partNumber);
  } else if (checksum.algorithm !== checksumAlgorithm) {
    const name = checksum.algorithm.toLowerCase();
    const message = `The ${name} you specified for part ${partNumber} did not match what we received.`;
    throw new S3Error('BadDigest', {}, { message });
  }
}

/** Enforces the minimum size of every part except the last (M-2). */
function requireMinimumSizes(parts: readonly CompletedPart[]): void {
  for (const part of parts.slice(0, -1)) {
    if (part.sizeBytes >= PART_SIZE_BYTES_MIN) continue;
    throw new S3Error('EntityTooSmall', {
      ProposedSize: part.sizeBytes,
      MinSizeAllowed: PART_SIZE_BYTES_MIN,
      PartNumber: part.partNumber,
      ETag: part.etag,
    });
  }
}

function requireExpectedChecksum(
  expected: ExpectedWhole,
  actual: StoredChecksum | null,
  partsCount: number,
): void {
  if (expected.checksum === null) return;
  const { algorithm, value } = expected.checksum;
  if (actual === null || actual.algorithm !== algorithm) throw checksumMismatch(algorithm);
  // SDKs send a COMPOSITE value with or without the suffix for the number of parts.
  const isEqual = value === actual.value || `${value}-${partsCount}` === actual.value;
  if (!isEqual) throw checksumMismatch(algorithm);
}

/**
 * Returns a placeholder version for completing an upload that no longer exists. On a retry, the
 * state machine ignores it and returns the stored result (M-6). Otherwise the command fails.
 */
function repeatedDraft({ key, bucket }: ObjectLocation): VersionDraft {
  return { key, sizeBytes: 0, etag: '', checksum: null, ...plainAttributes(bucket.owner) };
}

type Completed = IndexCommands['CompleteUpload']['result'];

/**
 * For a retried completion, checks that headers such as tags match the version that the first
 * attempt created (M-18). Passes if that version has been deleted or replaced.
 */
async function requireAsCompleted(
  location: ObjectLocation,
  { versionId, etag, checksum }: Completed,
  request: S3Request,
  context: OperationContext,
): Promise<void> {
  const hasKey = parseCustomerKey(request) !== null;
  if (!hasKey && !namesAttributes(request.headers)) return;
  const { access, signal } = request;
  const decision = decisionOn(() => location, { versionId, signal }, context);
  const caller = { access, decision, signal };
  const head = (await findVersion(location, { versionId }, caller, context))?.head;
  if (head?.etag !== etag) return;
  if (hasKey) await requireCustomerKey(location, head, request, context);
  const { algorithm: checksumAlgorithm = null, type: checksumType = null } = checksum ?? {};
  const completed = { ...head, checksumAlgorithm, checksumType };
  await requireOnlyRepeats(completed, { location, request, context });
}

async function complete(
  version: VersionCommit,
  named: readonly NamedPart[],
  request: S3Request,
  context: OperationContext,
): Promise<Completed> {
  const { group } = version.location;
  const uploadId = uploadIdOf(request);
  const { signal } = request;
  const parts = named.map(({ partNumber, etag }) => ({ partNumber, etag }));
  try {
    return await commitVersion(version, request, context, (args) =>
      context.metadata.index(group, 'CompleteUpload', { ...args, uploadId, parts }, { signal }),
    );
  } catch (error) {
    if (hasCode(error, 'UPLOAD_NOT_FOUND')) throw noSuchUpload(uploadId);
    if (hasCode(error, 'PART_NOT_FOUND')) {
      const PartNumber = Number(error.detail['partNumber'] ?? 0);
      throw new S3Error('InvalidPart', { UploadId: uploadId, PartNumber }, { cause: error });
    }
    throw error;
  }
}
