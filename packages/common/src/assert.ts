/**
 * Crashes the process on a bug, also in production, before it can acknowledge anything wrong. A
 * gateway stores nothing, so it catches the error and fails only the current request. Do not use
 * this for bad input: throw a `StoreError` or an `S3Error`.
 */
export function assert(condition: unknown, message = 'assertion failed'): asserts condition {
  if (condition !== true && !condition) throw new AssertionError(message);
}

/** Thrown by {@link assert}. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError';
}

/** True for a failed assertion, and for the errors that JavaScript throws for wrong code. */
export function isBug(error: unknown): error is Error {
  return [AssertionError, TypeError, RangeError, ReferenceError].some(
    (kind) => error instanceof kind,
  );
}

/** Returns `value`, or crashes when it is null or undefined. */
export function required<T>(value: T | null | undefined, what: string): T {
  if (value == null) throw new AssertionError(`${what} is missing`);
  return value;
}
