/** The usage records that quotas limit. See docs/decisions/0024-scans-quotas-and-reports.md. */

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
  /** Metadata that counts against a size quota. Absent in responses of release 1.0. */
  readonly metadataBytes?: number;
}

/** The state machine version from which quotas count metadata and deleted buckets are reclaimed. */
export const METADATA_CHARGES_SINCE = 28;

/** The part of a size quota that one index group enforces. See decision 47. */
export interface MetadataBudget {
  /** The bucket owner's canonical id. */
  readonly account: string;
  /** The bucket id for a bucket quota, or `account` for an account quota. */
  readonly scope: string;
  readonly bytes: number;
}

/**
 * How long a bucket's write acknowledgements are delayed while its Raft groups each take a snapshot
 * for a scan. If write A was acknowledged before write B began, the scan then cannot see only B.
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
