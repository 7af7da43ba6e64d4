import { PAGE_BYTES } from '@azimuth/cluster-client';
import { StoreError } from '@azimuth/common';

import type { ShardId } from '../segment/shard-id';
import type { UploadTarget } from './wire-shard';

/** Discards a repeated shard upload. Its page checksums must equal those stored (`readTable`). */
export function compareTarget(id: ShardId, readTable: () => Promise<Buffer>): UploadTarget {
  const writeBuffer = Buffer.allocUnsafe(PAGE_BYTES);
  return {
    writeBuffer: () => writeBuffer,
    fill: () => undefined,
    commit: async (table) => {
      if (!(await readTable()).equals(table)) throw new StoreError('SHARD_EXISTS', { ...id });
    },
    discard: () => Promise.resolve(),
  };
}
