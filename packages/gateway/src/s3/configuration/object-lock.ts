import { DAYS_OF_UNIT } from '@azimuth/bucket-rules';
import type { ObjectLockConfiguration } from '@azimuth/bucket-rules';
import {
  childrenNamed,
  childText,
  element,
  invalidArgument,
  malformedXml,
  S3Error,
  textElement,
  xmlDocument,
} from '@azimuth/messages';
import type { XmlElement } from '@azimuth/messages';

import { EVENT_HOLD, parseRetentionMode } from '../object/lock/version-lock';
import { configurationOperations } from './configuration-operation';
import { ANY_TEXT, elements, INTEGER, parseDocument, required, text } from './element-shape';

const ROOT = 'ObjectLockConfiguration';
const DAYS_MAX = 36_500;

const SHAPE = elements({
  ObjectLockEnabled: required(text(/^Enabled$/)),
  Rule: elements({
    DefaultRetention: required(
      elements({
        Mode: required(ANY_TEXT),
        Days: INTEGER,
        Years: INTEGER,
        DefaultEventHold: EVENT_HOLD,
      }),
    ),
  }),
});

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObjectLockConfiguration.html */
export const OBJECT_LOCK_OPERATIONS = configurationOperations({
  name: 'ObjectLockConfiguration',
  configuration: 'object-lock',
  absent: 'ObjectLockConfigurationNotFoundError',
  render: ({ rule }) =>
    xmlDocument(ROOT, [
      textElement('ObjectLockEnabled', 'Enabled'),
      rule &&
        element('Rule', [
          element('DefaultRetention', [
            textElement('Mode', rule.mode),
            textElement(rule.unit, rule.count),
          ]),
        ]),
    ]),

  parse(document, bucket) {
    if (bucket.versioning !== 'enabled') {
      const message =
        "Versioning must be 'Enabled' on the bucket to apply a Object Lock configuration";
      throw new S3Error('InvalidBucketState', {}, { message });
    }
    const root = parseDocument(document, ROOT, SHAPE);
    const retention = childrenNamed(root, 'Rule')[0]?.children[0];
    return { rule: retention === undefined ? null : parseRule(retention) };
  },
});

/** O-3 to O-5. */
function parseRule(retention: XmlElement): ObjectLockConfiguration['rule'] {
  const mode = parseRetentionMode(childText(retention, 'Mode'));
  const [unit, another] = (['Days', 'Years'] as const).filter(
    (name) => childText(retention, name) !== null,
  );
  if (mode === null || unit === undefined || another !== undefined) throw malformedXml();
  const count = Number(childText(retention, unit));
  if (count <= 0) {
    throw invalidArgument(
      'Default retention period must be a positive integer value.',
      unit,
      `${count}`,
    );
  }
  if (count * DAYS_OF_UNIT[unit] > DAYS_MAX) {
    throw invalidArgument('Default retention period too large.', unit, `${count}`);
  }
  return { mode, unit, count };
}
