import { scheduleTimeout } from '../clock';
import type { Clock } from '../clock';
import { sumOf } from '../collections';
import { offAbort, onAbort } from '../on-abort';
import { limitReached, StoreError } from '../store-error';
import { Tally } from './tally';

export interface FairSemaphoreOptions {
  readonly permits: number;
  /** The part of the permits that others leave which one account may hold. Default: a half. */
  readonly share?: number | ((account: string) => number);
  /** How many callers of one account may wait. Leave it out when the callers are limited. */
  readonly waitingMax?: number;
}

/** Rejects a waiting caller once the queue of its account has not advanced for `timeoutMs`. */
export interface QueueTimeout {
  readonly clock: Clock;
  readonly timeoutMs: number;
  /** Name of the exhausted limit, for the error and the log. */
  readonly limit: string;
}

/**
 * The timeout of a queue that admits client requests. It is below the read timeout of the AWS CLI
 * and of common proxies (60 s), so a client gets `SlowDown` instead of a broken connection.
 */
export const ADMISSION_TIMEOUT_MS = 50_000;

/** The `QueueTimeout` of a queue that admits client requests within `limit`. */
export function admissionTimeout(limit: string, clock: Clock): QueueTimeout {
  return { limit, clock, timeoutMs: ADMISSION_TIMEOUT_MS };
}

const SYSTEM = '';

interface Waiter {
  readonly permits: number;
  readonly begin: () => void;
}

/** The waiting callers of one account, in order. */
class Queue extends Set<Waiter> {
  /** Monotonic time at which a caller with a timeout last got its permits. */
  advancedMs = -Infinity;
}

interface Turn {
  readonly account: string;
  readonly queue: Queue;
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
  readonly #waiting = new Map<string, Queue>();

  constructor(options: FairSemaphoreOptions) {
    this.#options = options;
  }

  /** The number of callers that wait. */
  get waitingCount(): number {
    return sumOf(Array.from(this.#waiting.values(), ({ size }) => size));
  }

  hasWaiting(account: string): boolean {
    return this.#waiting.has(account);
  }

  /**
   * Resolves with a function that gives the permits back. A caller that needs more than all permits
   * runs alone.
   *
   * @param account absent for work of the system, which has no share and may take all permits
   * @throws StoreError OVERLOADED when too many callers of the account wait, or after `timeout`;
   *   CANCELLED when `signal` aborts first
   */
  async acquire(
    account = SYSTEM,
    wanted = 1,
    signal?: AbortSignal,
    timeout?: QueueTimeout,
  ): Promise<() => void> {
    const permits = Math.min(wanted, this.#options.permits);
    if (permits > 0) await this.#wait(account, permits, signal, timeout);
    return this.#releaseOf(account, permits);
  }

  /** Like `acquire`, but returns null instead of waiting, and never overtakes a waiting caller. */
  tryAcquire(account = SYSTEM, permits = 1): (() => void) | null {
    if (this.#held.total + permits > this.#options.permits) return null;
    if (!this.#isInShare(account, permits)) return null;
    if (this.#waiting.has(account) || this.#next() !== null) return null;
    this.#held.add(account, permits);
    return this.#releaseOf(account, permits);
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

  #releaseOf(account: string, permits: number): () => void {
    let held = permits;
    return () => {
      this.#held.add(account, -held);
      held = 0;
      this.#beginNext();
    };
  }

  #wait(
    account: string,
    permits: number,
    signal?: AbortSignal,
    timeout?: QueueTimeout,
  ): Promise<void> {
    const { waitingMax = Infinity } = this.#options;
    const queue = this.#waiting.get(account) ?? new Queue();
    if (signal?.aborted === true) throw new StoreError('CANCELLED');
    if (queue.size >= waitingMax) throw limitReached('waitingOfAccount', queue.size, waitingMax);
    return new Promise((resolve, reject) => {
      let cancelTimer = (): void => undefined;
      const begin = (): void => {
        cancelTimer();
        offAbort(signal, cancel);
        if (timeout !== undefined) queue.advancedMs = timeout.clock.monotonicMs();
        resolve();
      };
      const waiter = { permits, begin };
      const giveUp = (error: StoreError): void => {
        cancelTimer();
        offAbort(signal, cancel);
        queue.delete(waiter);
        if (queue.size === 0) this.#waiting.delete(account);
        reject(error);
        this.#beginNext();
      };
      const cancel = (): void => giveUp(new StoreError('CANCELLED'));
      this.#waiting.set(account, queue.add(waiter));
      onAbort(signal, cancel);
      this.#beginNext();
      if (timeout === undefined || !queue.has(waiter)) return;
      const { clock, timeoutMs, limit } = timeout;
      cancelTimer = scheduleTimeout(
        clock,
        timeoutMs,
        () => queue.advancedMs + timeoutMs - clock.monotonicMs(),
        () => giveUp(limitReached(limit, this.#held.total, this.#options.permits)),
      );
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
    let next: Turn | null = null;
    let fewest = Infinity;
    for (const [account, queue] of this.#waiting) {
      const [held, [waiter]] = [this.#held.of(account), queue];
      if (waiter === undefined || held >= fewest) continue;
      if (held === 0) return { account, queue, waiter };
      if (this.#isInShare(account, waiter.permits))
        [next, fewest] = [{ account, queue, waiter }, held];
    }
    return next;
  }

  /** F2. */
  #isInShare(account: string, wanted: number): boolean {
    const { permits, share = 1 / 2 } = this.#options;
    const held = this.#held.of(account);
    if (held === 0) return true;
    const part = typeof share === 'number' ? share : share(account);
    return held + wanted <= (account === SYSTEM ? 1 : part) * this.#held.leftFor(account, permits);
  }
}
