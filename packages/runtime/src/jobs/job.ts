interface Schedule {
  /** Names the job in logs and metrics. An operator can pause it if it is in `PAUSABLE_JOBS`. */
  readonly name: string;
  /** The time from the end of one run to the start of the next. */
  readonly intervalMs: number;
  /** The same after a run that failed. Default: the interval, but 5 s at most. */
  readonly retryMs?: number;
  /** True when the first run waits for the interval too. */
  readonly isDelayed?: boolean;
  /** True when each change to the view of the cluster starts a run. */
  readonly wakesOnChange?: boolean;
}

interface SimpleJob extends Schedule {
  run(signal: AbortSignal): Promise<void> | void;
}

/** A piece of a job that runs by itself, such as the inventory of one bucket. */
export interface Partition {
  /** Unique within its job. */
  readonly id: string;
  /** Accounts take turns at the slots of the job. */
  readonly account: string;
  /** It may begin much later than it was listed, so it must check whether it is still needed. */
  run(signal: AbortSignal): Promise<void>;
}

/**
 * Each run lists the partitions that are due, and does not wait for them. If it waited, the account
 * with the most work would decide when the next partition of any other account begins.
 */
export interface PartitionedJob extends Schedule {
  /** The budget: how many partitions run at a time. One account gets half of them. */
  readonly slots: number;
  /**
   * While partitions wait, a slot rests after each one, for this multiple of its duration, but for
   * half a second at most. So thousands of small ones take only a part of a core. Default: 0.
   */
  readonly tranquility?: number;
  /** For a job that several processes share. Without it, this process runs all partitions. */
  readonly owner?: { owns(partitionId: string): boolean };
  /** Hears when the first partition waits or runs, and when the last one has ended. */
  readonly onBusy?: (isBusy: boolean) => void;
  partitions(signal: AbortSignal): Promise<readonly Partition[]> | readonly Partition[];
}

/**
 * Background work that runs again and again. It must be idempotent, because its signal may abort,
 * and its process may end, at any point.
 */
export type Job = SimpleJob | PartitionedJob;
