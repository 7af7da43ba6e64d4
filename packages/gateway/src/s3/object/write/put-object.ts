import { storeVersion } from '@azimuth/objects';
import { WRAPPED_KEY_HEADER } from '@azimuth/records';
import { refuseVersionId } from '@azimuth/s3-protocol';

import { requireWritableObject, uploadedVersion } from '../../bucket-access';
import {
  checksumResponseHeaders,
  parseExpectedDigests,
  parseObjectAlgorithm,
} from '../../checksums/checksum-headers';
import { encryptionHeaders } from '../../headers/encryption-headers';
import { expirationHeaders } from '../../headers/lifecycle-headers';
import { quoteEtag } from '../../headers/object-headers';
import { parseWritePrecondition } from '../../headers/precondition';
import { parseAttributes } from '../../headers/version-attributes';
import type { Operation } from '../../operation';
import { requireDigestForLock } from '../lock/version-lock';
import { ciphertextOfRequest } from '../replica/received-ciphertext';
import { receivedReplica } from '../replica/received-replica';
import { newReplicaOf, newVersionOf } from './new-object';
import { contentOfRequest, requireUploadSize } from './request-content';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObject.html */
export const putObject: Operation = {
  name: 'PutObject',
  isStreamed: true,
  takesReplicas: true,

  async handle(request, context) {
    const { headers } = request;
    refuseVersionId(request.query);
    const sizeBytes = requireUploadSize(request);
    const precondition = parseWritePrecondition(headers);
    const given = parseAttributes(headers);
    const expected = parseExpectedDigests(request);
    const location = await requireWritableObject(request, context);
    const replica = await receivedReplica(request, location, 's3:ReplicateObject', context);
    const version = {
      source: headers.has(WRAPPED_KEY_HEADER)
        ? ciphertextOfRequest(request, expected)
        : contentOfRequest(request, sizeBytes, expected),
      ...(replica === null
        ? newVersionOf(given, location, request, context)
        : newReplicaOf(replica, location, request)),
      algorithm: parseObjectAlgorithm(headers, expected.checksum?.algorithm),
      precondition,
    };
    requireDigestForLock('Put Object', expected, version.attributes, location.bucket, context);
    const stored = await storeVersion(location, version, request, context);
    const { versionId, etag, checksum } = stored;
    return {
      status: 200,
      headers: {
        etag: quoteEtag(etag),
        'content-length': '0',
        ...checksumResponseHeaders(checksum),
        ...encryptionHeaders(stored, headers),
        ...uploadedVersion(location.bucket, versionId),
        ...expirationHeaders(location.bucket, stored, context),
      },
    };
  },
};
