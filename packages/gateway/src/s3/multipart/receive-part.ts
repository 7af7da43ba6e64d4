import { isCiphertext, storePart } from '@azimuth/objects';
import type { ObjectLocation, PartIntent, StoredPart } from '@azimuth/objects';

import { parseCustomerKey, refuseEncryptionChoice } from '../headers/encryption-headers';
import type { OperationContext } from '../operation';
import type { S3Request } from '../request';
import { requireOnlyRepeats } from './repeated-headers';

/**
 * Validates the headers of an UploadPart or UploadPartCopy request, and stores the part.
 *
 * @throws S3Error as `requireOnlyRepeats`, `parseCustomerKey` and `storePart`
 */
export async function receivePart(
  location: ObjectLocation,
  part: Omit<PartIntent, 'customerKey'>,
  request: S3Request,
  context: OperationContext,
): Promise<StoredPart> {
  const { upload, source } = part;
  refuseEncryptionChoice(request.headers);
  await requireOnlyRepeats(upload, { location, request, context });
  // Expect no SSE-C key for a part that another region replicates here as ciphertext.
  const customerKey =
    isCiphertext(upload) || source.declared !== undefined ? null : parseCustomerKey(request);
  return storePart(location, { customerKey, ...part }, request, context);
}
