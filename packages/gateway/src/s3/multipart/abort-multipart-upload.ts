import { abortUpload, noSuchUpload } from '@azimuth/objects';

import { requireWritableObject } from '../bucket-access';
import type { Operation } from '../operation';
import { uploadIdOf } from '../upload-id';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_AbortMultipartUpload.html */
export const abortMultipartUpload: Operation = {
  name: 'AbortMultipartUpload',

  async handle(request, context) {
    const uploadId = uploadIdOf(request);
    const location = await requireWritableObject(request, context);
    const { signal } = request;
    if (!(await abortUpload(location, uploadId, context, { signal }))) throw noSuchUpload(uploadId);
    return { status: 204 };
  },
};
