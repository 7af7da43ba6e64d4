import {
  awaitedRootKey,
  awaitedView,
  createDataPath,
  ObjectKeys,
  watchRootKey,
} from '@azimuth/cluster-client';
import { BEAT_MS, FairSemaphore, Pace, Throttle } from '@azimuth/common';
import type { FileSystem, NetworkContext, Service } from '@azimuth/common';
import { createCodec } from '@azimuth/erasure';
import { createJobMetrics, JobRunner, Lease, OnCallGroup } from '@azimuth/runtime';
import type { Job, JobHost, NodeHost } from '@azimuth/runtime';
import type { Registry } from 'prom-client';

import { BackupHolds } from './backups/backup-holds';
import type { CuratorConfig } from './curator-config';
import type { CuratorContext } from './curator-context';
import { curatorJobs, SHARED_JOBS } from './curator-jobs';
import { createCuratorMetrics } from './curator-metrics';
import { RepairProgress } from './repair/repair-progress';
import { WINDOW_BYTES } from './shards/blob-shards';

type Clients =
  'metadata' | 'view' | 'storage' | 'control' | 'clock' | 'random' | 'logger' | 'backups';
type CuratorParts = Pick<CuratorContext, Clients> &
  NetworkContext & {
    readonly files: FileSystem;
    readonly registry: Registry;
  };

/**
 * Arena windows for one rebuild or copy: all shards of the source and of the copy, for profiles
 * with up to 12 shards. Wider profiles may find the arena full and are retried.
 */
const WINDOWS_PER_REBUILD = 24;
const REBUILDS_WAITING_MAX = 1_024;
const TRANSITION_MEMORY_BYTES = 256 * 1024 * 1024;
/** In a quiet cluster, only time and the scrubbers make new work. */
const QUIET_INTERVAL_MS = 6_000;

/**
 * Serves the admin port, keeps the lease, and runs the jobs while the lease is held. Without the
 * lease, it helps with the shared jobs when it is called. The caller owns the objects in `parts`
 * and must close them after `close`.
 */
export async function startCurator(
  config: CuratorConfig,
  parts: CuratorParts,
  nodeHost: NodeHost,
): Promise<Service> {
  const { metadata, view, clock, logger, registry } = parts;
  const metrics = createCuratorMetrics(registry);
  const lease = new Lease({ metadata, clock, logger, name: 'curator', holder: config.nodeId });
  const keys = new ObjectKeys(config, parts);
  const { rootKey } = keys.kms.keyring;
  // Transitions need the root key. Repair does not, so a curator without it may still lead.
  const isFit = (): boolean => rootKey.isComplete || lease.isHeld;
  const onCall = new OnCallGroup({ ...parts, name: 'curator', nodeId: config.nodeId, isFit });
  const shared: Omit<CuratorContext, 'signal'> = {
    ...parts,
    metrics,
    codec: createCodec({ arenaBytes: config.arenaBytes }),
    dataPath: createDataPath({
      ...parts,
      zone: config.zone,
      blobTimeMs: () => (lease.isHeld ? lease : onCall).leaderNowMs,
      codec: createCodec({ arenaBytes: TRANSITION_MEMORY_BYTES }),
    }),
    keys,
    throttle: new Throttle(clock, config.tranquility),
    repairPace: new Pace(clock, {
      bytesPerSecond: config.repairBytesPerSecond,
      operationsPerSecond: config.repairOperationsPerSecond,
    }),
    progress: new RepairProgress(),
    share: onCall.leaderShare,
    holds: new BackupHolds(parts),
    zone: config.zone,
    holder: config.nodeId,
    rebuilds: new FairSemaphore({
      permits: Math.max(1, Math.floor(config.arenaBytes / (WINDOW_BYTES * WINDOWS_PER_REBUILD))),
      waitingMax: REBUILDS_WAITING_MAX,
    }),
    settings: config,
    ...clocksOf(lease),
  };
  const stopped = new AbortController();
  const jobMetrics = createJobMetrics('curator', registry);
  const quiet = { isQuiet: () => view.isQuiet === true, intervalMs: QUIET_INTERVAL_MS };
  // Jobs on one beat also share a ReadIndex round.
  const host = { ...parts, jobMetrics, quiet, beatMs: BEAT_MS };
  const lead = async (term: AbortSignal): Promise<void> => {
    metrics.isLeader.set(1);
    shared.progress.forget();
    const jobs = curatorJobs(shared).map((job) => (isShared(job) ? onCall.watch(job) : job));
    await new JobRunner(jobs, host).run(term);
    metrics.isLeader.set(0);
    forgetLeaderGauges(metrics);
  };
  const admin = await nodeHost.serveAdmin(
    { registry, whyNotReady: () => awaitedRootKey(rootKey) ?? awaitedView(view) },
    config,
  );
  const keeping = lease.keep(lead, { clock, logger }, stopped.signal);
  const helping = onCall.keep(helpOf(shared, { onCall, lease, host }), stopped.signal);
  const stopWatching = watchRootKey(rootKey, { ...parts, role: 'curator', nodeId: config.nodeId });
  logger.info({ adminPort: admin.port }, 'curator started');
  return {
    async close() {
      stopWatching();
      stopped.abort();
      await Promise.all([keeping, helping]);
      await admin.close();
    },
  };
}

/** The next holder of the lease exports these. Our last values would keep an alert firing. */
function forgetLeaderGauges({ replication, backup, lifecycle }: CuratorContext['metrics']): void {
  for (const gauge of Object.values(replication)) gauge.reset();
  for (const gauge of Object.values(backup)) gauge.remove();
  lifecycle.lagSeconds.reset();
}

function isShared({ name }: Job): boolean {
  return SHARED_JOBS.includes(name);
}

/** A helper sees only its part of the work, so it keeps its counts apart from those of a leader. */
function helpOf(
  leading: Omit<CuratorContext, 'signal'>,
  { onCall, lease, host }: { onCall: OnCallGroup; lease: Lease; host: JobHost },
): Parameters<OnCallGroup['keep']>[0] {
  const context = {
    ...leading,
    share: onCall.helperShare,
    progress: new RepairProgress(),
    holds: new BackupHolds(leading),
    leaderNowMs: () => onCall.leaderNowMs,
    trustedNowMs: () => onCall.trustedNowMs,
  };
  return {
    isLeader: () => lease.isHeld,
    onNewShare: () => context.holds.forgetGarbage(),
    async run(term) {
      const jobs = curatorJobs(context).filter(isShared);
      await new JobRunner(
        jobs.map((job) => onCall.watch(job)),
        host,
      ).run(term);
      context.metrics.lifecycle.lagSeconds.reset();
    },
  };
}

function clocksOf(lease: Lease) {
  return {
    leaderNowMs: () => lease.leaderNowMs,
    trustedNowMs: () => lease.trustedNowMs,
    elapsedMs: () => lease.elapsedMs,
  };
}
