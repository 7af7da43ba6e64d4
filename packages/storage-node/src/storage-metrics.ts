import { Counter, Gauge, Histogram, Registry } from 'prom-client';

import type { RepairTraffic } from './repair/term-reader';
import type { ScrubProgress } from './scrubber/scrubber';
import type { ShardTraffic } from './server/shard-server';
import type { ServedDisk } from './server/storage-service';
import type { ShardStoreStatistics } from './store/shard-store';
import type { StoreObserver } from './store/store-observer';

const LATENCY_BUCKETS = [0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10];

export type StorageMetrics = ReturnType<typeof createStorageMetrics>;

/** The metrics of a storage node, and the functions that feed them. */
export function createStorageMetrics(disks: ReadonlyMap<string, ServedDisk>) {
  const registry = new Registry();
  const registers = [registry];
  const counter = (name: string, help: string, ...labelNames: string[]): Counter =>
    new Counter({ name, help, labelNames, registers });
  const latency = (name: string, help: string, ...labelNames: string[]): Histogram =>
    new Histogram({ name, help, labelNames, registers, buckets: LATENCY_BUCKETS });
  const received = counter(
    'azimuth_storage_received_bytes_total',
    'Bytes of shards and checksums received by PUT.',
  );
  const sent = counter('azimuth_storage_sent_bytes_total', 'Bytes of shards and checksums sent.');
  const requests = counter(
    'azimuth_storage_requests_total',
    'Shard requests by operation and outcome.',
    'operation',
    'code',
  );
  const requestSeconds = latency(
    'azimuth_storage_request_seconds',
    'Time from the head of a shard request to its response.',
    'operation',
  );
  const syncSeconds = latency(
    'azimuth_storage_fsync_seconds',
    'Duration of successful fdatasync calls on segments.',
    'disk',
  );
  const scrubbed = counter(
    'azimuth_storage_scrubbed_bytes_total',
    'Bytes that scrubs have read and verified.',
    'disk',
  );
  const compacted = counter(
    'azimuth_storage_compacted_bytes_total',
    'Bytes freed by compaction of shared segments.',
    'disk',
  );
  const zoneBytes = counter(
    'azimuth_repair_zone_bytes_total',
    'Bytes of shards and sums received for rebuilds, by the zones they went between.',
    'from_zone',
    'to_zone',
    'purpose',
  );
  const discarded = counter(
    'azimuth_storage_discarded_indexes_total',
    'Shard indexes rebuilt as a precaution after a crash loop.',
    'disk',
  );
  registerDiskGauges(diskGauge(registry, disks, ({ store }) => store.statistics()));
  registerScrubGauges(diskGauge(registry, disks, ({ scrubber }) => scrubber.progress));
  return {
    registry,
    onTraffic: ({ operation, code, seconds, receivedBytes, sentBytes }: ShardTraffic) => {
      received.inc(receivedBytes);
      sent.inc(sentBytes);
      requests.inc({ operation, code });
      requestSeconds.observe({ operation }, seconds);
    },
    onRepairTraffic: ({ fromZone, toZone, purpose, bytes }: RepairTraffic) =>
      zoneBytes.inc({ from_zone: fromZone, to_zone: toZone, purpose }, bytes),
    onIndexDiscarded: (disk: string) => discarded.inc({ disk }),
    observerOf: (disk: string): StoreObserver => ({
      synced: (seconds) => syncSeconds.observe({ disk }, seconds),
      scrubbed: (bytes) => scrubbed.inc({ disk }, bytes),
      compacted: (bytes) => compacted.inc({ disk }, bytes),
    }),
  };
}

/** Registers the disk-down gauge, labelled by path because an unopened disk has no known id. */
export function registerDownGauge(
  registry: Registry,
  disks: readonly (readonly [path: string, { readonly isServing: boolean }])[],
): void {
  new Gauge({
    name: 'azimuth_storage_disk_down',
    help: '1 while the disk hangs or is not open.',
    labelNames: ['path'],
    registers: [registry],
    collect() {
      for (const [path, { isServing }] of disks) this.set({ path }, Number(!isServing));
    },
  });
}

type RegisterGauge<Source> = (name: string, help: string, read: (source: Source) => number) => void;

/**
 * Registers gauges that read their values from the disks on each scrape, so they are never stale.
 */
function diskGauge<Source>(
  registry: Registry,
  disks: ReadonlyMap<string, ServedDisk>,
  sourceOf: (disk: ServedDisk) => Source,
): RegisterGauge<Source> {
  return (name, help, read) => {
    new Gauge({
      name: `azimuth_storage_${name}`,
      help,
      labelNames: ['disk'],
      registers: [registry],
      collect() {
        for (const [diskId, disk] of disks) this.set({ disk: diskId }, read(sourceOf(disk)));
      },
    });
  };
}

function registerDiskGauges(gauge: RegisterGauge<ShardStoreStatistics>): void {
  gauge(
    'disk_capacity_bytes',
    'Size of the disk, or the part given to the node.',
    (disk) => disk.capacityBytes,
  );
  gauge('disk_used_bytes', 'Bytes of all segments of the disk.', (disk) => disk.usedBytes);
  gauge('disk_fenced', '1 once a failed fsync made the disk read-only.', (disk) =>
    Number(disk.state === 'fenced'),
  );
  gauge('disk_full', '1 while the disk has no space for new shards.', (disk) =>
    Number(disk.state === 'full'),
  );
  gauge('shards', 'Shards stored on the disk.', (disk) => disk.shardCount);
  gauge('findings', 'Corrupt shards that are not repaired yet.', (disk) => disk.corruptShards);
}

function registerScrubGauges(gauge: RegisterGauge<ScrubProgress>): void {
  gauge('scrub_read_bytes', 'Bytes that this scrub has verified.', (scrub) => scrub.scrubbedBytes);
  gauge('scrub_size_bytes', 'Size of all segments of this scrub.', (scrub) => scrub.totalBytes);
  gauge(
    'scrub_last_complete_seconds',
    'When the last complete scrub ended, in Unix time; 0 before the first.',
    (scrub) => (scrub.lastCompleteMs ?? 0) / 1_000,
  );
  gauge('scrub_progress_ratio', 'Finished share of this scrub, 0 to 1.', (scrub) => scrub.share);
  gauge(
    'scrub_end_seconds',
    'When this scrub will end at its current rate, or has ended, in Unix time.',
    (scrub) => scrub.expectedEndMs / 1_000,
  );
  gauge('scrub_late', '1 when the scrub takes longer than its period, or will.', (scrub) =>
    Number(scrub.isLate),
  );
  gauge(
    'scrub_skipped_segments',
    'Segments that this scrub could not read.',
    (scrub) => scrub.skippedSegments,
  );
  gauge(
    'scrubs_completed',
    'Scrubs that this process has ended.',
    (scrub) => scrub.scrubsCompleted,
  );
}
