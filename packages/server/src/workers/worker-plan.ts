/** How a server divides its disks and its limits among workers. Pure. */
import type { SurveyedDisks } from '@azimuth/storage-node';

const MIB = 1024 * 1024;
/** The fraction of workers that own disks: about storage's share of the work on large objects. */
const DISK_WORKERS_SHARE = 1 / 3;

export interface SharedLimit {
  /** The least that one worker needs, so there can be at most `limit / shareMin` workers. */
  readonly shareMin: number;
  /** If the limit is not configured, its default is raised to give each worker at least this. */
  readonly defaultShareMin?: number;
}

/** The per-server limits that are divided among the gateway workers. */
export const GATEWAY_LIMITS = {
  bodyMemoryBytes: { shareMin: 16 * MIB },
  requestsInFlightMax: { shareMin: 16 },
  connectionsMax: { shareMin: 16 },
  connectionsPerAddressMax: { shareMin: 4 },
} satisfies Record<string, SharedLimit>;

/** The per-server limits that are divided among the disk workers. */
export const DISK_LIMITS = {
  inFlightBytesMax: { shareMin: 16 * MIB, defaultShareMin: 64 * MIB },
  repairArenaBytes: { shareMin: 16 * MIB, defaultShareMin: 16 * MIB },
} satisfies Record<string, SharedLimit>;

/** How many of `workers` hold disks, and how many are gateways. */
export function splitWorkers(workers: number, diskCount: number, hasGateway: boolean) {
  const ofDisks = Math.min(
    diskCount,
    hasGateway ? Math.ceil(workers * DISK_WORKERS_SHARE) : workers,
  );
  return { storage: ofDisks, gateway: Math.max(1, workers - ofDisks) };
}

/**
 * Splits server-wide limits evenly among workers. Returns each worker's share and the worker count,
 * which is below `wanted` if a share would otherwise be too small.
 *
 * @param settings the limit values, including defaults; absent or 0 for no limit
 * @param given the limits that the operator has set. Others may be raised to fit `wanted` workers.
 */
export function divideLimits<Name extends string>(
  wanted: number,
  limits: Readonly<Record<Name, SharedLimit>>,
  settings: Readonly<Partial<Record<NoInfer<Name>, number | undefined>>>,
  given: readonly string[],
): { readonly count: number; readonly shares: Readonly<Record<string, number>> } {
  const totals = (Object.keys(limits) as Name[]).flatMap((name) => {
    const { shareMin, defaultShareMin = 0 } = limits[name];
    const total = Math.max(
      settings[name] ?? 0,
      given.includes(name) ? 0 : wanted * defaultShareMin,
    );
    return total === 0 ? [] : { name, total, countMax: Math.floor(total / shareMin) };
  });
  const count = Math.max(1, Math.min(wanted, ...totals.map(({ countMax }) => countMax)));
  const shares = totals.map(({ name, total }) => [name, Math.floor(total / count)] as const);
  return { count, shares: Object.fromEntries(shares) };
}

/** Narrows a server's disk settings to the disks of worker number `index` out of `count`. */
export function diskSettingsOfWorker(
  { diskPaths, diskSharers, usedDiskPaths }: SurveyedDisks,
  { index, count, isReopened }: { index: number; count: number; isReopened: boolean },
): SurveyedDisks {
  return {
    diskPaths: disksOfWorker(diskPaths, index, count),
    diskSharers,
    // On a restart, treat all disks as formatted, so that an unmounted one is not taken for new.
    usedDiskPaths: isReopened ? diskPaths : usedDiskPaths,
  };
}

/** Returns one worker's disks, assigned round-robin. */
export function disksOfWorker(paths: readonly string[], index: number, count: number): string[] {
  return paths.filter((_, at) => at % count === index);
}
