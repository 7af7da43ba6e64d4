import { prepareVersion, refuseOverQuota, withinQuota } from '@azimuth/objects';
import { refuseVersionId, textElement, xmlDocument, xmlResponse } from '@azimuth/s3-protocol';

import { requireWritableObject } from '../bucket-access';
import { parseUploadChecksum } from '../checksums/checksum-headers';
import { encryptionHeaders } from '../headers/encryption-headers';
import { abortHeaders } from '../headers/lifecycle-headers';
import { parseAttributes } from '../headers/version-attributes';
import { receivedReplica } from '../object/replica/received-replica';
import { newReplicaOf, newVersionOf } from '../object/write/new-object';
import type { Operation } from '../operation';
import { createUpload } from './create-upload';
import { initiatorOf } from './upload-initiator';

/** The quota charge for a new multipart upload: one version, and no bytes yet. */
const GROWTH = { bytes: 0, versions: 1 };

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_CreateMultipartUpload.html */
export const createMultipartUpload: Operation = {
  name: 'CreateMultipartUpload',
  takesReplicas: true,

  async handle(request, context) {
    refuseVersionId(request.query);
    const given = parseAttributes(request.headers);
    const checksum = parseUploadChecksum(request.headers);
    const location = await requireWritableObject(request, context);
    const { bucket, key } = location;
    const replica = await receivedReplica(request, location, 's3:ReplicateObject', context);
    await refuseOverQuota(location, GROWTH, context);

    const version =
      replica === null
        ? newVersionOf(given, location, request, context)
        : newReplicaOf(replica, location, request);
    const { attributes } = await prepareVersion(location, version, request, context);
    const draft = {
      ...location.address,
      checksumAlgorithm: checksum.algorithm,
      checksumType: checksum.type,
      ...attributes,
      initiator: initiatorOf(request.principal),
      initiatorId: request.principal.userId,
    };
    const upload = await withinQuota(location, GROWTH, context, () =>
      createUpload(location, draft, request, context),
    );
    const headers = {
      ...abortHeaders(bucket, upload, context),
      ...encryptionHeaders(upload, request.headers),
    };
    if (checksum.algorithm !== null) headers['x-amz-checksum-algorithm'] = checksum.algorithm;
    if (checksum.type !== null) headers['x-amz-checksum-type'] = checksum.type;
    const document = xmlDocument('InitiateMultipartUploadResult', [
      textElement('Bucket', bucket.name),
      textElement('Key', key),
      textElement('UploadId', upload.uploadId),
    ]);
    return xmlResponse(document, headers);
  },
};
