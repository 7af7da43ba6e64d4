import {
  element,
  isoDate,
  optionalElement,
  quotingElement,
  textElement,
  xmlDocument,
  xmlResponse,
} from '@azimuth/s3-protocol';

import { requireBucket } from '../bucket-access';
import { parseListingParameters, regionHeaders } from '../listing';
import { prefixElements } from '../object/list/listing-elements';
import type { Operation } from '../operation';
import { accountElement } from '../owner-element';
import { isUploadId } from '../upload-id';
import { initiatorElement } from './upload-initiator';
import { uploadPage } from './upload-page';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListMultipartUploads.html */
export const listMultipartUploads: Operation = {
  name: 'ListMultipartUploads',

  async handle(request, context) {
    const { query } = request;
    const { prefix, delimiter, limit, encodingType, encode } = parseListingParameters(
      query,
      'max-uploads',
    );
    const keyMarker = query.get('key-marker') ?? '';
    // Without key-marker, upload-id-marker is ignored, as the API reference says.
    const uploadIdMarker = keyMarker === '' ? '' : (query.get('upload-id-marker') ?? '');
    const bucket = await requireBucket(request, context);

    // An invalid upload id has no sort position, so start after all uploads of the marker key.
    const uploadId = isUploadId(uploadIdMarker) ? uploadIdMarker : null;
    const after = keyMarker === '' ? null : { key: keyMarker, uploadId };
    const page = await uploadPage(bucket, { prefix, delimiter, after, limit }, request, context);
    const document = xmlDocument('ListMultipartUploadsResult', [
      textElement('Bucket', bucket.name),
      quotingElement('KeyMarker', encode(keyMarker)),
      quotingElement('UploadIdMarker', uploadIdMarker),
      page.next === null ? null : textElement('NextKeyMarker', encode(page.next.key)),
      optionalElement('NextUploadIdMarker', page.next?.uploadId ?? null),
      quotingElement('Prefix', encode(prefix)),
      delimiter === '' ? null : quotingElement('Delimiter', encode(delimiter)),
      optionalElement('EncodingType', encodingType),
      textElement('MaxUploads', limit),
      textElement('IsTruncated', page.next !== null),
      ...page.uploads.map((upload) =>
        element('Upload', [
          textElement('Key', encode(upload.key)),
          textElement('UploadId', upload.uploadId),
          initiatorElement(upload, context.accounts),
          accountElement('Owner', upload.owner, context.accounts),
          textElement('StorageClass', upload.storageClass),
          textElement('Initiated', isoDate(upload.initiatedMs)),
          optionalElement('ChecksumAlgorithm', upload.checksumAlgorithm),
          optionalElement('ChecksumType', upload.checksumType),
        ]),
      ),
      prefixElements(page.commonPrefixes, encode),
    ]);
    return xmlResponse(document, regionHeaders(context));
  },
};
