import { awaitedView, Lease, ownProcess } from '@azimuth/clients';
import type { ClusterView, MetadataClient, StorageClient } from '@azimuth/clients';
import { FairSemaphore, Pace } from '@azimuth/common';
import type { Clock, Logger, Random, Service } from '@azimuth/common';
import { createDataPath } from '@azimuth/data-path';
import { awaitedRootKey, ObjectKeys, watchRootKey } from '@azimuth/encryption';
import { createCodec } from '@azimuth/erasure';
import type { Registry } from 'prom-client';

import { runTasks } from './curator';
import type { CuratorConfig } from './curator-config';
import type { CuratorContext } from './curator-context';
import { createCuratorMetrics } from './curator-metrics';
import { RepairProgress } from './repair-progress';
import { Throttle } from './schedules/throttle';
import { WINDOW_BYTES } from './shards/rebuild-shards';
import type { StorageControl } from './storage-control';

export interface CuratorParts {
  readonly metadata: MetadataClient;
  readonly view: ClusterView;
  readonly storage: StorageClient;
  readonly control: StorageControl;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly registry: Registry;
}

export interface CuratorService extends Service {
  readonly adminPort: number;
}

/**
 * Arena windows for one rebuild or copy: all shards of the source and of the copy, for profiles
 * with up to 12 shards. Wider profiles may find the arena full and are retried.
 */
const WINDOWS_PER_REBUILD = 24;
const REBUILDS_WAITING_MAX = 1_024;
const TRANSITION_MEMORY_BYTES = 256 * 1024 * 1024;

/**
 * Serves the admin port, keeps the lease, and runs the tasks while the lease is held. The caller
 * owns the objects in `parts` and must close them after `close`.
 */
export async function startCurator(
  config: CuratorConfig,
  parts: CuratorParts,
  nodeHost = ownProcess(),
): Promise<CuratorService> {
  const { metadata, view, clock, logger, registry } = parts;
  const metrics = createCuratorMetrics(registry);
  const lease = new Lease({ metadata, clock, logger, name: 'curator', holder: config.nodeId });
  const rebuildBytes = WINDOW_BYTES * WINDOWS_PER_REBUILD;
  const shared: Omit<CuratorContext, 'signal'> = {
    ...parts,
    metrics,
    codec: createCodec({ arenaBytes: config.arenaBytes }),
    dataPath: createDataPath({
      ...parts,
      zone: config.zone,
      codec: createCodec({ arenaBytes: TRANSITION_MEMORY_BYTES }),
    }),
    keys: new ObjectKeys(config, parts),
    throttle: new Throttle(clock, config.tranquility),
    repairPace: new Pace(clock, {
      bytesPerSecond: config.repairBytesPerSecond,
      operationsPerSecond: config.repairOperationsPerSecond,
    }),
    progress: new RepairProgress(),
    zone: config.zone,
    holder: config.nodeId,
    rebuilds: new FairSemaphore({
      permits: Math.max(1, Math.floor(config.arenaBytes / rebuildBytes)),
      waitingMax: REBUILDS_WAITING_MAX,
    }),
    settings: config,
    leaderNowMs: () => lease.leaderNowMs,
  };
  const stopped = new AbortController();
  const work = new LeasedWork(shared);
  const { rootKey } = shared.keys.kms.keyring;
  const admin = await nodeHost.serveAdmin(
    { registry, whyNotReady: () => awaitedRootKey(rootKey) ?? awaitedView(view) },
    config,
  );
  const keeping = lease.keep((isHeld) => {
    metrics.isLeader.set(isHeld ? 1 : 0);
    if (isHeld) work.start();
    else work.stop();
  }, stopped.signal);
  const stopWatching = watchRootKey(rootKey, { ...parts, role: 'curator', nodeId: config.nodeId });
  logger.info({ adminPort: admin.port }, 'curator started');
  return {
    adminPort: admin.port,
    async close() {
      stopWatching();
      stopped.abort();
      await keeping;
      await work.ended;
      await admin.close();
    },
  };
}

/**
 * Runs the tasks while the lease is held. After a new acquisition, the tasks start only when all
 * earlier ones have ended.
 */
class LeasedWork {
  readonly #shared: Omit<CuratorContext, 'signal'>;
  #holding = new AbortController();
  #ended: Promise<void> = Promise.resolve();

  constructor(shared: Omit<CuratorContext, 'signal'>) {
    this.#shared = shared;
  }

  /** Resolves when no task runs. Rejects with a failed assertion, which must end the process. */
  get ended(): Promise<void> {
    return this.#ended;
  }

  start(): void {
    const holding = new AbortController();
    this.#holding = holding;
    this.#ended = this.#ended.then(() => runTasks({ ...this.#shared, signal: holding.signal }));
  }

  stop(): void {
    this.#holding.abort();
  }
}
