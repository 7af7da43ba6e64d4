import { createHistogram } from 'node:perf_hooks';

import { getOrAdd } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

/** Counts the requests of one workload. Failed requests count neither as work nor as latency. */
export class Measurement {
  readonly #clock: Clock;
  readonly #startMs: number;
  readonly #perSecond: number[] = [];
  readonly #operations = new Map<string, ReturnType<typeof noRequests>>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startMs = clock.monotonicMs();
  }

  get seconds(): number {
    return (this.#clock.monotonicMs() - this.#startMs) / 1_000;
  }

  /** Times a request, which resolves with the bytes transferred. Returns whether it succeeded. */
  async time(name: string, request: () => Promise<number>): Promise<boolean> {
    const operation = getOrAdd(this.#operations, name, noRequests);
    const startMs = this.#clock.monotonicMs();
    try {
      const bytes = await request();
      operation.bytes += bytes;
    } catch (error) {
      operation.errors += 1;
      operation.firstError ??= (error as Error).message;
      return false;
    }
    operation.microseconds.record(
      Math.max(1, Math.round(1_000 * (this.#clock.monotonicMs() - startMs))),
    );
    const second = Math.floor(this.seconds);
    this.#perSecond[second] = (this.#perSecond[second] ?? 0) + 1;
    return true;
  }

  result() {
    const { seconds } = this;
    const operations = [...this.#operations].map(([name, { microseconds, ...rest }]) => {
      const at = (percent: number): number => microseconds.percentile(percent) / 1_000;
      const latencyMs = { p50: at(50), p90: at(90), p99: at(99), max: at(100) };
      return { name, count: microseconds.count, ...rest, latencyMs };
    });
    return {
      seconds,
      operations: operations.sort((a, b) => b.count - a.count),
      /** The successful requests in each whole second. */
      perSecond: Array.from({ length: Math.floor(seconds) }, (_, at) => this.#perSecond[at] ?? 0),
    };
  }
}

function noRequests() {
  return {
    bytes: 0,
    errors: 0,
    firstError: null as string | null,
    microseconds: createHistogram(),
  };
}
