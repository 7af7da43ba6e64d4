import { required } from '@azimuth/common';
import {
  isoDate,
  parseCopySource,
  parseCopySourceRange,
  refuseVersionId,
  textElement,
  xmlDocument,
  xmlResponse,
} from '@azimuth/s3-protocol';

import { requireWritableObject, versionIdHeader } from '../bucket-access';
import { checksumElement } from '../checksums/checksum-headers';
import { encryptionHeaders } from '../headers/encryption-headers';
import { quoteEtag } from '../headers/object-headers';
import { requireUploader } from '../object/replica/received-replica';
import {
  copiedContent,
  COPY_KEEP_ALIVE_MS,
  requireCopySource,
} from '../object/write/copied-version';
import type { Operation } from '../operation';
import { requireUpload } from '../upload-id';
import { parsePartNumber } from './part-number';
import { receivePart } from './receive-part';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_UploadPartCopy.html */
export const uploadPartCopy: Operation = {
  name: 'UploadPartCopy',

  async handle(request, context) {
    const { headers, query } = request;
    refuseVersionId(query);
    const partNumber = required(parsePartNumber(query), 'partNumber');
    const source = parseCopySource(headers);
    const target = await requireWritableObject(request, context);
    const upload = await requireUpload(target, request, context);
    requireUploader(upload, target, request);
    const copied = await requireCopySource(source, request, context);
    const { version, location } = copied;
    const range = parseCopySourceRange(headers, version.head.sizeBytes);

    const part = {
      upload,
      partNumber,
      source: copiedContent(copied, range),
      algorithm: upload.checksumAlgorithm,
    };
    const responseHeaders = {
      ...versionIdHeader(location.bucket, version.head.versionId, 'x-amz-copy-source-version-id'),
      ...encryptionHeaders(upload, headers),
    };
    await request.keepAlive?.(responseHeaders, COPY_KEEP_ALIVE_MS);
    const { etag, checksum, lastModifiedMs } = await receivePart(target, part, request, context);
    const document = xmlDocument('CopyPartResult', [
      textElement('LastModified', isoDate(lastModifiedMs)),
      textElement('ETag', quoteEtag(etag)),
      checksum && textElement(checksumElement(checksum.algorithm), checksum.value),
    ]);
    return xmlResponse(document, responseHeaders);
  },
};
