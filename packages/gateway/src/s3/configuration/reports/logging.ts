import { encryptionOf, objectLockOf } from '@azimuth/bucket-rules';
import type { LoggingConfiguration } from '@azimuth/bucket-rules';
import {
  checkKeyLength,
  element,
  elementsAt,
  isBucketName,
  parseXml,
  requireRoot,
  S3Error,
  textAt,
  textElement,
  xmlDocument,
} from '@azimuth/messages';
import { usesKms } from '@azimuth/records';
import type { BucketRecord } from '@azimuth/records';
import { logDelivery, requireMayDeliver } from '@azimuth/reports';

import type { Operation, OperationContext } from '../../operation';
import type { S3Request } from '../../request';
import { getOperation, putOperation } from '../configuration-operation';
import { ANY_TEXT, elements, required, requireShape, text, unimplemented } from '../element-shape';
import type { ElementShape } from '../element-shape';

const KEY_FORMAT: ElementShape = {
  kind: 'choice',
  members: {
    SimplePrefix: { shape: elements({}) },
    PartitionedPrefix: {
      shape: elements({ PartitionDateSource: { shape: text(/^(?:EventTime|DeliveryTime)$/) } }),
    },
  },
};
const SHAPE = elements({
  LoggingEnabled: {
    shape: elements({
      TargetBucket: required(ANY_TEXT),
      TargetPrefix: { shape: ANY_TEXT },
      TargetGrants: {
        shape: elements({
          Grant: unimplemented('Use a policy of the target bucket instead of TargetGrants.'),
        }),
      },
      TargetObjectKeyFormat: { shape: KEY_FORMAT },
    }),
  },
});

/** The longest key of a log after its prefix. */
const LOG_NAME_LENGTH = 160;

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketLogging.html */
export const LOGGING_OPERATIONS: readonly Operation[] = [
  getOperation({
    name: 'GetBucketLogging',
    configuration: 'logging',
    absent: () => xmlDocument('BucketLoggingStatus', []),
    render: ({ bucket, prefix, keyFormat }) =>
      xmlDocument('BucketLoggingStatus', [
        element('LoggingEnabled', [
          textElement('TargetBucket', bucket),
          textElement('TargetPrefix', prefix),
          keyFormat === undefined
            ? null
            : element('TargetObjectKeyFormat', [
                keyFormat === 'Simple'
                  ? element('SimplePrefix', [])
                  : element('PartitionedPrefix', [textElement('PartitionDateSource', keyFormat)]),
              ]),
        ]),
      ]),
  }),
  {
    ...putOperation({
      name: 'PutBucketLogging',
      configuration: 'logging',
      integrity: 'checked',
      parse: parseLogging,
      authorize: requireTarget,
    }),
    limitation: 'without TargetGrants',
  },
];

function parseLogging(document: Buffer): LoggingConfiguration | null {
  const root = requireRoot(parseXml(document), 'BucketLoggingStatus');
  requireShape(root, SHAPE);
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

/** I-7, O-22. */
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
