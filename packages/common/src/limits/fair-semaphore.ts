import { required } from '../assert';
import { scheduleTimeout } from '../clock';
import type { Clock } from '../clock';
import { getOrAdd } from '../collections';
import { offAbort, onAbort } from '../on-abort';
import { limitReached, StoreError } from '../store-error';
import { accountOf, levelsOf, ShareTree } from './share-tree';

export interface FairSemaphoreOptions {
  /** Names the limit in the errors of `acquireOrThrow` and `requireAny`. */
  readonly name?: string;
  readonly permits: number;
  /** An account may hold this fraction of the permits that others leave free. Default: 1/2. */
  readonly share?: number | ((account: string) => number);
  /**
   * Maximum queued callers per client, such as an access key. All clients of one account together
   * may queue twice as many. Omit it if something else bounds the number of callers.
   */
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

/** The timeout for queued client requests. `limit` names the exhausted limit in the error. */
export function admissionTimeout(limit: string, clock: Clock): QueueTimeout {
  return { limit, clock, timeoutMs: ADMISSION_TIMEOUT_MS };
}

const SYSTEM = '';

interface Waiter {
  readonly holder: string;
  readonly permits: number;
  readonly begin: () => void;
}

/** The waiting callers of one account or member (such as an access key), with its subqueues. */
class Queue {
  readonly waiters = new Set<Waiter>();
  /** The non-empty subqueues, such as one per access key, least recently served first. */
  readonly members = new Map<string, Queue>();
  size = 0;
  /** When a waiter with a timeout last got permits (monotonic). Such progress resets timeouts. */
  advancedMs = -Infinity;

  /** Adds a waiter to the subqueue at the given path, or to this queue if the path is empty. */
  add(waiter: Waiter, [level, ...rest]: readonly string[]): void {
    this.size += 1;
    if (level === undefined) this.waiters.add(waiter);
    else getOrAdd(this.members, level, () => new Queue()).add(waiter, rest);
  }

  delete(waiter: Waiter, [level, ...rest]: readonly string[], wasServed: boolean): void {
    this.size -= 1;
    if (level === undefined) {
      this.waiters.delete(waiter);
      return;
    }
    const member = required(this.members.get(level), 'queue');
    member.delete(waiter, rest, wasServed);
    if (wasServed || member.size === 0) this.members.delete(level);
    if (member.size > 0) this.members.set(level, member);
  }

  find([level, ...rest]: readonly string[]): Queue | undefined {
    return level === undefined ? this : this.members.get(level)?.find(rest);
  }
}

/**
 * A counting semaphore with fair queuing among accounts. See docs/operations/shared-limits.md.
 *
 * F1 The next permits go to the waiting account that holds the fewest, and among equals to the
 *    least recently served. Callers with the same identity are served in FIFO order.
 * F2 An account that holds permits gets more only up to a limit set by the `share` option. So work
 *    that never ends leaves permits for other accounts.
 * F3 Both rules also hold within an account, such as among its access keys. See {@link ShareTree}.
 */
export class FairSemaphore {
  readonly #options: FairSemaphoreOptions;
  readonly #held: ShareTree;
  readonly #waiting = new Queue();

  constructor(options: FairSemaphoreOptions) {
    this.#options = options;
    const { permits, share = 1 / 2 } = options;
    const shareOf = typeof share === 'number' ? () => share : share;
    this.#held = new ShareTree(permits, (account) => (account === SYSTEM ? 1 : shareOf(account)));
  }

  get waitingCount(): number {
    return this.#waiting.size;
  }

  /** True if any caller from the same account as `holder` is waiting for permits. */
  hasWaiting(holder: string): boolean {
    return this.#waiting.members.has(accountOf(holder));
  }

