import { required } from '@azimuth/common';
import { CIPHERTEXT_HEADER } from '@azimuth/records';
import type { ChecksumAlgorithm, UploadRecord } from '@azimuth/records';
import { invalidRequest, refuseVersionId } from '@azimuth/s3-protocol';

import { requireWritableObject } from '../bucket-access';
import { checksumHeader, parseExpectedDigests } from '../checksums/checksum-headers';
import type { ExpectedDigests } from '../checksums/checksum-headers';
import { encryptionHeaders } from '../headers/encryption-headers';
import { quoteEtag } from '../headers/object-headers';
import { requireDigestForLock } from '../object/lock/version-lock';
import { ciphertextOfRequest } from '../object/replica/received-ciphertext';
import { requireUploader } from '../object/replica/received-replica';
import { contentOfRequest, requireUploadSize } from '../object/write/request-content';
import type { Operation } from '../operation';
import { requireUpload } from '../upload-id';
import { parsePartNumber } from './part-number';
import { receivePart } from './receive-part';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_UploadPart.html */
export const uploadPart: Operation = {
  name: 'UploadPart',
  isStreamed: true,

  async handle(request, context) {
    const { headers, query } = request;
    refuseVersionId(query);
    const partNumber = required(parsePartNumber(query), 'partNumber');
    const sizeBytes = requireUploadSize(request);
    const expected = parseExpectedDigests(request);
    const location = await requireWritableObject(request, context);
    const upload = await requireUpload(location, request, context);
    requireUploader(upload, location, request);
    requireDigestForLock('Put Part', expected, upload, location.bucket, context);
    const content = headers.has(CIPHERTEXT_HEADER)
      ? { source: ciphertextOfRequest(request, expected, partNumber), algorithm: null }
      : {
          source: contentOfRequest(request, sizeBytes, expected),
          algorithm: partAlgorithm(upload, expected),
        };
    const part = { upload, partNumber, ...content };
    const { etag, checksum } = await receivePart(location, part, request, context);
    return {
      status: 200,
      headers: {
        etag: quoteEtag(etag),
        // Omit the checksum type, which belongs to the upload and not to a part.
        ...(checksum === null ? {} : { [checksumHeader(checksum.algorithm)]: checksum.value }),
        'content-length': '0',
        ...encryptionHeaders(upload, headers),
      },
    };
  },
};

/**
 * The algorithm of a part's checksum (KC-6). An upload without an algorithm accepts parts with any
 * checksum, because SDKs add one by default. A FULL_OBJECT upload needs the CRC of every part, so
 * it is computed when the client sent none.
 */
function partAlgorithm(upload: UploadRecord, expected: ExpectedDigests): ChecksumAlgorithm | null {
  const sent = expected.checksum?.algorithm ?? null;
  const wanted = upload.checksumAlgorithm;
  if (wanted === null || sent === wanted) return sent;
  if (sent === null && upload.checksumType === 'FULL_OBJECT') return wanted;
  throw invalidRequest(
    `Checksum Type mismatch occurred, expected checksum Type: ${wanted.toLowerCase()}, actual ` +
      `checksum Type: ${sent?.toLowerCase() ?? 'null'}`,
  );
}
