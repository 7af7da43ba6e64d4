import type { Clock, Logger, Process, Random } from '@azimuth/common';

import type { Disk } from '../disk/disk';
import type { DiskIdentity } from '../disk/disk-identity';
import type { DiskQueue } from '../disk/disk-queue';
import type { DiskSpaceOptions } from '../disk/disk-space';
import type { IndexBackend } from '../index/index-backend';
import type { StoreObserver } from './store-observer';
import type { UpkeepLimits } from './store-upkeep';

/** The dependencies and limits of the store of one disk. */
export interface SegmentStoreOptions {
  readonly disk: Disk;
  readonly identity: DiskIdentity;
  readonly indexBackend: IndexBackend;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly observer: StoreObserver;
  readonly space: DiskSpaceOptions;
  /** A shared segment is sealed when it reaches this size. */
  readonly segmentBytesMax: number;
  /** Larger shards get their own segment. */
  readonly ownSegmentAboveBytes: number;
  /** The queue of `disk`, if it has one. The index shares it. */
  readonly queue?: DiskQueue;
  /** Without it, the store assumes that descriptors never run out. */
  readonly process?: Pick<Process, 'hasSpareDescriptors'>;
  /** Limit of the cached descriptors of segments. */
  readonly openFilesMax?: number;
  readonly upkeep?: UpkeepLimits;
  /** True rebuilds the index from all segments. */
  readonly isIndexDamaged?: boolean;
  /** The owner must then close this store, and open a new one with `isIndexDamaged`. */
  readonly onIndexDamaged?: () => void;
  /** The index has space and descriptors again. The owner must open the store again. */
  readonly onSpaceFreed?: () => void;
}
