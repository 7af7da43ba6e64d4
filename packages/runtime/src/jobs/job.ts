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
  readonly id: string;
  /** The account that the work is for. The job schedules its accounts round-robin. */
  readonly account: string;
  /** Does the work. It must check that the work is still due, as it may have queued for long. */
  run(signal: AbortSignal): Promise<void>;
}

/**
 * A job made of independent tasks (partitions), such as one per bucket. Each run starts the due
 * tasks without awaiting them, so that one account's slow task does not delay the others.
 */
export interface PartitionedJob extends Schedule {
  /** How many of the job's tasks may run at once. Tasks of one account may use at most half. */
  readonly slots: number;
  /**
   * Limits CPU use while work is queued: after each unit of work, the job pauses for this multiple
   * of the time that the unit took, at most 500 ms. Default: 0.
   */
  readonly tranquility?: number;
  /** Selects this process's partitions of a shared job. Default: all of them. */
  readonly owner?: { owns(partitionId: string): boolean };
  /** Called with true when the idle job gets work, and with false when all its work is done. */
  readonly onBusy?: (isBusy: boolean) => void;
  partitions(signal: AbortSignal): Promise<readonly Partition[]> | readonly Partition[];
}

/** Recurring background work. It must be idempotent: it may be aborted or crash at any point. */
export type Job = SimpleJob | PartitionedJob;
