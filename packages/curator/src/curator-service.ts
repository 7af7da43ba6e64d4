import {
  awaitedRootKey,
  awaitedView,
  createDataPath,
  ObjectKeys,
  watchRootKey,
} from '@azimuth/cluster-client';
import { BEAT_MS, FairSemaphore, RateLimiter, Throttle } from '@azimuth/common';
import type { FileSystem, NetworkContext, Service } from '@azimuth/common';
import { createCodec } from '@azimuth/erasure';
import { createJobMetrics, JobOwnership, JobRunner } from '@azimuth/runtime';
import type { Job, JobHost, NodeHost, OwnershipTerm } from '@azimuth/runtime';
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

/** The fields of `CuratorContext` that stay the same when the curator lease changes hands. */
type ProcessContext = Omit<CuratorContext, 'signal' | 'share' | keyof OwnershipTerm['clocks']>;

/**
 * Buffers budgeted per rebuild or blob copy: one per shard, to read 12 shards and write 12. With a
 * wider profile, the operation may run out of buffer memory and is then retried.
 */
const WINDOWS_PER_REBUILD = 24;
const REBUILDS_WAITING_MAX = 1_024;
const TRANSITION_MEMORY_BYTES = 256 * 1024 * 1024;
/** Minimum interval between runs of a job while the cluster is idle (quiesced). */
const QUIESCED_INTERVAL_MS = 6_000;

/**
 * Starts a curator, the node that runs background jobs such as repair. One curator leads, and may
 * share work with the others. The caller closes the dependencies in `parts` after the service.
 */
export async function startCurator(
  config: CuratorConfig,
  parts: CuratorParts,
  nodeHost: NodeHost,
): Promise<Service> {
  const { view, clock, logger, registry } = parts;
  const metrics = createCuratorMetrics(registry);
  const keys = new ObjectKeys(config, parts);
  const { rootKey } = keys.kms.keyring;
  // A curator takes over part of the leader's jobs only if it has the root encryption key, which
  // lifecycle transitions need. Any curator may lead, so that a missing key never stops repair.
  const ownership = new JobOwnership({
    ...parts,
    name: 'curator',
    leader: { holder: config.nodeId },
    member: { holder: config.nodeId, isFit: () => rootKey.isComplete },
  });
  const shared: ProcessContext = {
    ...parts,
    metrics,
    codec: createCodec({ arenaBytes: config.arenaBytes }),
    dataPath: createDataPath({
      ...parts,
      zone: config.zone,
      blobTimeMs: () => ownership.leaderNowMs,
      codec: createCodec({ arenaBytes: TRANSITION_MEMORY_BYTES }),
    }),
    keys,
    throttle: new Throttle(clock, config.tranquility),
    repairLimiter: new RateLimiter(clock, {
      bytesPerSecond: config.repairBytesPerSecond,
      operationsPerSecond: config.repairOperationsPerSecond,
    }),
    progress: new RepairProgress(),
    holds: new BackupHolds(parts),
    zone: config.zone,
    holder: config.nodeId,
    rebuilds: new FairSemaphore({
      permits: Math.max(1, Math.floor(config.arenaBytes / (WINDOW_BYTES * WINDOWS_PER_REBUILD))),
      waitingMax: REBUILDS_WAITING_MAX,
    }),
    settings: config,
  };
  const stopped = new AbortController();
  const jobMetrics = createJobMetrics('curator', registry);
  const quiescence = {
    isQuiesced: () => view.isQuiesced === true,
    intervalMs: QUIESCED_INTERVAL_MS,
  };
  // `beatMs` aligns the jobs' timers, so that their metadata queries share one ReadIndex round.
  const host = { ...parts, jobMetrics, quiescence, beatMs: BEAT_MS };
  const admin = await nodeHost.serveAdmin(
    { registry, whyNotReady: () => awaitedRootKey(rootKey) ?? awaitedView(view) },
    config,
  );
  const running = runJobs(shared, ownership, host, stopped.signal);
  const stopWatching = watchRootKey(rootKey, { ...parts, role: 'curator', nodeId: config.nodeId });
  logger.info({ adminPort: admin.port }, 'curator started');
  return {
    async close() {
      stopWatching();
      stopped.abort();
      await running;
      await admin.close();
    },
  };
}

/** Runs all background jobs while this curator is the leader, and otherwise only `SHARED_JOBS`. */
function runJobs(
  ofLeader: ProcessContext,
  ownership: JobOwnership,
  host: JobHost,
  stop: AbortSignal,
): Promise<void> {
  const { metrics, clock, logger } = ofLeader;
  // The context for when this curator is not the leader. It then sees only part of the repairs and
  // garbage, which must not mix with the cluster-wide state in `ofLeader`.
  const ofMember = {
    ...ofLeader,
    progress: new RepairProgress(),
    holds: new BackupHolds(ofLeader),
  };
  const onRebalance = (): void => ofMember.holds.forgetGarbage();
  const work = async ({ signal, share, clocks }: OwnershipTerm): Promise<void> => {
    const { isLeader } = share;
    metrics.isLeader.set(Number(isLeader));
    if (isLeader) ofLeader.progress.forget();
    else onRebalance();
    const jobs = curatorJobs({ ...(isLeader ? ofLeader : ofMember), ...clocks, share })
      .filter((job) => isLeader || isShared(job))
      .map((job) => (isShared(job) ? ownership.watch(job) : job));
    await new JobRunner(jobs, host).run(signal);
    metrics.isLeader.set(0);
    forgetLeaderGauges(metrics);
  };
  return ownership.run(work, { clock, logger, onRebalance }, stop);
}

/** Clears the gauges that only the leader exports. Stale values would keep an alert firing. */
function forgetLeaderGauges({ replication, backup, lifecycle }: CuratorContext['metrics']): void {
  for (const gauge of Object.values(replication)) gauge.reset();
  for (const gauge of Object.values(backup)) gauge.remove();
  lifecycle.lagSeconds.reset();
}

function isShared({ name }: Job): boolean {
  return SHARED_JOBS.includes(name);
}
