/**
 * The simulator's synchronous replacement for `common/src/adapters/gzip.ts`. Asynchronous zlib runs
 * on real threads, whose timing would make a simulation nondeterministic.
 */
import { gunzipSync, gzipSync } from 'node:zlib';

import type * as common from '@azimuth/common';

export const gzip: typeof common.gzip = (plain) => Promise.resolve(gzipSync(plain));

export const gunzip: typeof common.gunzip = (packed, limits) =>
  new Promise((resolve) => resolve(gunzipSync(packed, limits)));

export function openGzipWriter(): common.GzipWriter {
  let plain = '';
  return {
    write(text) {
      plain += text;
      return Promise.resolve();
    },
    plainBytes: () => Buffer.byteLength(plain),
    finish: () => gzip(plain),
  };
}
