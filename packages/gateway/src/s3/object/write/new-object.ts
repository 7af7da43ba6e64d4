import { ETAG_KEY_BYTES } from '@azimuth/cluster-client';
import type { NewVersion, ObjectLocation } from '@azimuth/objects';
import { ETAG_KEY_HEADER } from '@azimuth/records';
import type { ReplicaAttributes } from '@azimuth/records';

import { aclOfNewObject } from '../../acl/object-acl';
import { requestedEncryption } from '../../headers/encryption-headers';
import type { GivenAttributes } from '../../headers/version-attributes';
import type { OperationContext } from '../../operation';
import type { S3Request } from '../../request';
import { lockOfNewObject } from '../lock/version-lock';
import { receivedEncryption } from '../replica/received-ciphertext';

/**
 * Adds the ACL, Object Lock and encryption from the request headers to a new version or upload.
 *
 * @throws S3Error as `requestedEncryption`, `aclOfNewObject`, `lockOfNewObject` and
 *   `receivedEncryption`.
 */
export function newVersionOf(
  given: GivenAttributes,
  { bucket }: ObjectLocation,
  request: S3Request,
  context: OperationContext,
): NewVersion {
  return {
    encryption: requestedEncryption(request, bucket),
    attributes: {
      ...given,
      ...aclOfNewObject(request, bucket, context),
      ...lockOfNewObject(request.headers, bucket, context),
    },
    received: receivedEncryption(request.headers, bucket),
  };
}

/** Builds a new version from a replica's own attributes and the request's encryption headers. */
export function newReplicaOf(
  attributes: ReplicaAttributes,
  { bucket }: ObjectLocation,
  request: S3Request,
): NewVersion {
  const received = receivedEncryption(request.headers, bucket);
  if (received !== undefined) return { attributes, received };
  const key = Buffer.from(request.headers.get(ETAG_KEY_HEADER) ?? '', 'base64');
  const etagKey = key.length === ETAG_KEY_BYTES ? key : null;
  return { attributes, encryption: requestedEncryption(request, bucket), etagKey };
}
