import { requireVersion } from '@azimuth/objects';
import type { BucketRecord, VersionHead } from '@azimuth/records';
import { versionIdOf } from '@azimuth/s3-protocol';

import { requireObject } from '../../bucket-access';
import type { OperationContext } from '../../operation';
import type { S3Request } from '../../request';

/**
 * Looks up the version whose tags or annotations a request asks for.
 *
 * @throws S3Error any that `requireObject` or `requireVersion` throws
 */
export async function describedVersion(
  request: S3Request,
  context: OperationContext,
): Promise<{ readonly bucket: BucketRecord; readonly head: VersionHead }> {
  const versionId = versionIdOf(request.query);
  const location = await requireObject(request, context);
  const { head } = await requireVersion(location, { versionId, describes: true }, request, context);
  return { bucket: location.bucket, head };
}

/** The note in docs/s3-compatibility.md on S3's object annotations, which we do not store. */
export const NO_ANNOTATIONS = 'no object has one';
/** The version id header in responses of S3 operations such as DeleteObjectAnnotation. */
export const ANNOTATED_VERSION = 'x-amz-object-version-id';
