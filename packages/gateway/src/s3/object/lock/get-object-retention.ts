import { activeEventHold, retainUntilMs, textElement, xmlDocument } from '@azimuth/s3-protocol';

import { getLockOperation } from './lock-operation';
import { renderPeriod } from './version-lock';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObjectRetention.html */
export const getObjectRetention = getLockOperation('GetObjectRetention', ({ retention }, nowMs) => {
  if (retention === undefined) return null;
  return xmlDocument('Retention', [
    textElement('Mode', retention.mode),
    textElement('RetainUntilDate', new Date(retainUntilMs(retention, nowMs)).toISOString()),
    retention.eventHold === undefined
      ? null
      : textElement('EventHold', retention.eventHold.isOn ? 'ON' : 'OFF'),
    renderPeriod('EventHoldDuration', activeEventHold(retention)),
  ]);
});
