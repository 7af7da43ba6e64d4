import type { BucketRecord } from '@azimuth/records';
import { ownershipOf } from '@azimuth/s3-protocol';
import type { RequestHead } from '@azimuth/s3-protocol';

import type { OperationContext } from '../operation';
import { ACL_HEADERS } from './acl-headers';

/**
 * Strips the ACL headers that MinIO compatibility ignores from a request: those for a new object
 * or bucket where ACLs are disabled. An ignored ACL is never stored, so it needs no permission, and
 * cannot take effect when ACLs are enabled later. Policy conditions still see the original headers.
 *
 * @param bucket null for CreateBucket
 */
export function withoutIgnoredAcl(
  request: Pick<RequestHead, 'headers' | 'query'>,
  bucket: BucketRecord | null,
  { minioCompatibility = false }: Pick<OperationContext, 'minioCompatibility'>,
): Pick<RequestHead, 'headers' | 'query'> {
  const { headers, query } = request;
  if (!minioCompatibility || !ACL_HEADERS.some((name) => headers.has(name))) return request;
  const ownership = bucket === null ? headers.get('x-amz-object-ownership') : ownershipOf(bucket);
  if (ownership !== undefined && ownership !== 'BucketOwnerEnforced') return request;
  return { query, headers: new Map([...headers].filter(([name]) => !ACL_HEADERS.includes(name))) };
}
