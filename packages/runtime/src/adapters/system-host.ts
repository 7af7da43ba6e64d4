import {
  systemClock,
  systemFiles,
  systemNetwork,
  systemProcess,
  systemRandom,
} from '@azimuth/common';
import { systemKv } from '@azimuth/kv';
import { systemRpc } from '@azimuth/rpc';

import type { Host } from '../host';

/** The real machine, through Node.js. */
export const systemHost: Host = {
  clock: systemClock,
  random: systemRandom,
  process: systemProcess,
  files: systemFiles,
  kv: systemKv,
  network: systemNetwork,
  rpc: systemRpc,
};
