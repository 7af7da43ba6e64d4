import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';

import type { MetadataClient, NodeRuntime } from '@azimuth/clients';
import { CrashLoopDetector, listenHostOf, startService, StoreError } from '@azimuth/common';
import type { Logger, Service } from '@azimuth/common';
import { JobRunner } from '@azimuth/jobs';
import { startRpcServer } from '@azimuth/rpc';

import { BackupDisk } from './backups/backup-disk';
import { openDiskIdentity, readDiskIdentity } from './disk/disk-identity';
import { requireDistinctDisks } from './disk/distinct-disks';
import { faultyDisk } from './disk/faulty-disk';
import { FileDisk } from './disk/file-disk';
import { LevelIndexBackend } from './index/index-backend';
import { NodeMembership } from './node-membership';
import { RepairService } from './repair/repair-service';
import { Scrubber } from './scrubber/scrubber';
import { BulkSessions } from './server/bulk-sessions';
import { startShardServer } from './server/shard-server';
import { storageRegistration } from './server/storage-service';
import type { ServedDisk } from './server/storage-service';
import type { StorageConfig } from './storage-config';
import { createStorageMetrics } from './storage-metrics';
import type { StorageMetrics } from './storage-metrics';
import { openStoreOf } from './store/open-store';
import type { SegmentStore, SegmentStoreOptions } from './store/segment-store';

export interface StorageNodeWiring extends Omit<NodeRuntime, 'local' | 'registry' | 'onClose'> {
  readonly metadata: Pick<MetadataClient, 'root' | 'heartbeat'>;
  /**
   * Called when an index is damaged. The owner must close this node and start a new one, which
   * rebuilds the index.
   */
  readonly onIndexDamaged?: () => void;
}

/** A running storage node and its actual ports. */
export interface StorageNode extends Service {
  readonly bulkPort: number;
  readonly rpcPort: number;
  readonly adminPort: number;
  readonly incarnation: string;
  readonly stores: ReadonlyMap<string, SegmentStore>;
  /** Prepares `close`: sends new requests elsewhere, and lets uploads end. Never rejects. */
  drain(): Promise<void>;
}

interface RunningDisk extends ServedDisk {
  readonly scrubber: Scrubber;
  readonly starts: CrashLoopDetector;
}

const MAINTENANCE_INTERVAL_MS = 1000;

/**
 * Opens the disks, serves their shards, and reports to the root leader.
 *
 * @throws StoreError if any disk is named twice or cannot be opened. If the node started without
 *   one of its disks, the cluster would rebuild all shards of that disk.
 */
export function startStorageNode(
  settings: StorageConfig,
  wiring: StorageNodeWiring,
): Promise<StorageNode> {
  const { nodeHost, clock, random, logger } = wiring;
  const incarnation = random.bytes(8).toString('hex');
  const disks = new Map<string, RunningDisk>();
  const metrics = createStorageMetrics(disks);
  return startService(async (onClose) => {
    await requireDistinctDisks(settings.diskPaths);
    for (const path of settings.diskPaths) {
      const disk = await openDisk(path, settings, wiring, metrics);
      disks.set(disk.store.diskId, disk);
      onClose(async () => {
        await disk.store.close();
        disk.starts.reset();
      });
    }
    const { nodeId, zone, host } = settings;
    const stores = new Map([...disks].map(([diskId, { store }]) => [diskId, store]));
    const sessions = new BulkSessions(incarnation, clock, random);
    const { seen } = nodeHost.local;
    const parts = { ...settings, ...wiring, host: listenHostOf(settings), stores, sessions, seen };
    const repair = new RepairService({ ...parts, onTraffic: metrics.onRepairTraffic });
    onClose(() => repair.close());
    const bulk = await startShardServer({
      ...parts,
      mode: settings.bulkMode,
      port: settings.bulkPort,
      repairPace: repair.pace,
      clientLoad: repair.clientLoad,
      sum: (request) => repair.sum(request),
      onTraffic: metrics.onTraffic,
    });
    onClose(() => bulk.close());
    nodeHost.local.storage.set(nodeId, bulk.local);
    onClose(() => nodeHost.local.storage.delete(nodeId));
    const { uploads } = bulk;
    const control = storageRegistration({ ...parts, disks, incarnation, repair, uploads });
    const rpc = await startRpcServer({ ...parts, port: settings.rpcPort }, [control]);
    onClose(() => rpc.close());
    let membership: NodeMembership | null = null;
    const whyNotReady = (): string | null =>
      membership?.isRegistered === true ? null : 'the leader of root to register it';
    const admin = await nodeHost.serveAdmin({ registry: metrics.registry, whyNotReady }, settings);
    onClose(() => admin.close());
    const ports = { bulkPort: bulk.port, rpcPort: rpc.port, adminPort: admin.port };
    const node = { nodeId, zone, host, ...ports, incarnation };
    const pools = settings.diskPaths.map((path) => settings.diskPools[path]);
    const started = new NodeMembership({ ...wiring, node, stores: [...stores.values()], pools });
    membership = started;
    started.start();
    onClose(() => started.stop());
    for (const { scrubber } of disks.values()) {
      scrubber.start();
      onClose(() => scrubber.stop());
    }
    const jobs = startMaintenance(stores, wiring);
    onClose(() => jobs.close());
    logger.info({ ...ports, incarnation, disks: disks.size }, 'storage node started');
    const drain = async (): Promise<void> => {
      await started.leave();
      await uploads.drained(settings.shardDrainMs);
      logger.info({ uploadsLeft: uploads.count }, 'storage node stops');
    };
    return { ...ports, incarnation, stores, drain };
  });
}

async function openDisk(
  path: string,
  settings: StorageConfig,
  wiring: StorageNodeWiring,
  metrics: StorageMetrics,
): Promise<RunningDisk> {
  const { clock, random, logger, faults } = wiring;
  await mkdir(path, { recursive: true });
  const fileDisk = new FileDisk(path);
  const disk = faults === null ? fileDisk : faultyDisk(fileDisk, { faults, clock });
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
  return { store, backups, scrubber, starts };
}

function startMaintenance(
  stores: ReadonlyMap<string, SegmentStore>,
  { clock, logger }: StorageNodeWiring,
): JobRunner {
  const run = (): Promise<void> => maintain(stores.values(), logger);
  const job = { name: 'maintenance', intervalMs: MAINTENANCE_INTERVAL_MS, run };
  const jobs = new JobRunner([job], { clock, logger });
  jobs.start();
  return jobs;
}

/** Maintains the stores one after the other. A disk that fails does not stop the others. */
async function maintain(stores: Iterable<SegmentStore>, logger: Logger): Promise<void> {
  for (const store of stores) {
    await store.maintain().catch((error: unknown) => {
      logger.error({ diskId: store.diskId, error }, 'disk maintenance failed; will retry');
    });
  }
}
