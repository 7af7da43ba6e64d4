import {
  bucketConfiguration,
  encryptionOf,
  modeOfAlgorithm,
  SSE_ALGORITHMS,
} from '@azimuth/bucket-rules';
import type { BucketEncryption } from '@azimuth/bucket-rules';
import {
  element,
  invalidArgument,
  malformedXml,
  optionalElement,
  parseXml,
  requireRoot,
  S3Error,
  textAt,
  textElement,
  xmlDocument,
  xmlResponse,
} from '@azimuth/messages';
import { usesKms } from '@azimuth/records';

import { requireBucket } from '../bucket-access';
import { nonEmpty } from '../headers/object-headers';
import type { Operation } from '../operation';
import { deleteOperation, putOperation } from './configuration-operation';
import { ANY_TEXT, elements, required, requireShape, text } from './element-shape';

const ROOT = 'ServerSideEncryptionConfiguration';
const BY_DEFAULT = 'ApplyServerSideEncryptionByDefault';
const SHAPE = elements({
  Rule: required(
    elements({
      [BY_DEFAULT]: {
        shape: elements({ SSEAlgorithm: required(ANY_TEXT), KMSMasterKeyID: { shape: ANY_TEXT } }),
      },
      BucketKeyEnabled: { shape: text(/^(true|false)$/) },
      BlockedEncryptionTypes: {
        shape: elements({ EncryptionType: { shape: text(/^(NONE|SSE-C)$/) } }),
      },
    }),
  ),
});

function parseEncryption(document: Buffer): BucketEncryption {
  const root = requireRoot(parseXml(document), ROOT);
  requireShape(root, SHAPE);
  const mode = modeOfAlgorithm(textAt(root, 'Rule', BY_DEFAULT, 'SSEAlgorithm') ?? 'AES256');
  const keyId = nonEmpty(textAt(root, 'Rule', BY_DEFAULT, 'KMSMasterKeyID')) ?? undefined;
  if (mode === undefined) throw malformedXml();
  if (keyId !== undefined && !usesKms(mode)) {
    throw invalidArgument(
      'a KMSMasterKeyID is not applicable if the default sse algorithm is not aws:kms or aws:kms:dsse',
      BY_DEFAULT,
      keyId,
    );
  }
  return {
    mode,
    keyId,
    usesBucketKey: textAt(root, 'Rule', 'BucketKeyEnabled') === 'true',
    blockedType: textAt(
      root,
      'Rule',
      'BlockedEncryptionTypes',
      'EncryptionType',
    ) as BucketEncryption['blockedType'],
  };
}

function renderEncryption({ mode, keyId, usesBucketKey, blockedType }: BucketEncryption): string {
  return xmlDocument(ROOT, [
    element('Rule', [
      element(BY_DEFAULT, [
        textElement('SSEAlgorithm', SSE_ALGORITHMS[mode]),
        optionalElement('KMSMasterKeyID', keyId ?? null),
      ]),
      textElement('BucketKeyEnabled', usesBucketKey),
      blockedType === undefined
        ? null
        : element('BlockedEncryptionTypes', [textElement('EncryptionType', blockedType)]),
    ]),
  ]);
}

/** E-1. It never claims a default that this gateway does not apply. */
const getBucketEncryption: Operation = {
  name: 'GetBucketEncryption',
  body: 'none',
  async handle(request, context) {
    const bucket = await requireBucket(request, context);
    if (context.encryptByDefault || bucketConfiguration(bucket, 'encryption') !== null)
      return xmlResponse(renderEncryption(encryptionOf(bucket)));
    throw new S3Error('ServerSideEncryptionConfigurationNotFoundError', {
      BucketName: bucket.name,
    });
  },
};

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketEncryption.html */
export const ENCRYPTION_OPERATIONS: readonly Operation[] = [
  getBucketEncryption,
  putOperation({
    name: 'PutBucketEncryption',
    configuration: 'encryption',
    integrity: 'checked',
    parse: parseEncryption,
  }),
  deleteOperation({ name: 'DeleteBucketEncryption', configuration: 'encryption' }),
];
