import type { Clock } from '../clock';

/** Throws outside every error boundary, which crashes the process before its next I/O event. */
export function throwUncaught(error: Error): void {
  queueMicrotask(() => {
    throw error;
  });
}

/**
 * Throws from a callback of `clock`, for a bug that has no caller to reject. The role that owns the
 * clock decides: a gateway reports the error, and every other role crashes.
 */
export function throwDeferred(clock: Pick<Clock, 'defer'>, error: unknown): void {
  clock.defer(() => {
    throw error;
  });
}
