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
