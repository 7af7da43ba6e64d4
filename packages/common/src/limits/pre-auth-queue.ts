import { clientNetworkOf } from '../address';
import type { Clock } from '../clock';
import { countEach } from '../collections';

export interface PreAuthQueueOptions {
  readonly clientsMax: number;
  readonly timeoutMs: number;
  readonly clock: Clock;
}

/**
 * A bounded queue of unauthenticated clients whose data we wait for. When it is full, the address
 * with the most clients loses its oldest. So a client that sends its data at once is served however
 * many slow ones there are, and a flood evicts only itself.
 */
export class PreAuthQueue {
  readonly #options: PreAuthQueueOptions;
  /** The unauthenticated clients, oldest first. */
  readonly #waiting = new Set<{ readonly address: string; readonly evict: () => void }>();

  constructor(options: PreAuthQueueOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#waiting.size;
  }

  /**
   * Adds a client until the returned function is called, which is idempotent. `evict` is called
   * when the client times out, or a newer one displaces it.
   */
  enter(evict: () => void, address = ''): () => void {
    const { clientsMax, timeoutMs, clock } = this.#options;
    const client = {
      address: clientNetworkOf(address),
      evict: (): void => {
        leave();
        evict();
      },
    };
    const cancelTimer = clock.schedule(timeoutMs, client.evict);
    const leave = (): void => {
      cancelTimer();
      this.#waiting.delete(client);
    };
    this.#waiting.add(client);
    if (this.#waiting.size > clientsMax) this.#evictOne();
    return leave;
  }

  #evictOne(): void {
    const counts = countEach(Array.from(this.#waiting, ({ address }) => address));
    const most = Math.max(...counts.values());
    [...this.#waiting].find(({ address }) => counts.get(address) === most)?.evict();
  }

  clear(): void {
    for (const client of [...this.#waiting]) client.evict();
  }
}
