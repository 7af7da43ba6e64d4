import {
  childrenOf,
  childText,
  malformedXml,
  parseXml,
  requireRoot,
  S3Error,
  textElement,
  xmlDocument,
  xmlResponse,
} from '@azimuth/messages';
import type { Headers } from '@azimuth/messages';
import { changeVersioning } from '@azimuth/objects';
import type { BucketRecord } from '@azimuth/records';

import { requireBucket } from '../bucket-access';
import type { Operation } from '../operation';
import { readDocument } from '../request-document';
import { CONFIGURATION_BYTES_MAX } from './configuration-operation';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetBucketVersioning.html */
const getBucketVersioning: Operation = {
  name: 'GetBucketVersioning',
  body: 'none',

  async handle(request, context) {
    const { versioning } = await requireBucket(request, context);
    // A bucket that never had versioning has no Status at all (V-1).
    const status = { unversioned: null, enabled: 'Enabled', suspended: 'Suspended' }[versioning];
    return xmlResponse(
      xmlDocument('VersioningConfiguration', [
        status === null ? null : textElement('Status', status),
      ]),
    );
  },
};

const STATES: ReadonlyMap<string, 'enabled' | 'suspended'> = new Map([
  ['Enabled', 'enabled'],
  ['Suspended', 'suspended'],
]);

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketVersioning.html */
const putBucketVersioning: Operation = {
  name: 'PutBucketVersioning',
  body: 'document',
  documentBytesMax: CONFIGURATION_BYTES_MAX,

  async handle(request, context) {
    const bucket = await requireBucket(request, context);
    const document = await readDocument(request, {
      bytesMax: CONFIGURATION_BYTES_MAX,
      integrity: 'checked',
    });
    const versioning = parseVersioning(document, request.headers);
    if (versioning === 'suspended') requireNoNeedOfVersions(bucket);
    await changeVersioning(bucket, versioning, context);
    return { status: 200 };
  },
};

/**
 * Object Lock protects versions, and replication copies them.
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

/**
 * V-1, V-21: MfaDelete cannot be enabled, because there are no MFA devices here that could create
 * its tokens. `Disabled` is accepted, because it is always so.
 */
function parseVersioning(document: Buffer, headers: Headers): 'enabled' | 'suspended' {
  if (document.byteLength === 0) throw new S3Error('MissingRequestBodyError');
  const root = requireRoot(parseXml(document), 'VersioningConfiguration');
  childrenOf(root, ['Status', 'MfaDelete']);
  const status = childText(root, 'Status');
  const mfaDelete = childText(root, 'MfaDelete');
  if (mfaDelete !== null && mfaDelete !== 'Enabled' && mfaDelete !== 'Disabled') {
    throw malformedXml();
  }
  const versioning = status === null ? undefined : STATES.get(status);
  if (status !== null && versioning === undefined) throw malformedXml();
  if (mfaDelete === 'Enabled' || headers.has('x-amz-mfa')) {
    const message = 'Mfa Authentication must be used for this request';
    throw new S3Error('AccessDenied', {}, { message });
  }
  if (versioning === undefined) {
    throw new S3Error(
      'IllegalVersioningConfigurationException',
      {},
      { message: 'The Versioning element must be specified' },
    );
  }
  return versioning;
}

export const VERSIONING_OPERATIONS: readonly Operation[] = [
  getBucketVersioning,
  putBucketVersioning,
];
