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

/** Builds the ACL that a request asks for, given the owner of the bucket or object. */
export type AclFor = (owner: string) => AccessControlList;

/**
 * Reads the ACL of PutBucketAcl or PutObjectAcl, from the headers or from the XML body.
 *
 * @returns a function that builds the ACL for an owner. It throws S3Error
 *   AccessControlListNotSupported (P-8), AccessDenied (P-5), or an error for an invalid body.
 * @throws S3Error UnexpectedContent when both are present, MissingSecurityHeader when none is, or
 *   an error for an invalid header.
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
      // With ACLs disabled, AWS rejects even the canned ACL `private`, and tools rely on that
      // error. So accept it only in MinIO compatibility mode.
      const isRefused = isPrivate && context.minioCompatibility !== true;
      if (isRefused || !isOwnerOnly(acl.grants, bucket.owner)) {
        throw new S3Error('AccessControlListNotSupported');
      }
    }
    requireNotBlocked(acl, request, { action, bucket, accounts });
    return acl;
  };
}
