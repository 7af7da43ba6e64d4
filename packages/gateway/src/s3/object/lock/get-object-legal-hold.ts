import { isHeld, textElement, xmlDocument } from '@azimuth/s3-protocol';

import { getLockOperation } from './lock-operation';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObjectLegalHold.html */
export const getObjectLegalHold = getLockOperation('GetObjectLegalHold', (lock) => {
  if (lock.legalHold === undefined) return null;
  return xmlDocument('LegalHold', [textElement('Status', isHeld(lock) ? 'ON' : 'OFF')]);
});
