/** A quantity that quotas limit. See docs/decisions/0024-scans-quotas-and-reports.md. */

export interface Amount {
  /** Total size of all versions and of the parts of open uploads. */
  readonly bytes: number;
  /** Number of versions, including delete markers and open uploads. */
  readonly versions: number;
}

/** The usage of a bucket in one index group, or the sum over several. */
export interface MeteredUsage extends Amount {
  /** False until a recount has added the bytes that the bucket held before metering began. */
  readonly isExact: boolean;
  /** True once usage metering has started for the bucket, so that every new commit is counted. */
  readonly isCounting: boolean;
  /** The change of `bytes` in the last seven days. */
  readonly weekBytes: number;
  /** The quota that writes in progress have reserved. */
  readonly reserved: Amount;
  /** Removed versions that the recovery window retains. They also count against quotas. */
  readonly kept: Amount;
  /**
   * Size of the metadata stored under a size quota: versions, delete markers, uploads, parts,
   * pending events and import markers. Absent in responses of release 1.0.
   */
  readonly metadataBytes?: number;
}

/** The state machine version from which quotas count metadata and deleted buckets are reclaimed. */
export const METADATA_CHARGES_SINCE = 28;

/** The part of a size quota that one index group enforces. See decision 47. */
export interface MetadataBudget {
  /** The bucket owner's canonical id. */
  readonly account: string;
  /** What the quota applies to: the bucket id, or else the account. */
  readonly scope: string;
  readonly bytes: number;
}

/**
 * How long a leader delays acknowledging a bucket's writes after `OpenScan` with `isHeld`. In that
 * time all index groups take their snapshots, which then form one consistent view of the bucket.
 */
export const SCAN_HOLD_MS = 250;

export function sumAmounts(amounts: readonly Amount[]): Amount {
  return amounts.reduce(
    (sum, each) => ({ bytes: sum.bytes + each.bytes, versions: sum.versions + each.versions }),
    { bytes: 0, versions: 0 },
  );
}

export function sumUsages(usages: readonly MeteredUsage[]): MeteredUsage {
  return {
    ...sumAmounts(usages),
    isExact: usages.every(({ isExact }) => isExact),
    isCounting: usages.every(({ isCounting }) => isCounting),
    weekBytes: usages.reduce((sum, { weekBytes }) => sum + weekBytes, 0),
    reserved: sumAmounts(usages.map(({ reserved }) => reserved)),
    kept: sumAmounts(usages.map(({ kept }) => kept)),
    metadataBytes: usages.reduce((sum, { metadataBytes = 0 }) => sum + metadataBytes, 0),
  };
}

/** Lifetime of a quota reservation. Far longer than a gateway waits for a commit. */
export const RESERVATION_MS = 60_000;
