import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';

import type { NodeRuntime } from '@azimuth/clients';
import { CrashLoopDetector, listenHostOf, startService, StoreError } from '@azimuth/common';
import type { Service } from '@azimuth/common';
import { JobRunner } from '@azimuth/jobs';
import type { Registry } from 'prom-client';

import { BackupDisk } from './backups/backup-disk';
import { openDiskIdentity, readDiskIdentity } from './disk/disk-identity';
import { faultyDisk, limitedDisk } from './disk/wrapped-disk';
import { FileDisk } from './disk/file-disk';
import { LevelIndexBackend } from './index/index-backend';
import { RepairService } from './repair/repair-service';
import { Scrubber } from './scrubber/scrubber';
import { BulkSessions } from './server/bulk-sessions';
import type { SessionSecret } from './server/bulk-sessions';
import type { DiskCalls } from './server/disk-calls';
import { startShardServer } from './server/shard-server';
import { diskCalls } from './server/storage-service';
import type { ServedDisk } from './server/storage-service';
import type { StorageConfig } from './storage-config';
import { createStorageMetrics } from './storage-metrics';
import type { StorageMetrics } from './storage-metrics';
import { openStoreOf } from './store/open-store';
import type { SegmentStore, SegmentStoreOptions } from './store/segment-store';

export interface DiskWiring extends Omit<NodeRuntime, 'local' | 'registry' | 'onClose'> {
  readonly secret: SessionSecret;
  /** Called when an index is damaged. Opening the disks again rebuilds it. */
  readonly onIndexDamaged?: () => void;
}

/** Open disks that serve their shards: in this process, or spread over workers. */
export interface DiskGroup extends Service {
  readonly bulkPort: number;
  readonly disks: readonly {
    readonly path: string;
    readonly store: Pick<SegmentStore, 'diskId' | 'statistics'>;
  }[];
  readonly calls: DiskCalls;
  readonly registry: Registry;
  /** Returns what some disks wait for; null when all serve. */
  whyNotReady(): string | null;
  /** Lets the uploads end. Never rejects. */
  drain(): Promise<void>;
}

interface RunningDisk extends ServedDisk {
  readonly path: string;
  readonly scrubber: Scrubber;
  readonly starts: CrashLoopDetector;
}

const MAINTENANCE_INTERVAL_MS = 1000;

/** Opens `diskPaths` in this process. @throws StoreError if any disk cannot be opened */
export function openDiskGroup(settings: StorageConfig, wiring: DiskWiring) {
  const { nodeHost, secret, clock, random, logger } = wiring;
  const disks = new Map<string, RunningDisk>();
  const metrics = createStorageMetrics(disks);
  return startService(async (onClose) => {
    for (const path of settings.diskPaths) {
      const disk = await openDisk(path, settings, wiring, metrics);
      disks.set(disk.store.diskId, disk);
      onClose(async () => {
        await disk.store.close();
        disk.starts.reset();
      });
    }
    const stores = new Map([...disks].map(([diskId, { store }]) => [diskId, store]));
    const { seen } = nodeHost.local;
    const parts = { ...settings, ...wiring, host: listenHostOf(settings), stores, seen };
    const self = nodeHost.worker && { ...settings, incarnation: secret.generation };
    const repair = new RepairService({ ...parts, self, onTraffic: metrics.onRepairTraffic });
    onClose(() => repair.close());
    const { uploads, ...bulk } = await startShardServer({
      ...parts,
      sessions: new BulkSessions(secret, clock, random),
      mode: settings.bulkMode,
      port: settings.bulkPort,
      repairPace: repair.pace,
      clientLoad: repair.clientLoad,
      sum: (request) => repair.sum(request),
      onTraffic: metrics.onTraffic,
    });
    onClose(() => bulk.close());
    nodeHost.local.storage.set(settings.nodeId, bulk.local);
    onClose(() => nodeHost.local.storage.delete(settings.nodeId));
    for (const { scrubber, store } of disks.values()) {
      scrubber.start();
      onClose(() => scrubber.stop());
      // Each disk has its own runner, so that one which hangs does not stop the others.
      const run = (): Promise<void> => store.maintain();
      const job = { name: 'maintenance', intervalMs: MAINTENANCE_INTERVAL_MS, run };
      const jobs = new JobRunner([job], {
        clock,
        beatMs: MAINTENANCE_INTERVAL_MS,
        logger: logger.child({ diskId: store.diskId }),
      });
      jobs.start();
      onClose(() => jobs.close());
    }
    return {
      bulkPort: bulk.port,
      disks: [...disks.values()],
      calls: diskCalls({ ...parts, disks, repair, uploads }),
      registry: metrics.registry,
      whyNotReady: () => null,
      async drain() {
        await uploads.drained(settings.shardDrainMs);
        logger.info({ uploadsLeft: uploads.count }, 'storage node stops');
      },
    } satisfies Omit<DiskGroup, 'close'>;
  });
}

async function openDisk(
  path: string,
  settings: StorageConfig,
  wiring: DiskWiring,
  metrics: StorageMetrics,
): Promise<RunningDisk> {
  const { clock, random, logger, faults } = wiring;
  await mkdir(path, { recursive: true });
  const fileDisk = new FileDisk(path);
  const disk = limitedDisk(faults === null ? fileDisk : faultyDisk(fileDisk, { faults, clock }));
  const identity = await openDiskIdentity(disk, settings, random);
  const { diskId } = identity;
  const { lowSpaceBytes, diskCapacityBytes: capacityBytes } = settings;
  const backups: BackupDisk = new BackupDisk(diskId, path, async () => {
    const statistics = store.statistics();
    // Without its mount, the directory is on another file system, which backups must not fill.
    if ((await readDiskIdentity(disk))?.diskId !== diskId)
      throw new StoreError('DISK_UNKNOWN', { diskId });
    const leftBytes = (capacityBytes ?? Infinity) - statistics.usedBytes - backups.usedBytes;
    const freeBytes = Math.min((await disk.freeSpace()).freeBytes, leftBytes) - lowSpaceBytes;
    return { capacityBytes: statistics.capacityBytes, freeBytes };
  });
  const options: SegmentStoreOptions = {
    ...settings,
    ...wiring,
    disk,
    identity,
    indexBackend: new LevelIndexBackend(join(path, 'index')),
    observer: metrics.observerOf(diskId),
    space: { lowSpaceBytes, capacityBytes, otherBytes: () => backups.usedBytes },
  };
  const starts = new CrashLoopDetector(join(path, 'index.starts'), { clock, logger });
  const store = await openStoreOf(options, starts, () => metrics.onIndexDiscarded(diskId));
  const pace = {
    periodMs: settings.scrubPeriodMs,
    floorBytesPerSecond: settings.scrubFloorBytesPerSecond,
    capBytesPerSecond: settings.scrubCapBytesPerSecond,
  };
  const scrubber = new Scrubber(store, { pace, disk, clock, logger });
  logger.info({ diskId, path, ...store.statistics() }, 'disk opened');
  return { path, store, backups, scrubber, starts };
}
