import {
  hasCode,
  listenHostOf,
  startService,
  StoreError,
  withPauseAwareTimeout,
} from '@azimuth/common';
import type { Service } from '@azimuth/common';
import { isLockedError } from '@azimuth/kv';
import type { NodeRuntime } from '@azimuth/runtime';
import type { Registry } from 'prom-client';

import { DiskSupervisor } from './disk-supervisor';
import type { DiskReport, Opening } from './disk-supervisor';
import { isWrongDisk } from './disk/disk-identity';
import { openDisk } from './open-disk';
import type { DiskParts } from './open-disk';
import { RepairService } from './repair/repair-service';
import { BulkSessions } from './server/bulk-sessions';
import type { SessionSecret } from './server/bulk-sessions';
import type { DiskCalls } from './server/disk-calls';
import { startShardServer } from './server/shard-server';
import { diskCalls } from './server/storage-service';
import type { ServedDisk } from './server/storage-service';
import type { StorageConfig } from './storage-config';
import { createStorageMetrics, registerDownGauge } from './storage-metrics';
import type { SegmentStore } from './store/segment-store';

export interface DiskWiring extends Omit<NodeRuntime, 'local' | 'registry' | 'onClose'> {
  readonly secret: SessionSecret;
}

/** A storage node's open disks, served either by this process or by several workers. */
export interface DiskGroup extends Service {
  readonly bulkPort: number;
  disks(): readonly DiskReport[];
  readonly calls: DiskCalls;
  readonly registry: Registry;
  /** Returns why some disks are not serving yet; null when all are. */
  whyNotReady(): string | null;
  /** Waits for running uploads to finish, up to `shardDrainMs`. Never rejects. */
  drain(): Promise<void>;
}

/** How long startup waits for a disk to open. A slower disk joins later. */
const OPEN_WAIT_MS = 10_000;
/** How long shutdown waits for a disk to close. If it times out, startup runs crash recovery. */
const CLOSE_WAIT_MS = { serving: 30_000, down: 1_000 };

/**
 * Opens `diskPaths` concurrently in this process. Skips a previously used disk that fails or hangs.
 *
 * @throws StoreError if a new disk does not open, or any disk belongs to another owner or process
 */
export function openDiskGroup(settings: StorageConfig, wiring: DiskWiring) {
  const { nodeHost, secret, random, logger } = wiring;
  const disks = new Map<string, ServedDisk>();
  const stores = new Map<string, SegmentStore>();
  const metrics = createStorageMetrics(disks);
  const serve = (disk: ServedDisk): (() => void) => {
    const { diskId } = disk.store;
    if (disks.has(diskId)) throw new StoreError('ALREADY_EXISTS', { diskId });
    disks.set(diskId, disk);
    stores.set(diskId, disk.store);
    return () => [disks, stores].forEach((each) => each.delete(diskId));
  };
  return startService(async (onClose) => {
    const supervisors = await superviseDisks({ ...wiring, settings, metrics, serve }, onClose);
    registerDownGauge(metrics.registry, supervisors);
    const { seen } = nodeHost.local;
    const parts = { ...settings, ...wiring, host: listenHostOf(settings), stores, seen };
    const self = nodeHost.worker && { ...settings, incarnation: secret.generation };
    const repair = new RepairService({ ...parts, self, onTraffic: metrics.onRepairTraffic });
    onClose(() => repair.close());
    const { uploads, ...bulk } = await startShardServer({
      ...parts,
      sessions: new BulkSessions(secret, wiring.process.machineClock, random),
      mode: settings.bulkMode,
      port: settings.bulkPort,
      repairLimiter: repair.limiter,
      clientLoad: repair.clientLoad,
      sum: (request) => repair.sum(request),
      onTraffic: metrics.onTraffic,
    });
    onClose(() => bulk.close());
    nodeHost.local.storage.set(settings.nodeId, bulk.local);
    onClose(() => nodeHost.local.storage.delete(settings.nodeId));
    return {
      bulkPort: bulk.port,
      stores,
      disks: () => supervisors.flatMap(([, supervisor]) => supervisor.report() ?? []),
      calls: diskCalls({ ...parts, disks, repair, uploads }),
      registry: metrics.registry,
      whyNotReady: () => null,
      async drain() {
        await uploads.drained(settings.shardDrainMs);
        logger.info({ uploadsLeft: uploads.count }, 'storage node stops');
      },
    } satisfies Omit<DiskGroup, 'close'> & { stores: unknown };
  });
}

async function superviseDisks(
  parts: DiskParts & Pick<DiskWiring, 'nodeHost'>,
  onClose: (close: () => Promise<unknown>) => void,
): Promise<(readonly [path: string, DiskSupervisor])[]> {
  const { settings, clock, logger } = parts;
  const { closingDisks } = parts.nodeHost.local;
  const supervisors = settings.diskPaths.map((path) => {
    const earlier = closingDisks.get(path);
    const open = async (opening: Opening) => {
      await earlier;
      return openDisk(path, parts, opening);
    };
    return [path, new DiskSupervisor({ ...parts, path, open })] as const;
  });
  const close = async ([path, supervisor]: (typeof supervisors)[number]): Promise<void> => {
    const waitMs = CLOSE_WAIT_MS[supervisor.isServing ? 'serving' : 'down'];
    const closed = supervisor.close();
    await withPauseAwareTimeout(closed, waitMs, clock).catch(() => {
      logger.error({ path }, 'a disk does not close; going on without it');
      closingDisks.set(path, closed);
    });
  };
  onClose(() => Promise.all(supervisors.map(close)));
  const wait = ([path, supervisor]: (typeof supervisors)[number]): Promise<void> =>
    withPauseAwareTimeout(supervisor.firstAttempt, OPEN_WAIT_MS, clock).catch((error: unknown) => {
      if (hasCode(error, 'TIMEOUT'))
        logger.warn({ path }, 'a disk is slow to open; it is down until then');
      else if (isWrongDisk(error) || isLockedError(error) || !settings.usedDiskPaths.includes(path))
        throw error;
    });
  // Let all attempts settle first, so that a failed startup leaves no disk open.
  const waits = supervisors.map(wait);
  await Promise.allSettled(waits);
  await Promise.all(waits);
  return supervisors;
}
