import { join } from 'node:path';

import type { FaultSource, FileSystem } from '@azimuth/common';
import { ReserveFile } from '@azimuth/common';

import type { Volume } from './volume-reserve';

const RESERVE_NAME = 'reserve';

/** The {@link Volume} of a directory. Creates the directory when it does not exist. */
export function openFileVolume(
  files: FileSystem,
  directory: string,
  faults: FaultSource | null,
): Volume {
  files.mkdirSync(directory, { recursive: true });
  const file = new ReserveFile(files, join(directory, RESERVE_NAME));
  return {
    async space() {
      const space = await files.freeSpace(directory);
      return faults?.current().isDiskFull === true ? { ...space, freeBytes: 0 } : space;
    },
    hold: (sizeBytes, limitBytes) => file.fill(sizeBytes, limitBytes),
    release: (sizeBytes) => file.release(sizeBytes),
  };
}
