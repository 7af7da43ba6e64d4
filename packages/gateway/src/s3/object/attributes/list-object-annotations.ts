import {
  element,
  invalidArgument,
  quotingElement,
  textElement,
  xmlDocument,
  xmlResponse,
} from '@azimuth/s3-protocol';

import { versionIdHeader } from '../../bucket-access';
import type { Operation } from '../../operation';
import { ANNOTATED_VERSION, describedVersion, NO_ANNOTATIONS } from './described-version';

const PAGE_LENGTH_MAX = 1000;

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListObjectAnnotations.html */
export const listObjectAnnotations: Operation = {
  name: 'ListObjectAnnotations',
  limitation: NO_ANNOTATIONS,

  async handle(request, context) {
    const { query } = request;
    const limit = query.get('max-annotation-results') ?? String(PAGE_LENGTH_MAX);
    if (!/^\d+$/.test(limit) || Number(limit) < 1 || Number(limit) > PAGE_LENGTH_MAX) {
      const message = `max-annotation-results must be between 1 and ${PAGE_LENGTH_MAX}`;
      throw invalidArgument(message, 'max-annotation-results', limit);
    }
    const { bucket, head } = await describedVersion(request, context);
    const document = xmlDocument('ListObjectAnnotationsOutput', [
      element('Annotations', []),
      textElement('Bucket', bucket.name),
      textElement('Key', head.key),
      quotingElement('AnnotationPrefix', query.get('annotation-prefix') ?? ''),
      textElement('MaxAnnotationResults', Number(limit)),
      textElement('AnnotationCount', 0),
    ]);
    return xmlResponse(document, versionIdHeader(bucket, head.versionId, ANNOTATED_VERSION));
  },
};
