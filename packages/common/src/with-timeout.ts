import type { Clock } from './clock';
import { StoreError } from './store-error';

/** Stops waiting for work that cannot be cancelled. @throws StoreError TIMEOUT */
export function withTimeout<Result>(
  work: Promise<Result>,
  timeoutMs: number,
  clock: Clock,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    const cancel = clock.schedule(timeoutMs, () =>
      reject(new StoreError('TIMEOUT', { timeoutMs })),
    );
    work.finally(cancel).then(resolve, reject);
  });
}

const PATIENCE_STEP_MS = 100;

/**
 * Like `withTimeout`, for a verdict about a disk. It waits in steps, so that the time in which this
 * process was blocked or paused does not count.
 *
 * @throws StoreError TIMEOUT
 */
export function withPatience<Result>(
  work: Promise<Result>,
  waitMs: number,
  clock: Clock,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    let cancel = (): void => undefined;
    const wait = (leftMs: number): void => {
      if (leftMs <= 0) reject(new StoreError('TIMEOUT', { timeoutMs: waitMs }));
      else cancel = clock.schedule(PATIENCE_STEP_MS, () => wait(leftMs - PATIENCE_STEP_MS));
    };
    wait(waitMs);
    work.finally(() => cancel()).then(resolve, reject);
  });
}
