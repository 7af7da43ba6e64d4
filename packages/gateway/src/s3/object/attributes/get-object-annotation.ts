import { S3Error } from '@azimuth/s3-protocol';

import type { Operation } from '../../operation';
import { describedVersion, NO_ANNOTATIONS } from './described-version';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObjectAnnotation.html */
export const getObjectAnnotation: Operation = {
  name: 'GetObjectAnnotation',
  limitation: NO_ANNOTATIONS,

  async handle(request, context) {
    await describedVersion(request, context);
    const name = request.query.get('annotationName') ?? '';
    throw new S3Error('NoSuchAnnotation', { AnnotationName: name });
  },
};
