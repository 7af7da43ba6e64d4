import { indexGroupsOf } from '@azimuth/clients';
import type { ClusterView, MetadataClient, StorageClient } from '@azimuth/clients';
import type { Clock, FairSemaphore, Logger, Pace, Random, Throttle } from '@azimuth/common';
import type { DataPath } from '@azimuth/data-path';
import type { ObjectKeys } from '@azimuth/encryption';
import type { Codec } from '@azimuth/erasure';

import type { CuratorMetrics } from './curator-metrics';
import type { RepairProgress } from './repair/repair-progress';
import type { StorageControl } from './storage-control';

/** Settings of the jobs. Only tests may lower the ages. */
export interface CuratorSettings {
  /** Garbage is kept for this time, so that readers with an old manifest can finish. */
  readonly garbageGraceMs: number;
  /** An unreferenced blob younger than this may still be committed. */
  readonly orphanAgeMinMs: number;
  /** A commit may still refer to a group that was sealed more recently than this. */
  readonly sealedAgeMinMs: number;
  /** If a bucket deletion takes longer than this, its gateway has abandoned it. */
  readonly bucketDeletionAgeMinMs: number;
  /**
   * An unreferenced blob younger than this may belong to a running write, so its disk must not
   * leave yet.
   */
  readonly leavingAgeMinMs: number;
  /** Maximum time between two full listings of a group. */
  readonly reconcileIntervalMs: number;
}

/** The dependencies of the jobs. All side effects of a job go through this object. */
export interface CuratorContext {
  readonly metadata: MetadataClient;
  readonly storage: StorageClient;
  readonly control: StorageControl;
  readonly view: ClusterView;
  readonly codec: Codec;
  /** For transitions. It has its own memory, so that they never delay a repair. */
  readonly dataPath: DataPath;
  readonly keys: ObjectKeys;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: CuratorMetrics;
  readonly throttle: Throttle;
  /** Limits the repair traffic of the whole cluster. */
  readonly repairPace: Pace;
  readonly progress: RepairProgress;
  /** The zone of this curator. */
  readonly zone: string;
  /** The name of this curator as the holder of the lease. */
  readonly holder: string;
  /** Limits the stripes in the codec's memory. */
  readonly rebuilds: FairSemaphore;
  readonly settings: CuratorSettings;
  /**
   * The metadata leader's clock at the last renewal of the lease, so it is never ahead of the
   * leader. Jobs compute the ages of blobs with this clock, because this machine's clock may jump.
   */
  leaderNowMs(): number;
  /** Aborts when the lease is lost, the job is paused or the process stops. */
  readonly signal: AbortSignal;
}

/** All index groups of the cluster. */
export function indexGroups(context: CuratorContext): readonly string[] {
  return indexGroupsOf(context.view.map());
}
