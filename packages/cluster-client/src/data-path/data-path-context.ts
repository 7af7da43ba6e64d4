import type { Clock, Logger, Random } from '@azimuth/common';
import type { Codec } from '@azimuth/erasure';
import type { BlobId, ZoneId } from '@azimuth/placement';
import { newBlobId } from '@azimuth/records';
import type { BlobRef } from '@azimuth/records';

import type { StorageClient } from '../storage/storage-client';
import type { ClusterView } from '../view/cluster-view';
import type { BlobDiscarder } from './blob-discarder';
import type { BodyMemory } from './body-memory';
import type { ReadPacing } from './read-pacing';

export interface DataPathOptions {
  readonly view: ClusterView;
  readonly storage: StorageClient;
  /** Its memory holds the bodies in flight; see `BodyMemory`. */
  readonly codec: Codec;
  /** How many transfers the descriptors of this process allow at a time. Default: no limit. */
  readonly transfersMax?: number | undefined;
  readonly clock: Clock;
  /**
   * The time in the ids of new blobs; by default that of `clock`. Backups and the search for
   * orphans rely on it. Signatures keep the clock of a gateway right, but not that of another role.
   */
  readonly blobTimeMs?: (() => number) | undefined;
  readonly random: Random;
  readonly logger: Logger;
  /** Zone of this process. Its shards are read first. */
  readonly zone: ZoneId;
  /** Called when a read found a missing or corrupt shard. Must return at once; may drop reports. */
  readonly onShardDamaged?: ((blob: BlobRef, shardIndex: number) => void) | undefined;
}

/** The dependencies that reading and writing share. */
export interface DataPathContext extends DataPathOptions {
  readonly memory: BodyMemory;
  readonly discarder: BlobDiscarder;
  readonly pacing: ReadPacing;
}

export function nextBlobId(
  { blobTimeMs, clock, random }: DataPathOptions,
  indexSlot: number,
): BlobId {
  return newBlobId(indexSlot, blobTimeMs?.() ?? clock.wallMs(), random);
}
