import { StoreError } from './store-error';

/** The error handler of the {@link GuardedAbortController} that is aborting right now, if any. */
let onListenerError: ((error: unknown) => void) | null = null;

/**
 * An AbortController that passes errors thrown by {@link onAbort} listeners to `onError`, also in
 * nested aborts. A `try` around `abort()` cannot do that: Node reports such errors as uncaught.
 */
export class GuardedAbortController extends AbortController {
  readonly #onError: (error: unknown) => void;

  constructor(onError: (error: unknown) => void) {
    super();
    this.#onError = onError;
  }

  override abort(reason?: unknown): void {
    const outer = onListenerError;
    onListenerError = this.#onError;
    try {
      super.abort(reason);
    } finally {
      onListenerError = outer;
    }
  }
}

/** All callbacks that wait for one signal. The signal itself has only one listener. */
class Waiting {
  readonly listeners = new Set<() => void>();
  readonly notify = (): void => {
    for (const listener of this.listeners) {
      try {
        listener();
      } catch (error) {
        if (onListenerError === null) throw error;
        onListenerError(error);
      }
    }
  };
}

/** The property in which a signal holds its callbacks. This is faster than a `WeakMap`. */
const WAITING = Symbol('waiting');
type Signal = AbortSignal & { [WAITING]?: Waiting | undefined };

/**
 * Runs `listener` once when `signal` aborts, or at once when it has aborted already. Thousands of
 * callbacks may wait for one signal, but Node warns of a leak at more than ten listeners. So they
 * share one listener.
 */
export function onAbort(signal: Signal | undefined, listener: () => void): void {
  if (signal === undefined) return;
  if (signal.aborted) {
    listener();
    return;
  }
  let waiting = signal[WAITING];
  if (waiting === undefined) {
    waiting = new Waiting();
    signal[WAITING] = waiting;
    signal.addEventListener('abort', waiting.notify, { once: true });
  }
  waiting.listeners.add(listener);
}

/** Undoes {@link onAbort}. */
export function offAbort(signal: Signal | undefined, listener: () => void): void {
  const waiting = signal?.[WAITING];
  if (signal === undefined || waiting === undefined) return;
  waiting.listeners.delete(listener);
  if (waiting.listeners.size > 0) return;
  // Node never garbage-collects a signal from `AbortSignal.any` while it has a listener.
  signal.removeEventListener('abort', waiting.notify);
  signal[WAITING] = undefined;
}

/**
 * Runs `work` with a signal that aborts when any of `signals` does. Avoids `AbortSignal.any`, which
 * can leak memory: Node keeps its result alive for as long as it has a listener.
 */
export async function withAnySignal<Result>(
  signals: readonly AbortSignal[],
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const any = new AbortController();
  const abort = (): void => any.abort(signals.find(({ aborted }) => aborted)?.reason);
  for (const signal of signals) onAbort(signal, abort);
  try {
    return await work(any.signal);
  } finally {
    for (const signal of signals) offAbort(signal, abort);
  }
}

/**
 * Waits for `work`, but rejects as soon as `signal` aborts. The work itself continues.
 *
 * @throws StoreError CANCELLED; the error of `work`
 */
export function unlessAborted<Result>(
  work: Result | Promise<Result>,
  signal: AbortSignal | undefined,
): Result | Promise<Result> {
  if (signal === undefined || !(work instanceof Promise)) return work;
  return new Promise((resolve, reject) => {
    const cancel = (): void => reject(new StoreError('CANCELLED'));
    onAbort(signal, cancel);
    void work.then(resolve, reject).finally(() => offAbort(signal, cancel));
  });
}
