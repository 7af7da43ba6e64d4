import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';

import type { MetadataClient, NodeHost } from '@azimuth/clients';
import type { BulkMode, Clock, FaultSource, Logger, Random, Service } from '@azimuth/common';
import { listenHostOf, CrashLoopDetector } from '@azimuth/common';
import { JobRunner } from '@azimuth/jobs';
import type { RpcServer, TlsMaterial } from '@azimuth/rpc';
import { startRpcServer } from '@azimuth/rpc';

import { openDiskIdentity } from './disk/disk-identity';
import { requireDistinctDisks } from './disk/distinct-disks';
import { FaultyDisk } from './disk/faulty-disk';
import { FileDisk } from './disk/file-disk';
import { LevelIndexBackend } from './index/index-backend';
import { NodeMembership } from './node-membership';
import type { RepairService, RepairSettings } from './repair/repair-service';
import { startRepairService } from './repair/repair-service';
import { ScrubPositionFile } from './scrubber/scrub-position';
import type { ScrubPace } from './scrubber/scrub-tour';
import { Scrubber } from './scrubber/scrubber';
import { BulkSessions } from './server/bulk-sessions';
import type { ShardServer } from './server/shard-server';
import { startShardServer } from './server/shard-server';
import { storageRegistration } from './server/storage-service';
import { StorageMetrics } from './storage-metrics';
import { openStoreOf } from './store/open-store';
import type { SegmentStore, SegmentStoreOptions } from './store/segment-store';

export interface StorageNodeSettings {
  readonly clusterId: string;
  readonly nodeId: string;
  readonly zone: string;
  readonly host: string;
  readonly listenHost?: string | undefined;
  readonly rpcPort: number;
  readonly bulkPort: number;
  readonly adminPort: number;
  readonly bulkMode: BulkMode;
  readonly diskPaths: readonly string[];
  /** By the path of the disk. */
  readonly diskPools?: Readonly<Record<string, string>>;
  readonly lowSpaceBytes: number;
  readonly diskCapacityBytes: number | null;
  readonly segmentBytesMax: number;
  readonly ownSegmentAboveBytes: number;
  readonly inFlightBytesMax: number;
  readonly scrubPace: ScrubPace;
  readonly repair: RepairSettings;
}

export interface StorageNodeWiring {
  readonly metadata: Pick<MetadataClient, 'root' | 'heartbeat'>;
  readonly tls: TlsMaterial;
  readonly nodeHost: NodeHost;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Fault injection; null outside development clusters. */
  readonly faults: FaultSource | null;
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
}

