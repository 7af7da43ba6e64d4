import { changeConfiguration } from '@azimuth/objects';
import { effectiveAcl, isOwnerOnly, xmlResponse } from '@azimuth/s3-protocol';

import { ACL_BYTES_MAX, readRequestedAcl } from '../../acl/acl-change';
import { renderAcl } from '../../acl/acl-document';
import { requireBucket } from '../../bucket-access';
import type { Operation } from '../../operation';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetBucketAcl.html */
const getBucketAcl: Operation = {
  name: 'GetBucketAcl',

  async handle(request, context) {
    const bucket = await requireBucket(request, context);
    const { accounts } = context;
    const stored = bucket.configurations['acl'] ?? null;
    const acl = effectiveAcl(stored, bucket.owner, { bucket, accounts });
    return xmlResponse(renderAcl(acl, bucket.owner, accounts));
  },
};

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketAcl.html */
const putBucketAcl: Operation = {
  name: 'PutBucketAcl',
  documentBytesMax: ACL_BYTES_MAX,

  async handle(request, context) {
    const bucket = await requireBucket(request, context);
    const { owner } = bucket;
    const aclFor = await readRequestedAcl(request, bucket, 'bucket', context);
    const acl = aclFor(owner);
    const stored = isOwnerOnly(acl.grants, owner) ? null : acl;
    await changeConfiguration(bucket, 'acl', stored, context);
    return { status: 200 };
  },
};

export const ACL_OPERATIONS: readonly Operation[] = [getBucketAcl, putBucketAcl];
