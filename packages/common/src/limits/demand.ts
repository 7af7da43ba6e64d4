import type { Clock } from '../clock';
import { getOrAdd } from '../collections';
import { NO_SIBLINGS } from '../process/siblings';
import type { Siblings, Topic } from '../process/siblings';

const ANNOUNCE_MS = 500;
const ACTIVE_MS = 3 * ANNOUNCE_MS;

/**
 * Splits each server-wide rate limit equally among the worker processes now using it, so a lone
 * worker gets all of it. Per-limit state is never freed: callers must bound the number of limits.
 */
export class Demand {
  readonly #clock: Clock;
  readonly #index: number;
  readonly #topic: Topic<readonly [key: string, index: number], void>;
  /** When each worker last announced that it uses a rate limit, by limit key and worker index. */
  readonly #announcedMs = new Map<string, Map<number, number>>();

  constructor(
    name: string,
    { clock, siblings = NO_SIBLINGS }: { clock: Clock; siblings?: Siblings | undefined },
  ) {
    this.#clock = clock;
    this.#index = siblings.index;
    this.#topic = siblings.topic(name, ([key, index]) => {
      this.#workersOf(key).set(index, clock.monotonicMs());
    });
  }

  /** Marks this worker as using the rate limit `key`, and returns its fraction of that limit. */
  claim(key: string): number {
    const [workers, nowMs] = [this.#workersOf(key), this.#clock.monotonicMs()];
    if (nowMs - (workers.get(this.#index) ?? -Infinity) >= ANNOUNCE_MS) {
      workers.set(this.#index, nowMs);
      this.#topic.tell([key, this.#index]);
    }
    for (const [index, atMs] of workers) if (nowMs - atMs > ACTIVE_MS) workers.delete(index);
    return 1 / workers.size;
  }

  #workersOf(key: string): Map<number, number> {
    return getOrAdd(this.#announcedMs, key, () => new Map());
  }
}
