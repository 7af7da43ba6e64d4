import type { Clock } from '@azimuth/common';

/** In a larger batch, requests would take their permits too late for a refusal. */
export const BATCH_REQUESTS_MAX = 32;

interface Batch {
  readonly begun: Promise<void>;
  readonly begin: () => void;
  size: number;
}

/**
 * Lets the requests that arrive in one round of the event loop begin together. They then take turns
 * at each `await`, so every step runs for all of them while its code is in the processor's caches.
 * A request alone waits for no time, only for the end of the round.
 *
 * @see Larus and Parkes, "Using Cohort Scheduling to Enhance Server Performance", 2002
 */
export class RequestBatches {
  #open: Batch | null = null;
  readonly #clock: Pick<Clock, 'defer'>;

  constructor(clock: Pick<Clock, 'defer'>) {
    this.#clock = clock;
  }

  /** Resolves at the end of this round, or when the batch is full. Callers keep their order. */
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
