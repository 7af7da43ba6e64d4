/** Selects the method and the call that fails. */
export interface Misbehaviour<T> {
  readonly method: keyof T & string;
  /** Which call fails, counted from 1. */
  readonly nth: number;
  readonly error: Error;
}

/** Wraps an object so that the nth call of one method rejects instead of running. */
export function naughty<T extends object>(target: T, misbehaviour: Misbehaviour<T>): T {
  let calls = 0;
  return new Proxy(target, {
    get(object, property) {
      const value: unknown = Reflect.get(object, property);
      if (typeof value !== 'function') return value;
      const method = value as (...args: unknown[]) => unknown;
      return (...args: unknown[]) => {
        if (property === misbehaviour.method) {
          calls += 1;
          if (calls === misbehaviour.nth) return Promise.reject(misbehaviour.error);
        }
        return method.apply(object, args);
      };
    },
  });
}
