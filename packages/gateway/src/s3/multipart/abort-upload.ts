import { hasCode } from '@azimuth/common';

import type { ObjectLocation } from '../bucket-access';
import type { OperationContext } from '../operation';

/** Removes an upload with its parts. False when it does not exist. @throws StoreError OVERLOADED */
export async function abortUpload(
  { bucket, group, address }: ObjectLocation,
  uploadId: string,
  { metadata, changePace }: OperationContext,
  options: { readonly signal?: AbortSignal } = {},
): Promise<boolean> {
  const upload = { ...address, uploadId };
  const noParts = { ...upload, afterPartNumber: 0, limit: 0 };
  const found = await metadata.queryIndex(group, 'ListParts', noParts, options);
  if (found === null) return false;
  await changePace.takeParts(bucket, found.partsCount);
  try {
    await metadata.index(group, 'AbortUpload', upload, options);
    return true;
  } catch (error) {
    if (hasCode(error, 'UPLOAD_NOT_FOUND')) return false;
    throw error;
  }
}
