import { usesKms } from '@azimuth/records';
import {
  element,
  encryptionOf,
  invalidArgument,
  malformedXml,
  modeOfAlgorithm,
  optionalElement,
  S3Error,
  SSE_ALGORITHMS,
  textAt,
  textElement,
  xmlDocument,
} from '@azimuth/s3-protocol';
import type { BucketEncryption } from '@azimuth/s3-protocol';

import { nonEmpty } from '../headers/object-headers';
import { configurationOperations } from './configuration-operation';
import { ANY_TEXT, elements, parseDocument, required, text } from './element-shape';

const ROOT = 'ServerSideEncryptionConfiguration';
const BY_DEFAULT = 'ApplyServerSideEncryptionByDefault';
const SHAPE = elements({
  Rule: required(
    elements({
      [BY_DEFAULT]: elements({ SSEAlgorithm: required(ANY_TEXT), KMSMasterKeyID: ANY_TEXT }),
      BucketKeyEnabled: text(/^(true|false)$/),
      BlockedEncryptionTypes: elements({ EncryptionType: text(/^(NONE|SSE-C)$/) }),
    }),
  ),
});

function parseEncryption(document: Buffer): BucketEncryption {
  const root = parseDocument(document, ROOT, SHAPE);
  const mode = modeOfAlgorithm(textAt(root, 'Rule', BY_DEFAULT, 'SSEAlgorithm') ?? 'AES256');
  const keyId = nonEmpty(textAt(root, 'Rule', BY_DEFAULT, 'KMSMasterKeyID')) ?? undefined;
  const blockedType = textAt(root, 'Rule', 'BlockedEncryptionTypes', 'EncryptionType');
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
    blockedType: blockedType as BucketEncryption['blockedType'],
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

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketEncryption.html */
export const ENCRYPTION_OPERATIONS = configurationOperations({
  name: 'BucketEncryption',
  configuration: 'encryption',
  hasDelete: true,
  render: renderEncryption,
  parse: parseEncryption,

  absent(bucket, { encryptByDefault }) {
    if (encryptByDefault) return renderEncryption(encryptionOf(bucket));
    throw new S3Error('ServerSideEncryptionConfigurationNotFoundError', {
      BucketName: bucket.name,
    });
  },
});
