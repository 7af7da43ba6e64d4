import {
  childrenNamed,
  childText,
  malformedXml,
  parseIsoDate,
  periodMsOf,
  requireRoot,
} from '@azimuth/s3-protocol';
import type { XmlElement } from '@azimuth/s3-protocol';

import { ANY_TEXT, elements, requireShape, text } from '../../configuration/element-shape';
import { putLockOperation } from './lock-operation';
import { parsePeriod, parseRetentionMode, pastRetention, PERIOD } from './version-lock';

const SHAPE = elements({
  Mode: ANY_TEXT,
  RetainUntilDate: ANY_TEXT,
  EventHold: text(/^(ON|OFF)$/),
  EventHoldDuration: PERIOD,
});

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObjectRetention.html */
export const putObjectRetention = putLockOperation('PutObjectRetention', (root, nowMs) => {
  requireShape(requireRoot(root, 'Retention'), SHAPE);
  if (root.children.length === 0) return { retention: null };
  const status = childText(root, 'EventHold');
  if (status === 'OFF' && root.children.length === 1) return { releasesEventHold: true };
  const mode = parseRetentionMode(childText(root, 'Mode'));
  const [duration] = childrenNamed(root, 'EventHoldDuration');
  const period = duration && parsePeriod(duration, 'Event hold duration');
  if (mode === null || (duration !== undefined && period === undefined)) throw malformedXml();
  const untilMs = parseDate(root, nowMs);
  const changedMs = Math.floor(nowMs);
  if (status === 'OFF') {
    // Retain until `RetainUntilDate`, or for `EventHoldDuration` from now if that is later (O-31).
    const endMs = Math.max(untilMs, period === undefined ? 0 : changedMs + periodMsOf(period));
    return { retention: { mode, untilMs: endMs }, releasesEventHold: true };
  }
  if (status === 'ON' && period !== undefined)
    return { retention: { mode, untilMs, eventHold: { ...period, isOn: true, changedMs } } };
  if (status === 'ON' || period !== undefined || untilMs === 0) throw malformedXml();
  return { retention: { mode, untilMs } };
});

/** Parses `RetainUntilDate` to epoch ms, or returns 0 if it is absent. Rejects a past date. */
function parseDate(root: XmlElement, nowMs: number): number {
  const date = childText(root, 'RetainUntilDate')?.trim();
  if (date === undefined) return 0;
  const untilMs = parseIsoDate(date);
  if (untilMs === null) throw malformedXml();
  if (untilMs <= nowMs) throw pastRetention('RetainUntilDate', date);
  return untilMs;
}
