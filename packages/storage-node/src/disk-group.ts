import { hasCode, listenHostOf, startService, StoreError, withPatience } from '@azimuth/common';
import type { Service } from '@azimuth/common';
import { isLockedError } from '@azimuth/kv';
import type { NodeRuntime } from '@azimuth/runtime';
import type { Registry } from 'prom-client';

import { DiskKeeper } from './disk-keeper';
import type { DiskReport, Opening } from './disk-keeper';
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

/** Open disks that serve their shards: in this process, or spread over workers. */
export interface DiskGroup extends Service {
  readonly bulkPort: number;
  /** The disks that have opened. */
  disks(): readonly DiskReport[];
  readonly calls: DiskCalls;
  readonly registry: Registry;
  /** Returns what some disks wait for; null when all serve. */
  whyNotReady(): string | null;
  /** Lets the uploads end. Never rejects. */
  drain(): Promise<void>;
}

/** A node starts without a disk that takes longer to open. The disk joins it later. */
const OPEN_WAIT_MS = 10_000;
/** A stop waits this long for a disk. After a stop without it, its next start reads the tail. */
const CLOSE_WAIT_MS = { serving: 30_000, down: 1_000 };

/**
 * Opens `diskPaths` in this process, side by side. It goes on without a disk that fails or hangs.
 *
 * @throws StoreError for a disk of another owner or process, and for a new one that does not open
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
    const keepers = await keepDisks({ ...wiring, settings, metrics, serve }, onClose);
    registerDownGauge(metrics.registry, keepers);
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
      disks: () => keepers.flatMap(([, keeper]) => keeper.report() ?? []),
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

async function keepDisks(
  parts: DiskParts & Pick<DiskWiring, 'nodeHost'>,
  onClose: (close: () => Promise<unknown>) => void,
): Promise<(readonly [path: string, DiskKeeper])[]> {
  const { settings, clock, logger } = parts;
  const { closingDisks } = parts.nodeHost.local;
  const keepers = settings.diskPaths.map((path) => {
    const earlier = closingDisks.get(path);
    const open = async (opening: Opening) => {
      await earlier;
      return openDisk(path, parts, opening);
    };
    return [path, new DiskKeeper({ ...parts, path, open })] as const;
  });
  const close = async ([path, keeper]: (typeof keepers)[number]): Promise<void> => {
    const waitMs = CLOSE_WAIT_MS[keeper.isServing ? 'serving' : 'down'];
    const closed = keeper.close();
    await withPatience(closed, waitMs, clock).catch(() => {
      logger.error({ path }, 'a disk does not close; going on without it');
      closingDisks.set(path, closed);
    });
  };
  onClose(() => Promise.all(keepers.map(close)));
  const wait = ([path, keeper]: (typeof keepers)[number]): Promise<void> =>
    withPatience(keeper.firstAttempt, OPEN_WAIT_MS, clock).catch((error: unknown) => {
      if (hasCode(error, 'TIMEOUT'))
        logger.warn({ path }, 'a disk is slow to open; it is down until then');
      else if (isWrongDisk(error) || isLockedError(error) || !settings.usedDiskPaths.includes(path))
        throw error;
    });
  // All attempts end first, so that a refused start leaves nothing open.
  const waits = keepers.map(wait);
  await Promise.allSettled(waits);
  await Promise.all(waits);
  return keepers;
}