  /**
   * Waits for permits, and resolves with a function that releases them. A caller that wants more
   * permits than exist runs alone.
   *
   * @param holder who is charged, such as an account. All but `SYSTEM` are limited to a fair share.
   * @throws StoreError OVERLOADED when `holder` has too many waiting calls, or after `timeout`;
   *   CANCELLED when `signal` aborts first
   */
  async acquire(
    holder = SYSTEM,
    wanted = 1,
    signal?: AbortSignal,
    timeout?: QueueTimeout,
  ): Promise<() => void> {
    const permits = Math.min(wanted, this.#options.permits);
    if (permits > 0) await this.#wait(holder, permits, signal, timeout);
    return this.#releaseOf(holder, permits);
  }

  /** Like `acquire`, but returns null instead of waiting, and never overtakes a waiting caller. */
  tryAcquire(holder = SYSTEM, permits = 1): (() => void) | null {
    if (this.#held.total + permits > this.#options.permits) return null;
    if (!levelsOf(holder).every((level) => this.#isInShare(level, permits))) return null;
    if (this.hasWaiting(holder) || this.#next() !== null) return null;
    this.#held.add(holder, permits);
    return this.#releaseOf(holder, permits);
  }

  /**
   * Like `acquire`, but throws instead of queueing. `holder` is who is charged, e.g. an account.
   *
   * @throws StoreError OVERLOADED when the permits are not free, or exceed the holder's fair share
   */
  acquireOrThrow(holder: string, wanted = 1): () => void {
    this.requireAny();
    const { name = 'permits', permits } = this.#options;
    for (const level of levelsOf(holder)) {
      const held = this.#held.of(level);
      const heldMax = Math.min(Math.ceil(this.#shareOf(level)), held + permits - this.#held.total);
      if (held + wanted > heldMax) throw limitReached(`${name}OfSender`, held, heldMax);
    }
    this.#held.add(holder, wanted);
    return this.#releaseOf(holder, wanted);
  }

  /** Checks that a permit is free. @throws StoreError OVERLOADED */
  requireAny(): void {
    const { name = 'permits', permits } = this.#options;
    if (this.#held.total >= permits) throw limitReached(name, this.#held.total, permits);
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

  #releaseOf(holder: string, permits: number): () => void {
    let held = permits;
    return () => {
      this.#held.add(holder, -held);
      held = 0;
      if (this.#waiting.size > 0) this.#beginNext();
    };
  }

  #wait(
    holder: string,
    permits: number,
    signal?: AbortSignal,
    timeout?: QueueTimeout,
  ): Promise<void> {
    if (signal?.aborted === true) throw new StoreError('CANCELLED');
    const levels = levelsOf(holder);
    this.#requireQueueSpace(levels);
    return new Promise((resolve, reject) => {
      let cancelTimer = (): void => undefined;
      const begin = (): void => {
        cancelTimer();
        offAbort(signal, cancel);
        if (timeout !== undefined) ofAccount.advancedMs = timeout.clock.monotonicMs();
        resolve();
      };
      const waiter = { holder, permits, begin };
      const giveUp = (error: StoreError): void => {
        if (!isWaiting()) return;
        cancelTimer();
        offAbort(signal, cancel);
        this.#waiting.delete(waiter, levels, false);
        reject(error);
        this.#beginNext();
      };
      const cancel = (): void => giveUp(new StoreError('CANCELLED'));
      const isWaiting = (): boolean => this.#waiting.find(levels)?.waiters.has(waiter) === true;
      this.#waiting.add(waiter, levels);
      const ofAccount = required(this.#waiting.members.get(accountOf(holder)), 'queue');
      onAbort(signal, cancel);
      this.#beginNext();
      if (timeout === undefined || !isWaiting()) return;
      const { clock, timeoutMs, limit } = timeout;
      cancelTimer = scheduleTimeout(
        clock,
        timeoutMs,
        () => ofAccount.advancedMs + timeoutMs - clock.monotonicMs(),
        () => giveUp(limitReached(limit, this.#held.total, this.#options.permits)),
      );
    });
  }

  #requireQueueSpace(levels: readonly string[]): void {
    const { waitingMax } = this.#options;
    if (waitingMax === undefined) return;
    const check = (queue: Queue | undefined, sizeMax: number): void => {
      const size = queue?.size ?? 0;
      if (size >= sizeMax) throw limitReached('waitingOfAccount', size, sizeMax);
    };
    check(this.#waiting.find(levels), waitingMax);
    check(this.#waiting.find(levels.slice(0, 1)), 2 * waitingMax);
  }

  #beginNext(): void {
    for (let next = this.#next(); next !== null; next = this.#next()) {
      // Do not skip a waiter that does not fit, or small requests would starve a large one.
      if (this.#held.total + next.permits > this.#options.permits) return;
      this.#waiting.delete(next, levelsOf(next.holder), true);
      this.#held.add(next.holder, next.permits);
      next.begin();
    }
  }

  /** Returns the next waiter, from the account that holds fewest permits and may take more (F1). */
  #next({ waiters: [first], members } = this.#waiting): Waiter | null {
    if (first !== undefined) return first;
    let next: Waiter | null = null;
    let fewest = Infinity;
    for (const [holder, queue] of members) {
      const held = this.#held.of(holder);
      const waiter = held < fewest ? this.#next(queue) : null;
      if (waiter === null) continue;
      if (held === 0) return waiter;
      if (this.#isInShare(holder, waiter.permits)) [next, fewest] = [waiter, held];
    }
    return next;
  }

  #isInShare(holder: string, wanted: number): boolean {
    return this.#held.of(holder) + wanted <= this.#shareOf(holder);
  }

  /** The most permits that an account or access key may hold. Unlimited while it holds none. */
  #shareOf(holder: string): number {
    return this.#held.of(holder) === 0 ? Infinity : this.#held.limitOf(holder);
  }
}
