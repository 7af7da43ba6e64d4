import { randomInt } from 'node:crypto';

import type { Random } from '../random';
import { secureBytes } from './secure-bytes';

/** The entropy of the operating system. */
export const systemRandom: Random = {
  next: () => Math.random(),
  below: (limit) => randomInt(limit),
  bytes: secureBytes,
};
