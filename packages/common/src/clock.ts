import { offAbort, onAbort } from './on-abort';

/**
 * The time and the event loop of a process. Use `monotonicMs` for timers and timeouts, and `wallMs`
 * only for times that people see. A timer can fire up to a millisecond early by `monotonicMs`, so
 * its callback must not rely on the clock showing that the deadline has passed.
 */
export interface Clock {
  /** The clock that this one wraps, if any. Both share one `ThreadScheduler`. */
  readonly inner?: Clock;
  /** Milliseconds since the Unix epoch; may jump. */
  wallMs(): number;
  /** Milliseconds since an arbitrary start; never goes back. */
  monotonicMs(): number;
  /** Runs `callback` once after `delayMs`; the returned function cancels it. */
  schedule(delayMs: number, callback: () => void): () => void;
  /** Resolves after `delayMs`, or rejects at once when `signal` aborts. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<void>;
  /** Runs `callback` after the I/O events that are pending now, like `setImmediate`. */
  defer(callback: () => void): void;
  /** How long the event loop has waited for events since an arbitrary start, in milliseconds. */
  idleMs(): number;
}

/** Implements {@link Clock.sleep} with the timers of `clock`. */
export function sleepOn(
  clock: Pick<Clock, 'schedule'>,
  delayMs: number,
  signal?: AbortSignal,
): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted === true) {
      reject(signal.reason as Error);
      return;
    }
    const giveUp = (): void => {
      cancel();
      reject(signal?.reason as Error);
    };
    const cancel = clock.schedule(delayMs, () => {
      offAbort(signal, giveUp);
      resolve();
    });
    onAbort(signal, giveUp);
  });
}

/**
 * Schedules a timeout that can be extended. Whenever it is due, `extensionMs` returns how much
 * longer to wait; at zero or less, `onTimeout` runs. Returns the function that cancels it.
 */
export function scheduleTimeout(
  clock: Clock,
  delayMs: number,
  extensionMs: () => number,
  onTimeout: () => void,
): () => void {
  const check = (): void => {
    const leftMs = extensionMs();
    if (leftMs > 0) cancel = clock.schedule(leftMs, check);
    else onTimeout();
  };
  let cancel = clock.schedule(delayMs, check);
  return () => cancel();
}

/** Periodic work runs on multiples of this time, so that one wake-up of the process serves all. */
export const BEAT_MS = 1_000;
/** A beat that is this close is skipped, so a timer that fired early does not run twice for it. */
const BEAT_SLACK_MS = 5;

/**
 * Milliseconds until the next multiple of `periodMs`. Uses the wall clock, so that all processes of
 * a cluster wake up together. A clock step shifts only one period.
 */
export function untilBeatMs(clock: Pick<Clock, 'wallMs'>, periodMs = BEAT_MS): number {
  return periodMs + BEAT_SLACK_MS - ((clock.wallMs() + BEAT_SLACK_MS) % periodMs);
}
