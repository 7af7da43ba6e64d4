import {
  systemClock,
  systemFiles,
  systemNetwork,
  systemProcess,
  systemRandom,
} from '@azimuth/common';
import { systemRpc } from '@azimuth/rpc';

import type { Host } from '../host';

/** The real machine, through Node.js. */
export const systemHost: Host = {
  clock: systemClock,
  random: systemRandom,
  process: systemProcess,
  files: systemFiles,
  network: systemNetwork,
  rpc: systemRpc,
};
