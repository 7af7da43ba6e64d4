import { join } from 'node:path';

import { CrashLoopDetector, startService } from '@azimuth/common';
import { JobRunner } from '@azimuth/runtime';
import type { NodeRuntime } from '@azimuth/runtime';

import { BackupDisk } from './backups/backup-disk';
import type { OpenDisk, Opening } from './disk-supervisor';
import { Disk } from './disk/disk';
import { isMounted, MountedDisk, openDiskIdentity, requireMounted } from './disk/disk-identity';
import type { DiskIdentity } from './disk/disk-identity';
import { DiskQueue } from './disk/disk-queue';
import type { DiskSpaceOptions } from './disk/disk-space';
import { faultyDisk, limitedDisk } from './disk/wrapped-disk';
import { indexBackendAt } from './index/index-backend';
import { Scrubber } from './scrubber/scrubber';
import { openFilesMaxOf } from './segment/segment-table';
import type { ServedDisk } from './server/storage-service';
import type { StorageConfig } from './storage-config';
import type { StorageMetrics } from './storage-metrics';
import { openStoreOf } from './store/open-store';
import type { SegmentStore } from './store/segment-store';
import type { SegmentStoreOptions } from './store/store-options';

const MAINTENANCE_INTERVAL_MS = 1000;
const MOUNT_CHECK_INTERVAL_MS = 10_000;
const LOW_SPACE = { share: 1 / 1000, bytesMin: 256 * 1024 * 1024 };

export interface DiskParts extends Pick<
  NodeRuntime,
  'clock' | 'random' | 'process' | 'files' | 'kv' | 'logger' | 'faults'
> {
  readonly settings: StorageConfig;
  readonly metrics: StorageMetrics;
  /** Lets requests reach the disk, until the returned function is called. */
  serve(disk: ServedDisk): () => void;
}

/** Opens a disk, serves it, and runs its maintenance and its scrub until `close`. */
export function openDisk(path: string, parts: DiskParts, opening: Opening): Promise<OpenDisk> {
  const { settings, metrics, clock, logger, faults } = parts;
  const queue = new DiskQueue();
  const plain = new Disk(parts.files, path);
  const raw = limitedDisk(faults === null ? plain : faultyDisk(plain, { faults, clock }), queue);
  return startService(async (onClose) => {
    const identity = await identityOf(path, raw, parts, opening);
    const { diskId } = identity;
    const disk = new MountedDisk(raw, diskId);
    const space = await spaceOf(path, disk, settings);
    const backups: BackupDisk = new BackupDisk(parts.files, diskId, path, async () => {
      await requireMounted(disk, diskId);
      const whole = await disk.freeSpace();
      const usedBytes = store.statistics().usedBytes + backups.usedBytes;
      const leftBytes = Math.min(whole.freeBytes, (space.capacityBytes ?? Infinity) - usedBytes);
      const capacityBytes = space.capacityBytes ?? whole.capacityBytes;
      return { capacityBytes, freeBytes: leftBytes - space.lowSpaceBytes };
    });
    const options: SegmentStoreOptions = {
      ...settings,
      ...parts,
      ...opening,
      disk,
      queue,
      identity,
      openFilesMax: openFilesMaxOf(parts.process.descriptorLimit(), settings.diskPaths.length),
      indexBackend: indexBackendAt(parts, join(path, 'index')),
      observer: metrics.observerOf(diskId),
      space: { ...space, otherBytes: () => backups.usedBytes },
    };
    const starts = new CrashLoopDetector(join(path, 'index.starts'), parts);
    onClose(() => starts.end());
    const store = await openStoreOf(options, starts, () => metrics.onIndexDiscarded(diskId));
    // On an I/O error, assume that the disk is still mounted, so that it stays open.
    const isPresent = () => isMounted(limitedDisk(plain, queue), diskId).catch(() => true);
    // Write no index checkpoint if the disk was unmounted: its path may be another disk's now.
    onClose(async () => store.close(await isPresent()));
    const limits = {
      periodMs: settings.scrubPeriodMs,
      floorBytesPerSecond: settings.scrubFloorBytesPerSecond,
      capBytesPerSecond: settings.scrubCapBytesPerSecond,
    };
    const scrubber = new Scrubber(store, { limits, disk, clock, logger });
    scrubber.start();
    onClose(() => scrubber.stop());
    const checkMount = async (): Promise<void> => {
      if (!(await isPresent())) opening.onUnmounted();
    };
    const jobs = startJobs({ store, queue, starts, checkMount }, parts);
    onClose(() => jobs.close());
    onClose(parts.serve({ store, backups, scrubber }));
    logger.info({ diskId, path, ...store.statistics() }, 'disk opened');
    return { diskId, statistics: () => store.statistics(), isHung: () => queue.isHung };
  });
}

async function spaceOf(
  path: string,
  disk: Disk,
  settings: StorageConfig,
): Promise<DiskSpaceOptions> {
  const { diskCapacityBytes: capacityBytes, diskSharers } = settings;
  const sizeBytes = capacityBytes ?? (await disk.freeSpace()).capacityBytes;
  const lowSpaceBytes =
    settings.lowSpaceBytes ?? Math.max(LOW_SPACE.bytesMin, Math.floor(LOW_SPACE.share * sizeBytes));
  return { lowSpaceBytes, capacityBytes, sharers: diskSharers[path] ?? 1 };
}

/**
 * Reads a disk's identity. Formats an empty directory only if its path was never used, because a
 * used one may be the mount point of a disk that is not mounted.
 */
async function identityOf(
  path: string,
  disk: Disk,
  { settings, files, random }: DiskParts,
  { isFirst }: Opening,
): Promise<DiskIdentity> {
  if (isFirst && !settings.usedDiskPaths.includes(path)) {
    await files.mkdir(path, { recursive: true });
    return openDiskIdentity(disk, settings, random);
  }
  return openDiskIdentity(disk, settings, null);
}

/** Starts a disk's background jobs in their own runner, so a hung disk stops no other. */
function startJobs(
  disk: {
    store: SegmentStore;
    queue: DiskQueue;
    starts: CrashLoopDetector;
    checkMount: () => Promise<void>;
  },
  { clock, logger: nodeLogger }: DiskParts,
): JobRunner {
  const { store, queue, starts, checkMount } = disk;
  const logger = nodeLogger.child({ diskId: store.diskId });
  let isCounted = true;
  const maintain = async (): Promise<void> => {
    await store.maintain();
    // `starts` counts crashes, and repeated ones trigger a rebuild of the shard index, in case a
    // corrupt part caused them. So reset it only once the whole index was read (`isAudited`).
    if (isCounted && store.isAudited) void starts.resetWhenStable();
    isCounted &&= !store.isAudited;
  };
  const watch = (): void => {
    const wasHung = queue.isHung;
    queue.beat();
    if (queue.isHung && !wasHung) logger.error({}, 'disk hangs; it is down until it responds');
  };
  const intervalMs = MAINTENANCE_INTERVAL_MS;
  const jobs = new JobRunner(
    [
      { name: 'maintenance', intervalMs, run: maintain },
      { name: 'watch', intervalMs, run: watch },
      { name: 'mount', intervalMs: MOUNT_CHECK_INTERVAL_MS, isDelayed: true, run: checkMount },
    ],
    { clock, beatMs: intervalMs, logger },
  );
  jobs.start();
  return jobs;
}
