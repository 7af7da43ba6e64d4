import type { RequestFailure, RequestKind } from './workload/workload';

/** Read and write downtime in ms: from a fault to the last failed request before the next fault. */
export interface Outage {
  readonly read: number;
  readonly write: number;
}

/**
 * Computes a scenario's longest outages. Each failure counts from the last fault before it, so in a
 * rolling restart the outage limit (P3) applies to each restart separately.
 *
 * @param faultsMs times of the faults, oldest first, on the same clock as the failures.
 * @param healMs failures from this time on are ignored.
 */
export function outageOf(
  failures: readonly RequestFailure[],
  faultsMs: readonly number[],
  healMs: number,
): Outage {
  const longest = (wanted: RequestKind): number =>
    failures
      .filter(({ kind, atMs }) => kind === wanted && atMs < healMs)
      .reduce((max, { atMs }) => {
        const faultMs = faultsMs.findLast((each) => each <= atMs);
        return faultMs === undefined ? max : Math.max(max, atMs - faultMs);
      }, 0);
  return { read: longest('read'), write: longest('write') };
}
