import type { BucketRecord } from '@azimuth/records';
import { isOwnerOnly, ownershipOf, S3Error } from '@azimuth/s3-protocol';
import type { AccessControlList } from '@azimuth/s3-protocol';

import type { OperationContext } from '../operation';
import type { S3Request } from '../request';
import { readDocument } from '../request-document';
import { parseAclDocument } from './acl-document';
import { grantsOf, parseAclHeaders } from './acl-headers';
import type { AclResource } from './canned-acl';
import { requireNotBlocked } from './object-acl';

/** Size limit of an ACL document: enough for 100 grants with e-mails and display names. */
export const ACL_BYTES_MAX = 64 * 1024;

/** Makes the requested ACL for an owner, because canned ACLs and documents depend on the owner. */
export type AclFor = (owner: string) => AccessControlList;

/**
 * Reads the ACL of PutBucketAcl or PutObjectAcl, from the headers or from a document.
 *
 * @returns a function that throws S3Error AccessControlListNotSupported (P-8), AccessDenied (P-5),
 *   and the errors of the document.
 * @throws S3Error UnexpectedContent when both are present, MissingSecurityHeader when none is, and
 *   the errors of the headers.
 */
export async function readRequestedAcl(
  request: S3Request,
  bucket: BucketRecord,
  resource: AclResource,
  context: OperationContext,
): Promise<AclFor> {
  const { accounts } = context;
  const requested = parseAclHeaders(request.headers, resource, accounts);
  const document = await readDocument(request, ACL_BYTES_MAX, 'optional');
  const hasDocument = document.byteLength > 0;
  if (requested !== null && hasDocument) throw new S3Error('UnexpectedContent');
  if (requested === null && !hasDocument) {
    throw new S3Error('MissingSecurityHeader', { MissingHeaderName: 'x-amz-acl' });
  }
  const action = resource === 'bucket' ? 's3:PutBucketAcl' : 's3:PutObjectAcl';
  return (owner) => {
    const acl =
      requested === null
        ? parseAclDocument(document, owner, accounts)
        : grantsOf(requested, { resource, owner, bucketOwner: bucket.owner });
    if (ownershipOf(bucket) === 'BucketOwnerEnforced') {
      const isPrivate = requested?.kind === 'canned' && requested.name === 'private';
      // With ACLs disabled, AWS rejects even the canned ACL `private`. Tools rely on that error.
      const isRefused = isPrivate && context.minioCompatibility !== true;
      if (isRefused || !isOwnerOnly(acl.grants, bucket.owner)) {
        throw new S3Error('AccessControlListNotSupported');
      }
    }
    requireNotBlocked(acl, request, { action, bucket, accounts });
    return acl;
  };
}
