import { childText, malformedXml, parseIsoDate, requireRoot } from '@azimuth/messages';

import { ANY_TEXT, elements, requireShape } from '../../configuration/element-shape';
import { putLockOperation } from './lock-operation';
import { EVENT_HOLD, parseRetentionMode, pastRetention } from './version-lock';

const SHAPE = elements({
  Mode: ANY_TEXT,
  RetainUntilDate: ANY_TEXT,
  EventHold: EVENT_HOLD,
  EventHoldDuration: EVENT_HOLD,
});

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObjectRetention.html */
export const putObjectRetention = putLockOperation('PutObjectRetention', (root, nowMs) => {
  requireShape(requireRoot(root, 'Retention'), SHAPE);
  if (root.children.length === 0) return { retention: null };
  const mode = parseRetentionMode(childText(root, 'Mode'));
  const date = childText(root, 'RetainUntilDate')?.trim() ?? '';
  const untilMs = parseIsoDate(date);
  if (mode === null || untilMs === null) throw malformedXml();
  if (untilMs <= nowMs) throw pastRetention('RetainUntilDate', date);
  return { retention: { mode, untilMs } };
});
