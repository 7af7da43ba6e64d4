import { logDelivery, requireMayDeliver } from '@azimuth/jobs';
import { usesKms } from '@azimuth/records';
import type { BucketRecord } from '@azimuth/records';
import {
  checkKeyLength,
  element,
  elementsAt,
  encryptionOf,
  isBucketName,
  objectLockOf,
  optionalElement,
  S3Error,
  textAt,
  textElement,
  xmlDocument,
} from '@azimuth/s3-protocol';
import type { LoggingConfiguration } from '@azimuth/s3-protocol';

import type { OperationContext } from '../../operation';
import type { S3Request } from '../../request';
import { configurationOperations } from '../configuration-operation';
import {
  ANY_TEXT,
  choice,
  elements,
  parseDocument,
  required,
  text,
  unimplemented,
} from '../element-shape';

const KEY_FORMAT = choice({
  SimplePrefix: elements({}),
  PartitionedPrefix: elements({ PartitionDateSource: text(/^(?:EventTime|DeliveryTime)$/) }),
});
const SHAPE = elements({
  LoggingEnabled: elements({
    TargetBucket: required(ANY_TEXT),
    TargetPrefix: ANY_TEXT,
    TargetGrants: elements({
      Grant: unimplemented('Use a policy of the target bucket instead of TargetGrants.'),
    }),
    TargetObjectKeyFormat: KEY_FORMAT,
  }),
});

/** Key length reserved for an access log object's name, after the target prefix. */
const LOG_NAME_LENGTH = 160;

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketLogging.html */
export const LOGGING_OPERATIONS = configurationOperations({
  name: 'BucketLogging',
  configuration: 'logging',
  limitation: 'without TargetGrants',
  absent: () => xmlDocument('BucketLoggingStatus', []),
  render: renderLogging,
  parse: parseLogging,
  authorize: requireTarget,
});

function renderLogging({ bucket, prefix, keyFormat }: LoggingConfiguration): string {
  const format =
    keyFormat === 'Simple'
      ? element('SimplePrefix', [])
      : element('PartitionedPrefix', [optionalElement('PartitionDateSource', keyFormat ?? null)]);
  return xmlDocument('BucketLoggingStatus', [
    element('LoggingEnabled', [
      textElement('TargetBucket', bucket),
      textElement('TargetPrefix', prefix),
      keyFormat === undefined ? null : element('TargetObjectKeyFormat', [format]),
    ]),
  ]);
}

function parseLogging(document: Buffer): LoggingConfiguration | null {
  const root = parseDocument(document, 'BucketLoggingStatus', SHAPE);
  const [enabled] = root.children;
  if (enabled === undefined) return null;
  const prefix = textAt(enabled, 'TargetPrefix') ?? '';
  checkKeyLength(prefix + '-'.repeat(LOG_NAME_LENGTH));
  const format = elementsAt(enabled, 'TargetObjectKeyFormat')[0]?.children[0];
  const date = format?.children[0]?.text === 'EventTime' ? 'EventTime' : 'DeliveryTime';
  return {
    bucket: textAt(enabled, 'TargetBucket') ?? '',
    prefix,
    keyFormat: format && (format.name === 'SimplePrefix' ? 'Simple' : date),
  };
}

/** Validates the access log target bucket, and the permission to deliver to it (I-7, O-22). */
async function requireTarget(
  logging: LoggingConfiguration | null,
  source: BucketRecord,
  request: S3Request,
  context: OperationContext,
): Promise<void> {
  if (logging === null) return;
  const target = isBucketName(logging.bucket)
    ? await context.view.bucket(logging.bucket, request.signal)
    : null;
  const refusal = (message: string): S3Error =>
    new S3Error('InvalidTargetBucketForLogging', { TargetBucket: logging.bucket }, { message });
  if (target === null) throw refusal('The target bucket for logging does not exist');
  if (target.owner !== source.owner)
    throw refusal('The owner for the bucket to be logged and the target bucket must be the same.');
  if (objectLockOf(target) !== null) throw refusal('The target bucket must not have Object Lock.');
  if (usesKms(encryptionOf(target).mode))
    throw refusal('The default encryption of the target bucket must be SSE-S3.');
  await requireMayDeliver(logDelivery(source, logging), request, context);
}
