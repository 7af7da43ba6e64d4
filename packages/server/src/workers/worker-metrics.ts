import { withTimeout } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { AggregatorRegistry, Registry } from 'prom-client';

import type { Metric } from './protocol';

const RESPONSE_TIMEOUT_MS = 2_000;

interface Source {
  call(name: 'metrics'): Promise<Metric[]>;
}

/**
 * The metrics of several workers, added up. Counters never fall: Prometheus would take that for a
 * restart, and count the work of all other workers again.
 */
export class WorkerMetrics extends Registry {
  readonly #workers: readonly Source[];
  readonly #clock: Clock;
  readonly #last = new Map<Source, Metric[]>();
  /** The summed counters of exited worker processes, as of their last scrape. */
  #ofEnded: Metric[][] = [];

  constructor(workers: readonly Source[], clock: Clock) {
    super();
    this.#workers = workers;
    this.#clock = clock;
  }

  /** Keeps an exited worker's counters in the summed metrics, so that those never decrease. */
  retire(worker: Source): void {
    const last = this.#last.get(worker) ?? [];
    this.#last.delete(worker);
    const counters = last.filter(({ type }) => ['counter', 'histogram'].includes(String(type)));
    const sum = AggregatorRegistry.aggregate([...this.#ofEnded, counters]).getMetricsAsArray();
    this.#ofEnded = [sum as Metric[]];
  }

  override async getMetricsAsJSON(): Promise<Metric[]> {
    const scrape = async (worker: Source): Promise<void> => {
      this.#last.set(
        worker,
        await withTimeout(worker.call('metrics'), RESPONSE_TIMEOUT_MS, this.#clock),
      );
    };
    // An unresponsive worker keeps its last values.
    await Promise.allSettled(this.#workers.map(scrape));
    return AggregatorRegistry.aggregate([
      ...this.#last.values(),
      ...this.#ofEnded,
    ]).getMetricsAsJSON();
  }
}
