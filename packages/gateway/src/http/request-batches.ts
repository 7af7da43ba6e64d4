import type { Clock } from '@azimuth/common';

/** Most requests that start as one batch. A larger batch would delay load shedding. */
export const BATCH_REQUESTS_MAX = 32;

interface Batch {
  readonly begun: Promise<void>;
  readonly begin: () => void;
  size: number;
}

/**
 * Starts the requests that arrive in one event loop iteration together. They then interleave at
 * each `await`, so every step runs for all of them while its code is in the CPU caches. A lone
 * request waits only for the end of the iteration.
 *
 * @see Larus and Parkes, "Using Cohort Scheduling to Enhance Server Performance", 2002
 */
export class RequestBatches {
  #open: Batch | null = null;
  readonly #clock: Pick<Clock, 'defer'>;

  constructor(clock: Pick<Clock, 'defer'>) {
    this.#clock = clock;
  }

  /** Resolves, in call order, when this event loop iteration ends or the batch is full. */
  join(): Promise<void> {
    const batch = (this.#open ??= this.#create());
    batch.size += 1;
    if (batch.size === BATCH_REQUESTS_MAX) batch.begin();
    return batch.begun;
  }

  #create(): Batch {
    let begin = (): void => undefined;
    const begun = new Promise<void>((resolve) => {
      begin = () => {
        this.#open = null;
        resolve();
      };
    });
    const batch = { begun, begin, size: 0 };
    this.#clock.defer(() => {
      if (this.#open === batch) begin();
    });
    return batch;
  }
}
