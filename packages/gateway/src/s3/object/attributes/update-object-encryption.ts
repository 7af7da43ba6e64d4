import { kmsContextOf } from '@azimuth/cluster-client';
import { hasCode, required, StoreError } from '@azimuth/common';
import { openVersionKey, requireKmsUse, requireVersion } from '@azimuth/objects';
import type { VersionEncryption, VersionHead } from '@azimuth/records';
import {
  childrenNamed,
  childText,
  invalidRequest,
  isLocked,
  lifecycleStamp,
  parseXml,
  requireRoot,
  S3Error,
  versionIdOf,
} from '@azimuth/s3-protocol';

import { requireWritableObject } from '../../bucket-access';
import { ANY_TEXT, elements, requireShape } from '../../configuration/element-shape';
import { parseCustomerKey } from '../../headers/encryption-headers';
import type { Operation } from '../../operation';
import { readDocument } from '../../request-document';

const DOCUMENT_BYTES_MAX = 16 * 1024;
const SHAPE = elements({
  'SSE-KMS': elements({ KMSKeyArn: ANY_TEXT, BucketKeyEnabled: ANY_TEXT }),
});

/**
 * Wraps the data key of a version with another KMS key. No byte of the body moves (E-9).
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_UpdateObjectEncryption.html
 */
export const updateObjectEncryption: Operation = {
  name: 'UpdateObjectEncryption',
  documentBytesMax: DOCUMENT_BYTES_MAX,

  async handle(request, context) {
    const { signal } = request;
    const { keys, accounts, metadata, clock } = context;
    const location = await requireWritableObject(request, context);
    const { keyArn, usesBucketKey } = parseUpdate(await readDocument(request, DOCUMENT_BYTES_MAX));
    const versionId = versionIdOf(request.query);
    const { head } = await requireVersion(location, { versionId }, request, context);
    const old = requireChangeable(head, clock.wallMs());
    const kmsKey = await keys.kms.keyring.resolve('', keyArn);
    if (kmsKey.accountId !== accounts.byCanonicalId(location.bucket.owner)?.accountId) {
      const message = 'The KMS key in the request must be owned by the same account as the bucket.';
      throw new S3Error('AccessDenied', {}, { message });
    }
    const kmsContext = kmsContextOf(location, usesBucketKey, old.context);
    await requireKmsUse('GenerateDataKey', kmsKey, kmsContext, request, context);
    const dataKey = await openVersionKey(
      location,
      head,
      parseCustomerKey(request),
      request,
      context,
    );
    const encryption = await keys.wrap(location, required(dataKey, 'data key'), {
      mode: 'SSE-KMS',
      kmsKey,
      usesBucketKey,
      context: old.context,
    });
    // Commit only if the data key, tags, ACL and lock are still as read above.
    const seen = {
      versionId: head.versionId,
      stamp: lifecycleStamp(head),
      expectedKey: old.wrappedKey,
    };
    await metadata
      .index(
        location.group,
        'SetEncryption',
        { ...location.address, ...seen, encryption, data: null },
        { signal },
      )
      .catch((error: unknown) => {
        throw hasCode(error, 'PRECONDITION_FAILED') ? new S3Error('OperationAborted') : error;
      });
    return { status: 200 };
  },
};

function parseUpdate(document: Buffer): { keyArn: string; usesBucketKey: boolean } {
  const root = requireRoot(parseXml(document), 'ObjectEncryption');
  const [kms] = childrenNamed(root, 'SSE-KMS');
  if (kms === undefined)
    throw invalidRequest(
      'Requests that modify an object encryption configuration require a valid new encryption type.',
    );
  requireShape(root, SHAPE);
  const keyArn = childText(kms, 'KMSKeyArn') ?? '';
  const bucketKey = childText(kms, 'BucketKeyEnabled') ?? 'false';
  if (!keyArn.startsWith('arn:aws:kms:'))
    throw invalidRequest(
      "Requests that modify an object's encryption type to SSE-KMS require a valid KMS key ARN.",
    );
  if (bucketKey !== 'true' && bucketKey !== 'false')
    throw invalidRequest("The BucketKeyEnabled value isn't valid. Valid values are true or false.");
  return { keyArn, usesBucketKey: bucketKey === 'true' };
}

function requireChangeable(head: VersionHead, nowMs: number): VersionEncryption {
  const { encryption } = head;
  if (encryption?.mode !== 'SSE-S3' && encryption?.mode !== 'SSE-KMS') {
    throw invalidRequest('Only source objects encrypted with SSE-S3 or SSE-KMS are supported.');
  }
  // Never change the KMS key of a version under Object Lock: deleting the new key would then make
  // it unreadable, and so defeat the lock.
  if (isLocked(head, nowMs)) throw new StoreError('OBJECT_LOCKED');
  return encryption;
}
