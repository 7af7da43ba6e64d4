import type { Clock, Logger, Process, Random } from '@azimuth/common';

import type { Disk } from '../disk/disk';
import type { DiskIdentity } from '../disk/disk-identity';
import type { DiskQueue } from '../disk/disk-queue';
import type { DiskSpaceOptions } from '../disk/disk-space';
import type { IndexBackend } from '../index/index-backend';
import type { MaintenanceLimits } from './store-maintenance';
import type { StoreObserver } from './store-observer';

export interface SegmentStoreOptions {
  readonly disk: Disk;
  readonly identity: DiskIdentity;
  readonly indexBackend: IndexBackend;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly observer: StoreObserver;
  readonly space: DiskSpaceOptions;
  /** A segment file that holds many shards is closed to writes when it reaches this size. */
  readonly segmentBytesMax: number;
  /** Shards above this size are stored in a segment file of their own. */
  readonly ownSegmentAboveBytes: number;
  /** The I/O queue that limits `disk`, if any. Index operations go through it too. */
  readonly queue?: DiskQueue;
  /** Reports whether file descriptors are available. If absent, they are assumed to be. */
  readonly process?: Pick<Process, 'hasSpareDescriptors'>;
  /** Maximum number of cached segment file descriptors. */
  readonly openFilesMax?: number;
  readonly maintenance?: MaintenanceLimits;
  /** True rebuilds the index from all segments. */
  readonly isIndexCorrupt?: boolean;
  /** Called on index corruption. The owner must reopen the store with `isIndexCorrupt`. */
  readonly onIndexCorrupt?: () => void;
  /** Asks to reopen a store that ran out of space or file descriptors, now that some are free. */
  readonly onSpaceFreed?: () => void;
}
