import { offAbort, onAbort } from '@azimuth/common';

/** A condition variable for asynchronous loops. */
export class Wakeup {
  readonly #waiting = new Set<() => void>();

  notify(): void {
    for (const finish of [...this.#waiting]) finish();
  }

  /** Resolves at the next `notify`, or when `signal` aborts. */
  wait(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const finish = (): void => {
        this.#waiting.delete(finish);
        offAbort(signal, finish);
        resolve();
      };
      this.#waiting.add(finish);
      onAbort(signal, finish);
    });
  }
}
