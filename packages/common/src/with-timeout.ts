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

const TIMEOUT_STEP_MS = 100;

/**
 * A timeout that excludes the time in which this process was blocked or paused, by waiting in short
 * steps. Use it to decide that a disk hangs.
 *
 * @throws StoreError TIMEOUT
 */
export function withPauseAwareTimeout<Result>(
  work: Promise<Result>,
  waitMs: number,
  clock: Clock,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    let cancel = (): void => undefined;
    const wait = (leftMs: number): void => {
      if (leftMs <= 0) reject(new StoreError('TIMEOUT', { timeoutMs: waitMs }));
      else cancel = clock.schedule(TIMEOUT_STEP_MS, () => wait(leftMs - TIMEOUT_STEP_MS));
    };
    wait(waitMs);
    work.finally(() => cancel()).then(resolve, reject);
  });
}
