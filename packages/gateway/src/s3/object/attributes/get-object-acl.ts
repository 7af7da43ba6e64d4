import { requireVersion } from '@azimuth/objects';
import { effectiveAcl, ownershipOf, versionIdOf, xmlResponse } from '@azimuth/s3-protocol';

import { renderAcl } from '../../acl/acl-document';
import { requireObject, versionIdHeader } from '../../bucket-access';
import type { Operation } from '../../operation';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObjectAcl.html */
export const getObjectAcl: Operation = {
  name: 'GetObjectAcl',

  async handle(request, context) {
    const versionId = versionIdOf(request.query);
    const location = await requireObject(request, context);
    const { head } = await requireVersion(location, { versionId }, request, context);
    const { bucket } = location;
    const { accounts } = context;
    // P-8: without ACLs, the bucket owner owns everything in the bucket.
    const isEnforced = ownershipOf(bucket) === 'BucketOwnerEnforced';
    const owner = isEnforced ? bucket.owner : head.owner;
    const acl = effectiveAcl(head.acl, owner, { bucket, accounts });
    return xmlResponse(renderAcl(acl, owner, accounts), versionIdHeader(bucket, head.versionId));
  },
};
