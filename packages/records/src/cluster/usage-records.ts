/** Storage usage counters for quotas. See docs/decisions/0024-scans-quotas-and-reports.md. */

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
  /** Deleted or overwritten versions that are kept for undelete. They count against quotas. */
  readonly kept: Amount;
  /** Metadata that counts against a size quota. Absent in responses of release 1.0. */
  readonly metadataBytes?: number;
}

/** From this state machine version, quotas count metadata and deleted buckets are reclaimed. */
export const METADATA_CHARGES_SINCE = 28;

/** How much metadata a bucket or account may store in one index Raft group (decision 47). */
export interface MetadataBudget {
  /** The bucket owner's canonical id. */
  readonly account: string;
  /** The bucket id for a bucket quota, or `account` for an account quota. */
  readonly scope: string;
  readonly bytes: number;
}

/**
 * How long each Raft group withholds a bucket's write acknowledgements after taking its snapshot
 * for a scan. All groups take theirs within this time, so a write that one snapshot missed is
 * acknowledged only after the last. The scan thus never sees a write but misses an earlier one.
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

/** Lifetime of a quota reservation. It must outlast the commit of the write that it covers. */
export const RESERVATION_MS = 60_000;
