import { requireRoot, requireSetting } from '@azimuth/s3-protocol';

import { putLockOperation } from './lock-operation';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObjectLegalHold.html */
export const putObjectLegalHold = putLockOperation('PutObjectLegalHold', (root) => {
  const status = requireSetting(requireRoot(root, 'LegalHold'), 'Status', ['ON', 'OFF']);
  return { isHeld: status === 'ON' };
});
