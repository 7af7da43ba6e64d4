import * as z from 'zod';

/**
 * Values by names that a user chooses, such as tags. Any name is allowed, also `constructor` and
 * `__proto__`. So read it with {@link lookUp}, parse it with {@link dictionaryOf}, and build it
 * with `Object.fromEntries` or a spread, which define properties and call no setter.
 */
export type Dictionary<Value = string> = Readonly<Record<string, Value>>;

/** Returns the value with this name. Unlike `dictionary[name]`, it never returns an inherited one. */
export function lookUp<Value>(
  dictionary: Dictionary<Value> | null | undefined,
  name: string,
): Value | undefined {
  return dictionary != null && Object.hasOwn(dictionary, name) ? dictionary[name] : undefined;
}

/** True for an object that JSON or MessagePack would write as a map. */
export function isDictionary(value: unknown): value is Dictionary<unknown> {
  return Object.prototype.toString.call(value) === '[object Object]';
}

/**
 * The schema of a dictionary with at most `sizeMax` names. It replaces `z.record`, which neither
 * checks nor returns the entry `__proto__`.
 */
export function dictionaryOf<Value>(
  name: z.ZodType<string>,
  value: z.ZodType<Value>,
  sizeMax = 1_000,
): z.ZodType<Record<string, Value>> {
  return z
    .custom<Dictionary<unknown>>(isDictionary, 'Invalid input: expected an object')
    .transform((dictionary) => new Map<unknown, unknown>(Object.entries(dictionary)))
    .pipe(z.map(name, value).max(sizeMax))
    .transform((entries) => Object.fromEntries(entries));
}
