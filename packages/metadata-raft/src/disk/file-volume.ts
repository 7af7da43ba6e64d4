import { mkdirSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { join } from 'node:path';

import type { FaultSource } from '@azimuth/common';
import { ReserveFile, systemFiles } from '@azimuth/common';

import type { Volume } from './volume-reserve';

const RESERVE_NAME = 'reserve';

/** The {@link Volume} of a directory. Creates the directory when it does not exist. */
export function openFileVolume(directory: string, faults: FaultSource | null): Volume {
  mkdirSync(directory, { recursive: true });
  const file = new ReserveFile(systemFiles, join(directory, RESERVE_NAME));
  return {
    async space() {
      const { blocks, bavail, bsize } = await statfs(directory);
      const isFull = faults?.current().isDiskFull === true;
      return { capacityBytes: blocks * bsize, freeBytes: isFull ? 0 : bavail * bsize };
    },
    hold: (sizeBytes, limitBytes) => file.fill(sizeBytes, limitBytes),
    release: (sizeBytes) => file.release(sizeBytes),
  };
}
