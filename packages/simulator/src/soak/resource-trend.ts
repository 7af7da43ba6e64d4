/** Tracks the resource usage of a soak's servers, to reveal leaks. */
import { groupBy, sumOf } from '@azimuth/common';

import { descriptorCountOf, filesBelow, memoryBytesOf, processesOfGroup } from './operating-system';
import type { ProcessServer } from './process-server';

const MIB = 1024 * 1024;
const HOUR_MS = 3_600_000;
/** Time after each startup that the trend ignores, because heaps, pools and caches still grow. */
const WARM_UP_MS = 60_000;
const TREND_SAMPLES_MIN = 12;
const RESOURCES = ['memory MiB', 'descriptors', 'metadata MiB', 'disks MiB'] as const;
const HEADER = ['SERVER', 'RESOURCE', 'Q1', 'Q2', 'Q3', 'Q4', 'PEAK', 'PER HOUR'];

type Resource = (typeof RESOURCES)[number];

/** What one server, with its workers, used at one time. */
export interface Sample extends Readonly<Record<Resource, number>> {
  readonly server: string;
  readonly atMs: number;
  /** The server's process ids, which change whenever one of them restarts. */
  readonly processes: string;
}

export function sampleOf(server: ProcessServer, atMs: number): Sample {
  const pids = processesOfGroup(server.pid);
  return {
    server: `${server.region.name}/${server.name}`,
    atMs,
    processes: pids.join(),
    'memory MiB': sumOf(pids.map(memoryBytesOf)) / MIB,
    descriptors: sumOf(pids.map(descriptorCountOf)),
    'metadata MiB': allocatedBytesOf(server.dataDirectory) / MIB,
    'disks MiB': sumOf(server.diskPaths.map(allocatedBytesOf)) / MIB,
  };
}

/** The disk space that a directory uses. Hard links, as in snapshots, count once. */
function allocatedBytesOf(directory: string): number {
  const files = new Map(filesBelow(directory).map((file) => [file.inode, file.allocatedBytes]));
  return sumOf([...files.values()]);
}

/** A table with the mean of each quarter of the run, the peak, and the growth. Pure. */
export function renderTrend(samples: readonly Sample[]): string[] {
  const [fromMs, toMs] = [samples[0]?.atMs ?? 0, (samples.at(-1)?.atMs ?? 0) + 1];
  const quarterOf = ({ atMs }: Sample) => Math.floor((4 * (atMs - fromMs)) / (toMs - fromMs));
  const rows = [...groupBy(samples, ({ server }) => server)].flatMap(([server, own]) =>
    RESOURCES.map((resource) => {
      const quarters = [0, 1, 2, 3].map((n) => own.filter((each) => quarterOf(each) === n));
      const figures = [
        ...quarters.map((quarter) => meanOf(quarter, resource)),
        own.reduce((peak, each) => Math.max(peak, each[resource]), 0),
        growthPerHour(own, resource),
      ];
      return [server, resource, ...figures.map((n) => (Number.isNaN(n) ? '-' : n.toFixed(0)))];
    }),
  );
  return [HEADER, ...rows].map((row) =>
    row.map((cell, column) => (column < 2 ? cell.padEnd(15) : cell.padStart(9))).join(''),
  );
}

/**
 * The least-squares slope within the lifetimes of processes, so that restarts do not hide a leak.
 * NaN when there are too few samples after the warm-ups.
 */
function growthPerHour(samples: readonly Sample[], resource: Resource): number {
  const points = [...groupBy(samples, ({ processes }) => processes).values()].flatMap((life) => {
    const warm = life.filter(({ atMs }) => atMs >= (life[0]?.atMs ?? 0) + WARM_UP_MS);
    const [meanMs, mean] = [meanOf(warm, 'atMs'), meanOf(warm, resource)];
    return warm.map((each) => ({ x: (each.atMs - meanMs) / HOUR_MS, y: each[resource] - mean }));
  });
  if (points.length < TREND_SAMPLES_MIN) return NaN;
  return sumOf(points.map(({ x, y }) => x * y)) / sumOf(points.map(({ x }) => x * x));
}

function meanOf(samples: readonly Sample[], field: Resource | 'atMs'): number {
  return sumOf(samples.map((each) => each[field])) / samples.length;
}
