import { offAbort, onAbort, required, StoreError, Tally } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import type { Arena } from '@azimuth/erasure';

/** Undefined for work of the cluster itself. */
type Sender = string | undefined;

export interface StripePoolOptions {
  readonly arena: Arena;
  /** Maximum part of the arena that this pool may hold. */
  readonly budgetBytes: number;
  /**
   * Called repeatedly while a caller waits, so that the owner can make this sender free memory.
   */
  readonly onPressure?: ((sender: Sender) => void) | undefined;
  readonly clock: Clock;
}

interface Waiter {
  readonly sizeBytes: number;
  resolve(offset: number): void;
  reject(error: StoreError): void;
}

/** For each sender. */
const WAITERS_MAX = 1_024;
/** How long a body waits for memory before it is refused. */
const WAIT_TIMEOUT_MS = 30_000;
const PRESSURE_INTERVAL_MS = 100;
/** The part of the memory that others leave which one sender may hold, as in `SharedPlaces`. */
const SENDER_SHARE_MAX = 3 / 4;

/**
 * Lends ranges of the codec's memory within a budget. So the memory of all bodies in flight is
 * limited, whatever their number and size. The sender that holds the least is served first, and the
 * callers of one sender in order. Reads and writes have separate pools, because a copy needs memory
 * of both.
 */
export class StripePool {
  readonly #options: StripePoolOptions;
  readonly #loans = new Map<number, { readonly sizeBytes: number; readonly sender: Sender }>();
  readonly #heldBytes = new Tally<Sender>();
  /** No queue is empty. */
  readonly #waiters = new Map<Sender, Waiter[]>();
  #isPressing = false;

  constructor(options: StripePoolOptions) {
    this.#options = options;
  }

  get usedBytes(): number {
    return this.#heldBytes.total;
  }

  /** True when more than half is lent. Callers should then take only what they need to continue. */
  get isTight(): boolean {
    return this.#waiters.size > 0 || this.#heldBytes.total * 2 > this.#options.budgetBytes;
  }

  /**
   * Returns the offset of `sizeBytes` bytes, which are not cleared. Errors: OVERLOADED when too
   * many callers wait or the wait is too long; CANCELLED.
   */
  allocate(sizeBytes: number, signal?: AbortSignal, sender?: string): number | Promise<number> {
    if (this.#waiters.size === 0 && this.#isInShare(sender, sizeBytes)) {
      const offset = this.#take(sizeBytes, sender);
      if (offset !== null) return offset;
    }
    const { budgetBytes } = this.#options;
    if ((this.#waiters.get(sender)?.length ?? 0) >= WAITERS_MAX || sizeBytes > budgetBytes) {
      throw new StoreError('OVERLOADED', { waitersMax: WAITERS_MAX, sizeBytes });
    }
    return this.#wait(sizeBytes, signal, sender);
  }

  free(offset: number): void {
    const loan = this.#loans.get(offset);
    this.#loans.delete(offset);
    this.#options.arena.free(offset);
    if (loan !== undefined) this.#heldBytes.add(loan.sender, -loan.sizeBytes);
    this.#serveWaiters();
  }

  #serveWaiters(): void {
    while (this.#waiters.size > 0) {
      const senders = [...this.#waiters.keys()].filter((sender) => this.#isInShare(sender));
      if (senders.length === 0) return;
      const [sender] = this.#byHeldBytes(senders);
      const waiter = required(this.#waiters.get(sender)?.[0], 'waiter');
      const offset = this.#take(waiter.sizeBytes, sender);
      if (offset === null) return;
      waiter.resolve(offset);
    }
  }

  #byHeldBytes(senders: readonly Sender[]): readonly Sender[] {
    // `sort` would put the sender `undefined` last.
    const held = senders.map((sender) => ({ sender, bytes: this.#heldBytes.of(sender) }));
    return held.sort((a, b) => a.bytes - b.bytes).map(({ sender }) => sender);
  }

  /** By default for the first waiter of the sender. One that holds nothing is always served. */
  #isInShare(sender: Sender, sizeBytes = this.#waiters.get(sender)?.[0]?.sizeBytes ?? 0): boolean {
    const heldBytes = this.#heldBytes.of(sender);
    const leftBytes = this.#heldBytes.leftFor(sender, this.#options.budgetBytes);
    return (
      sender === undefined ||
      heldBytes === 0 ||
      heldBytes + sizeBytes <= SENDER_SHARE_MAX * leftBytes
    );
  }

  #take(sizeBytes: number, sender: Sender): number | null {
    if (this.#heldBytes.total + sizeBytes > this.#options.budgetBytes) return null;
    const offset = this.#options.arena.allocate(sizeBytes);
    if (offset === null) return null;
    this.#loans.set(offset, { sizeBytes, sender });
    this.#heldBytes.add(sender, sizeBytes);
    return offset;
  }

  #wait(sizeBytes: number, signal: AbortSignal | undefined, sender: Sender): Promise<number> {
    return new Promise((resolve, reject) => {
      const queue = this.#waiters.get(sender) ?? [];
      const leave = (): void => {
        cancelTimer();
        offAbort(signal, cancel);
        queue.splice(queue.indexOf(waiter), 1);
        if (queue.length === 0) this.#waiters.delete(sender);
      };
      const waiter: Waiter = {
        sizeBytes,
        resolve(offset) {
          leave();
          resolve(offset);
        },
        reject: (error) => {
          leave();
          reject(error);
          this.#serveWaiters();
        },
      };
      const cancel = (): void => waiter.reject(new StoreError('CANCELLED'));
      const cancelTimer = this.#options.clock.schedule(WAIT_TIMEOUT_MS, () =>
        waiter.reject(new StoreError('OVERLOADED', { waiters: queue.length })),
      );
      queue.push(waiter);
      this.#waiters.set(sender, queue);
      if (!this.#isPressing) this.#press();
      onAbort(signal, cancel);
      this.#serveWaiters();
    });
  }

  /** A sender above its share must help itself. For the others, the largest holder makes room. */
  #press(): void {
    this.#isPressing = true;
    this.#options.clock.schedule(PRESSURE_INTERVAL_MS, () => {
      this.#isPressing = false;
      if (this.#waiters.size === 0) return;
      this.#press();
      const largest = this.#byHeldBytes([...this.#heldBytes.held.keys()]).at(-1);
      const pressed = [...this.#waiters.keys()].map((sender) =>
        this.#isInShare(sender) ? largest : sender,
      );
      for (const sender of new Set(pressed)) this.#options.onPressure?.(sender);
    });
  }
}
