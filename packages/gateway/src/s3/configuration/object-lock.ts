import {
  childrenNamed,
  childText,
  element,
  malformedXml,
  S3Error,
  textElement,
  xmlDocument,
} from '@azimuth/s3-protocol';
import type { ObjectLockConfiguration, XmlElement } from '@azimuth/s3-protocol';

import { parsePeriod, parseRetentionMode, PERIOD, renderPeriod } from '../object/lock/version-lock';
import { configurationOperations } from './configuration-operation';
import { ANY_TEXT, elements, INTEGER, parseDocument, required, text } from './element-shape';

const ROOT = 'ObjectLockConfiguration';

const SHAPE = elements({
  ObjectLockEnabled: required(text(/^Enabled$/)),
  Rule: elements({
    DefaultRetention: required(
      elements({
        Mode: required(ANY_TEXT),
        Days: INTEGER,
        Years: INTEGER,
        DefaultEventHold: PERIOD,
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
            rule.unit === undefined ? null : textElement(rule.unit, rule.count ?? 0),
            renderPeriod('DefaultEventHold', rule.eventHold),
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

/** Parses the `DefaultRetention` of an Object Lock configuration (O-3 to O-5). */
function parseRule(retention: XmlElement): ObjectLockConfiguration['rule'] {
  const mode = parseRetentionMode(childText(retention, 'Mode'));
  const [hold] = childrenNamed(retention, 'DefaultEventHold');
  if (mode === null) throw malformedXml();
  const period = parsePeriod(retention, 'Default retention period');
  const eventHold = hold && parsePeriod(hold, 'Event hold duration');
  if ((hold === undefined ? period : eventHold) === undefined) throw malformedXml();
  return { mode, ...period, ...(eventHold && { eventHold }) };
}
