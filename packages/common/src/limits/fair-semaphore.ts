import { offAbort, onAbort } from '../on-abort';
import { limitReached, StoreError } from '../store-error';
import { Tally } from './tally';

export interface FairSemaphoreOptions {
  readonly permits: number;
  /** The part of the permits that others leave which one account may hold. Default: a half. */
  readonly share?: number;
  /** How many callers of one account may wait. Leave it out when the callers are limited. */
  readonly waitingMax?: number;
}

const SYSTEM = '';

interface Waiter {
  readonly permits: number;
  readonly begin: () => void;
}

interface Turn {
  readonly account: string;
  readonly queue: Set<Waiter>;
  readonly waiter: Waiter;
}

/**
 * A counting semaphore at which accounts take turns. See docs/operations/shared-limits.md.
 *
 * F1 The next permits go to the waiting account that holds the fewest, and among equals to the one
 *    whose last turn is longest ago. The callers of one account keep their order.
 * F2 An account that holds permits gets more only within its share. So work that never ends leaves
 *    permits for other accounts.
 */
export class FairSemaphore {
  readonly #options: FairSemaphoreOptions;
  readonly #held = new Tally();
  /** No queue is empty. */
  readonly #waiting = new Map<string, Set<Waiter>>();

  constructor(options: FairSemaphoreOptions) {
    this.#options = options;
  }

  /**
   * Resolves with a function that gives the permits back. A caller that needs more than all permits
   * runs alone.
   *
   * @param account absent for work of the system, which has no share and may take all permits
   * @throws StoreError OVERLOADED when too many callers of the account wait; CANCELLED when
   *   `signal` aborts first
   */
  async acquire(account = SYSTEM, wanted = 1, signal?: AbortSignal): Promise<() => void> {
    const permits = Math.min(wanted, this.#options.permits);
    if (permits > 0) await this.#wait(account, permits, signal);
    let held = permits;
    return () => {
      this.#held.add(account, -held);
      held = 0;
      this.#beginNext();
    };
  }

  /** Holds permits while `work` runs. For `claim` and the errors, see `acquire`. */
  async run<T>(work: () => Promise<T>, ...claim: Parameters<FairSemaphore['acquire']>): Promise<T> {
    const release = await this.acquire(...claim);
    try {
      return await work();
    } finally {
      release();
    }
  }

  #wait(account: string, permits: number, signal?: AbortSignal): Promise<void> {
    const { waitingMax = Infinity } = this.#options;
    const queue = this.#waiting.get(account) ?? new Set();
    if (signal?.aborted === true) throw new StoreError('CANCELLED');
    if (queue.size >= waitingMax) throw limitReached('waitingOfAccount', queue.size, waitingMax);
    return new Promise((resolve, reject) => {
      const begin = (): void => {
        offAbort(signal, giveUp);
        resolve();
      };
      const waiter = { permits, begin };
      const giveUp = (): void => {
        queue.delete(waiter);
        if (queue.size === 0) this.#waiting.delete(account);
        reject(new StoreError('CANCELLED'));
        this.#beginNext();
      };
      this.#waiting.set(account, queue.add(waiter));
      onAbort(signal, giveUp);
      this.#beginNext();
    });
  }

  #beginNext(): void {
    for (let next = this.#next(); next !== null; next = this.#next()) {
      const { account, queue, waiter } = next;
      // Nobody overtakes, or small callers would starve a large one.
      if (this.#held.total + waiter.permits > this.#options.permits) return;
      queue.delete(waiter);
      this.#waiting.delete(account);
      if (queue.size > 0) this.#waiting.set(account, queue);
      this.#held.add(account, waiter.permits);
      waiter.begin();
    }
  }

  #next(): Turn | null {
    const { permits, share = 1 / 2 } = this.#options;
    let next: Turn | null = null;
    let fewest = Infinity;
    for (const [account, queue] of this.#waiting) {
      const [held, [waiter]] = [this.#held.of(account), queue];
      if (waiter === undefined || held >= fewest) continue;
      if (held === 0) return { account, queue, waiter };
      const part = account === SYSTEM ? 1 : share;
      if (held + waiter.permits <= part * this.#held.leftFor(account, permits))
        [next, fewest] = [{ account, queue, waiter }, held];
    }
    return next;
  }
}
