import { required } from '@azimuth/common';
import { abortUpload, noSuchUpload } from '@azimuth/objects';

import { requireWritableObject } from '../bucket-access';
import type { Operation } from '../operation';
import { isUploadId } from '../upload-id';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_AbortMultipartUpload.html */
export const abortMultipartUpload: Operation = {
  name: 'AbortMultipartUpload',

  async handle(request, context) {
    const uploadId = required(request.query.get('uploadId'), 'uploadId');
    const location = await requireWritableObject(request, context);
    const { signal } = request;
    const isAborted =
      isUploadId(uploadId) && (await abortUpload(location, uploadId, context, { signal }));
    // In MinIO mode, aborting an unknown upload succeeds. @tus/s3-store 2.1 relies on that.
    if (!isAborted && context.minioCompatibility !== true) throw noSuchUpload(uploadId);
    return { status: 204 };
  },
};
