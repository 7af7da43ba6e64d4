import type { Clock } from '../clock';

/** Throws outside every error boundary, which crashes the process before its next I/O event. */
export function throwUncaught(error: Error): void {
  queueMicrotask(() => {
    throw error;
  });
}

/**
 * Throws from a deferred callback, for a bug that has no caller to receive it. A gateway catches
 * and reports errors in such callbacks. Any other kind of node crashes.
 */
export function throwDeferred(clock: Pick<Clock, 'defer'>, error: unknown): void {
  clock.defer(() => {
    throw error;
  });
}
