interface Schedule {
  /** Names the job in logs and metrics. An operator can pause it if it is in `PAUSABLE_JOBS`. */
  readonly name: string;
  /** The time from the end of one run to the start of the next. */
  readonly intervalMs: number;
  /** The delay after a failed run. Default: `intervalMs`, but at most 5 s. */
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
  /** Identifies the partition within its job. */
  readonly id: string;
  /** The account that the work is for. The job schedules its accounts round-robin. */
  readonly account: string;
  /** Does the work. It must check that the work is still due, as it may have queued for long. */
  run(signal: AbortSignal): Promise<void>;
}

/**
 * A job whose runs start the due partitions without waiting for them. Otherwise the account with
 * the most work would delay the next partition of every other account.
 */
export interface PartitionedJob extends Schedule {
  /** How many of the job's partitions may run at once. One account gets at most half. */
  readonly slots: number;
  /**
   * While partitions are queued, each is followed by a pause of this multiple of its duration, at
   * most 500 ms. So thousands of small ones take only part of a core. Default: 0.
   */
  readonly tranquility?: number;
  /** Selects this process's partitions of a shared job. Default: all of them. */
  readonly owner?: { owns(partitionId: string): boolean };
  /** Called with true when the first partition is queued, and with false when the last ends. */
  readonly onBusy?: (isBusy: boolean) => void;
  partitions(signal: AbortSignal): Promise<readonly Partition[]> | readonly Partition[];
}

/** Recurring background work. It must be idempotent: it may be aborted or crash at any point. */
export type Job = SimpleJob | PartitionedJob;
