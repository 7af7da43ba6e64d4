import type { Clock, Logger, Random } from '@azimuth/common';
import type { Codec } from '@azimuth/erasure';
import type { BlobId, ZoneId } from '@azimuth/placement';
import { newBlobId } from '@azimuth/records';
import type { BlobRef } from '@azimuth/records';

import type { StorageClient } from '../storage/storage-client';
import type { ClusterView } from '../view/cluster-view';
import type { BlobDiscarder } from './blob-discarder';
import type { BodyMemory } from './body-memory';
import type { ReadHedging } from './read-hedging';

export interface DataPathOptions {
  readonly view: ClusterView;
  readonly storage: StorageClient;
  /** The erasure codec. Its memory also buffers the data of uploads and downloads. */
  readonly codec: Codec;
  /** Most concurrent transfers that the file descriptor limit allows. Default: no limit. */
  readonly transfersMax?: number | undefined;
  readonly clock: Clock;
  /**
   * The creation time to put in new blob ids. Backups and garbage collection rely on it. Default:
   * `clock`, which is safe only on a gateway, where signed requests fail if it is 15 minutes off.
   */
  readonly blobTimeMs?: (() => number) | undefined;
  readonly random: Random;
  readonly logger: Logger;
  /** Zone of this process. Its shards are read first. */
  readonly zone: ZoneId;
  /** Called when a read found a missing or corrupt shard. Must return at once; may drop reports. */
  readonly onShardDamaged?: ((blob: BlobRef, shardIndex: number) => void) | undefined;
}

export interface DataPathContext extends DataPathOptions {
  readonly memory: BodyMemory;
  readonly discarder: BlobDiscarder;
  readonly hedging: ReadHedging;
}

export function nextBlobId(
  { blobTimeMs, clock, random }: DataPathOptions,
  indexSlot: number,
): BlobId {
  return newBlobId(indexSlot, blobTimeMs?.() ?? clock.wallMs(), random);
}
