import { changeVersioning } from '@azimuth/objects';
import type { BucketRecord } from '@azimuth/records';
import { optionalElement, S3Error, textAt, xmlDocument, xmlResponse } from '@azimuth/s3-protocol';
import type { Headers } from '@azimuth/s3-protocol';

import { requireBucket } from '../bucket-access';
import type { Operation } from '../operation';
import { CONFIGURATION_BYTES_MAX, readConfiguration } from './configuration-operation';
import { elements, parseDocument, text } from './element-shape';

const SHAPE = elements({
  Status: text(/^(?:Enabled|Suspended)$/),
  MfaDelete: text(/^(?:Enabled|Disabled)$/),
});

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetBucketVersioning.html */
const getBucketVersioning: Operation = {
  name: 'GetBucketVersioning',

  async handle(request, context) {
    const { versioning } = await requireBucket(request, context);
    // A bucket that never had versioning has no Status at all (V-1).
    const status = { unversioned: null, enabled: 'Enabled', suspended: 'Suspended' }[versioning];
    return xmlResponse(xmlDocument('VersioningConfiguration', [optionalElement('Status', status)]));
  },
};

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketVersioning.html */
const putBucketVersioning: Operation = {
  name: 'PutBucketVersioning',
  documentBytesMax: CONFIGURATION_BYTES_MAX,

  async handle(request, context) {
    const bucket = await requireBucket(request, context);
    const document = await readConfiguration(request);
    const versioning = parseVersioning(document, request.headers);
    if (versioning === 'suspended') requireNoNeedOfVersions(bucket);
    await changeVersioning(bucket, versioning, context);
    return { status: 200 };
  },
};

/**
 * Rejects suspending versioning while Object Lock or replication depends on it.
 *
 * @throws S3Error InvalidBucketState
 */
function requireNoNeedOfVersions({ configurations }: BucketRecord): void {
  const refuse = (message: string): never => {
    throw new S3Error('InvalidBucketState', {}, { message });
  };
  if (configurations['object-lock'] !== undefined) {
    refuse(
      'An Object Lock configuration is present on this bucket, so the versioning state cannot be ' +
        'changed.',
    );
  }
  if (configurations['replication'] !== undefined) {
    refuse(
      'A replication configuration is present on this bucket, so you cannot change the versioning ' +
        'state. To change the versioning state, first delete the replication configuration.',
    );
  }
}

/** Parses PutBucketVersioning (V-1). Enabling MfaDelete fails: there are no MFA devices (V-21). */
function parseVersioning(document: Buffer, headers: Headers): 'enabled' | 'suspended' {
  const root = parseDocument(document, 'VersioningConfiguration', SHAPE);
  if (textAt(root, 'MfaDelete') === 'Enabled' || headers.has('x-amz-mfa')) {
    const message = 'Mfa Authentication must be used for this request';
    throw new S3Error('AccessDenied', {}, { message });
  }
  const status = textAt(root, 'Status');
  if (status !== undefined) return status === 'Enabled' ? 'enabled' : 'suspended';
  const message = 'The Versioning element must be specified';
  throw new S3Error('IllegalVersioningConfigurationException', {}, { message });
}

export const VERSIONING_OPERATIONS: readonly Operation[] = [
  getBucketVersioning,
  putBucketVersioning,
];
