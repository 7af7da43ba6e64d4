import { noSuchUpload } from '@azimuth/objects';
import {
  element,
  isoDate,
  optionalElement,
  textElement,
  xmlDocument,
  xmlResponse,
} from '@azimuth/s3-protocol';

import { requireObject } from '../bucket-access';
import { checksumElement } from '../checksums/checksum-headers';
import { abortHeaders } from '../headers/lifecycle-headers';
import { quoteEtag } from '../headers/object-headers';
import { parseCount, parseLimit } from '../listing';
import type { Operation } from '../operation';
import { accountElement } from '../owner-element';
import { uploadIdOf } from '../upload-id';
import { PART_NUMBER_MAX } from './part-number';
import { initiatorElement } from './upload-initiator';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListParts.html */
export const listParts: Operation = {
  name: 'ListParts',

  async handle(request, context) {
    const { query, signal } = request;
    const uploadId = uploadIdOf(request);
    const limit = parseLimit(query, 'max-parts');
    const afterPartNumber = parseCount(query, 'part-number-marker', 0);
    const location = await requireObject(request, context);

    // Query even if `max-parts` is 0, to find out whether the upload exists.
    const args = {
      ...location.address,
      uploadId,
      // There are no parts after PART_NUMBER_MAX, and a record key cannot hold a higher number.
      afterPartNumber: Math.min(afterPartNumber, PART_NUMBER_MAX),
      limit: Math.max(limit, 1),
    };
    const page = await context.metadata.queryIndex(location.group, 'ListParts', args, { signal });
    if (page === null) throw noSuchUpload(uploadId);

    const { upload } = page;
    const parts = page.parts.slice(0, limit);
    const document = xmlDocument('ListPartsResult', [
      textElement('Bucket', location.bucket.name),
      textElement('Key', location.key),
      textElement('UploadId', uploadId),
      initiatorElement(upload, context.accounts),
      accountElement('Owner', upload.owner, context.accounts),
      textElement('StorageClass', upload.storageClass),
      textElement('PartNumberMarker', afterPartNumber),
      textElement('NextPartNumberMarker', parts.at(-1)?.partNumber ?? 0),
      textElement('MaxParts', limit),
      textElement('IsTruncated', limit > 0 && page.isTruncated),
      optionalElement('ChecksumAlgorithm', upload.checksumAlgorithm),
      optionalElement('ChecksumType', upload.checksumType),
      ...parts.map((part) =>
        element('Part', [
          textElement('PartNumber', part.partNumber),
          textElement('LastModified', isoDate(part.lastModifiedMs)),
          textElement('ETag', quoteEtag(part.etag)),
          textElement('Size', part.sizeBytes),
          part.checksum === null
            ? null
            : textElement(checksumElement(part.checksum.algorithm), part.checksum.value),
        ]),
      ),
    ]);
    const headers = abortHeaders(location.bucket, upload, context);
    return xmlResponse(document, headers);
  },
};
