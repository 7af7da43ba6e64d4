import { requireVersion } from '@azimuth/objects';
import type { BucketRecord, VersionHead } from '@azimuth/records';
import { versionIdOf } from '@azimuth/s3-protocol';

import { requireObject } from '../../bucket-access';
import type { OperationContext } from '../../operation';
import type { S3Request } from '../../request';

/**
 * The version whose tags or annotations a request asks for.
 *
 * @throws S3Error as `requireObject` and `requireVersion`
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

/** The compatibility table's note on S3's object annotation API. We store no annotations. */
export const NO_ANNOTATIONS = 'no object has one';
/** The version id header in responses to annotation requests. */
export const ANNOTATED_VERSION = 'x-amz-object-version-id';