interface RunningDisk {
  readonly store: SegmentStore;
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
export async function startStorageNode(
  settings: StorageNodeSettings,
  wiring: StorageNodeWiring,
): Promise<StorageNode> {
  const { nodeHost, clock, random, logger } = wiring;
  const incarnation = random.bytes(8).toString('hex');
  const disks = new Map<string, RunningDisk>();
  const metrics = new StorageMetrics(disks);
  const closers: (() => Promise<void>)[] = [];
  const close = async (): Promise<void> => {
    for (const closer of closers.splice(0).reverse()) await closer();
  };
  try {
    await requireDistinctDisks(settings.diskPaths);
    for (const path of settings.diskPaths) {
      const disk = await openDisk(path, settings, wiring, metrics);
      disks.set(disk.store.diskId, disk);
      closers.push(async () => {
        await disk.store.close();
        disk.starts.reset();
      });
    }
    const stores = new Map([...disks].map(([diskId, { store }]) => [diskId, store]));
    const sessions = new BulkSessions(incarnation, clock, random);
    const repair = startRepairService({
      ...wiring,
      ...settings,
      settings: settings.repair,
      stores,
      onTraffic: (traffic) => metrics.onRepairTraffic(traffic),
    });
    closers.push(() => repair.close());
    const bulk = await serveShards(settings, wiring, { stores, sessions, metrics, repair });
    closers.push(() => bulk.close());
    const rpc = await serveControl(settings, wiring, { disks, sessions, incarnation, repair });
    closers.push(() => rpc.close());
    let membership: NodeMembership | null = null;
    const admin = await nodeHost.serveAdmin(
      {
        registry: metrics.registry,
        whyNotReady: () =>
          membership?.isRegistered === true ? null : 'the leader of root to register it',
      },
      settings,
    );
    closers.push(() => admin.close());
    const { nodeId, zone, host } = settings;
    const ports = { bulkPort: bulk.port, rpcPort: rpc.port, adminPort: admin.port };
    const node = { nodeId, zone, host, ...ports, incarnation };
    const pools = settings.diskPaths.map((path) => settings.diskPools?.[path]);
    const started = new NodeMembership({ ...wiring, node, stores: [...stores.values()], pools });
    membership = started;
    started.start();
    closers.push(() => started.stop());
    for (const { scrubber } of disks.values()) {
      scrubber.start();
      closers.push(() => scrubber.stop());
    }
    const run = (): Promise<void> => maintain(stores.values(), logger);
    const jobs = new JobRunner(
      [{ name: 'maintenance', intervalMs: MAINTENANCE_INTERVAL_MS, run }],
      { clock, logger },
    );
    jobs.start();
    closers.push(() => jobs.close());
    logger.info({ ...ports, incarnation, disks: disks.size }, 'storage node started');
    return { ...ports, incarnation, stores, close };
  } catch (error) {
    await close();
    throw error;
  }
}

async function openDisk(
  path: string,
  settings: StorageNodeSettings,
  wiring: StorageNodeWiring,
  metrics: StorageMetrics,
): Promise<RunningDisk> {
  const { clock, random, logger, faults } = wiring;
  await mkdir(path, { recursive: true });
  const fileDisk = new FileDisk(path);
  const disk = faults === null ? fileDisk : new FaultyDisk(fileDisk, { faults, clock });
  const identity = await openDiskIdentity(disk, settings, random);
  const { diskId } = identity;
  const options: SegmentStoreOptions = {
    disk,
    identity,
    indexBackend: new LevelIndexBackend(join(path, 'index')),
    clock,
    random,
    logger,
    observer: metrics.observerOf(diskId),
    space: {
      lowSpaceBytes: settings.lowSpaceBytes,
      capacityBytes: settings.diskCapacityBytes,
    },
    segmentBytesMax: settings.segmentBytesMax,
    ownSegmentAboveBytes: settings.ownSegmentAboveBytes,
    ...(wiring.onIndexDamaged === undefined ? {} : { onIndexDamaged: wiring.onIndexDamaged }),
  };
  const starts = new CrashLoopDetector(join(path, 'index.starts'), { clock, logger });
  const store = await openStoreOf(options, starts, () => metrics.onIndexDiscarded(diskId));
  const positions = new ScrubPositionFile(disk);
  const scrubber = new Scrubber(store, { pace: settings.scrubPace, positions, clock, logger });
  logger.info({ diskId, path, ...store.statistics() }, 'disk opened');
  return { store, scrubber, starts };
}

async function serveShards(
  settings: StorageNodeSettings,
  { tls, nodeHost, clock, logger }: StorageNodeWiring,
  served: {
    readonly stores: ReadonlyMap<string, SegmentStore>;
    readonly sessions: BulkSessions;
    readonly metrics: StorageMetrics;
    readonly repair: RepairService;
  },
): Promise<ShardServer> {
  const { metrics, stores, sessions, repair } = served;
  const server = await startShardServer({
    stores,
    sessions,
    mode: settings.bulkMode,
    tls,
    clusterId: settings.clusterId,
    host: listenHostOf(settings),
    port: settings.bulkPort,
    inFlightBytesMax: settings.inFlightBytesMax,
    clock,
    logger,
    repairPace: repair.pace,
    clientLoad: repair.clientLoad,
    sum: (request) => repair.sum(request),
    onTraffic: (traffic) => metrics.onTraffic(traffic),
  });
  nodeHost.local.storage.set(settings.nodeId, server.local);
  return {
    ...server,
    close() {
      nodeHost.local.storage.delete(settings.nodeId);
      return server.close();
    },
  };
}

function serveControl(
  settings: StorageNodeSettings,
  { tls, logger }: StorageNodeWiring,
  served: {
    readonly disks: ReadonlyMap<string, RunningDisk>;
    readonly sessions: BulkSessions;
    readonly incarnation: string;
    readonly repair: RepairService;
  },
): Promise<RpcServer> {
  const { clusterId, rpcPort, nodeId } = settings;
  const host = listenHostOf(settings);
  const { repair: rebuilder, ...rest } = served;
  const registration = storageRegistration({ ...rest, rebuilder, nodeId, isServing: () => true });
  return startRpcServer({ tls, clusterId, host, port: rpcPort, logger }, [registration]);
}

/** Maintains the stores one after the other. A disk that fails does not stop the others. */
async function maintain(stores: Iterable<SegmentStore>, logger: Logger): Promise<void> {
  for (const store of stores) {
    await store.maintain().catch((error: unknown) => {
      logger.error({ diskId: store.diskId, error }, 'disk maintenance failed; will retry');
    });
  }
}
