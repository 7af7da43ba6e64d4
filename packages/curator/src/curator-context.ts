import { indexGroupsOf, WATCH_AGE_MAX_MS } from '@azimuth/cluster-client';
import type {
  BackupContext,
  ClusterView,
  DataPath,
  DiskOpener,
  MetadataClient,
  ObjectKeys,
  StorageClient,
} from '@azimuth/cluster-client';
import { tryAll } from '@azimuth/common';
import type { Clock, FairSemaphore, Logger, Random, RateLimiter, Throttle } from '@azimuth/common';
import type { Codec } from '@azimuth/erasure';
import type { PlacementGroup } from '@azimuth/placement';
import type { WorkShare } from '@azimuth/runtime';

import type { BackupHolds } from './backups/backup-holds';
import type { CuratorConfig } from './curator-config';
import type { CuratorMetrics } from './curator-metrics';
import type { RepairProgress } from './repair/repair-progress';
import type { StorageControl } from './storage-control';

/** The settings that curator jobs read: all durations, and `inlineBytesKept`. */
export type CuratorSettings = Pick<
  CuratorConfig,
  (keyof CuratorConfig & `${string}Ms`) | 'inlineBytesKept'
>;

export interface CuratorContext {
  readonly metadata: MetadataClient;
  readonly storage: StorageClient;
  readonly control: StorageControl;
  readonly view: ClusterView;
  readonly codec: Codec;
  /** Data path for lifecycle transitions. It has its own memory, so it never delays a repair. */
  readonly dataPath: DataPath;
  readonly keys: ObjectKeys;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: CuratorMetrics;
  readonly throttle: Throttle;
  /** Limits the repair traffic that this curator causes. */
  readonly repairLimiter: RateLimiter;
  readonly progress: RepairProgress;
  /** This curator's part of the work that is divided among all curators. */
  readonly share: WorkShare;
  readonly backups: {
    readonly metadata: BackupContext['metadata'];
    readonly openDisks: DiskOpener;
    readonly tranquility: number;
  };
  readonly holds: BackupHolds;
  readonly zone: string;
  /** This curator's lease holder name. */
  readonly holder: string;
  /** Limits concurrent rebuilds and copies to the stripes that fit in the codec's memory. */
  readonly rebuilds: FairSemaphore;
  readonly settings: CuratorSettings;
  /**
   * The metadata leader's clock at the last renewal of the lease. Jobs use it for timestamps and
   * schedules, because this machine's clock may be wrong.
   */
  leaderNowMs(): number;
  /** A lower bound on the true time. All decisions to destroy data use it, so none comes early. */
  trustedNowMs(): number;
  /** Cluster uptime, unaffected by wall clock steps. Backup retention is measured in it. */
  elapsedMs(): number;
  /** Aborts when the lease is lost, the job is paused or the process stops. */
  readonly signal: AbortSignal;
}

export function indexGroups(context: CuratorContext): readonly string[] {
  return indexGroupsOf(context.view.map());
}

/** Runs `task` on each index group in sequence. An error is rethrown after all have run. */
export function forEachIndexGroup(
  context: CuratorContext,
  task: (indexGroup: string) => Promise<unknown>,
): Promise<void> {
  return tryAll(indexGroups(context), 1, async (indexGroup) => {
    context.signal.throwIfAborted();
    await task(indexGroup);
  });
}

/** True if this curator process is the one assigned to move the placement group's data. */
export function ownsGroup({ share }: CuratorContext, { pgId }: { readonly pgId: number }): boolean {
  return share.owns(String(pgId));
}

/** True when our cached cluster map is fresh, and still has this placement group unchanged. */
export function isCurrent({ view }: CuratorContext, group: PlacementGroup): boolean {
  return view.ageMs() <= WATCH_AGE_MAX_MS && view.map().groups.get(group.pgId) === group;
}
