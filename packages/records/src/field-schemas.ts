/** The schemas that many records and commands share. */

import { SHARDS_PER_BLOB_MAX } from '@azimuth/placement';
import * as z from 'zod';

import { isName, isText } from './field-checks';
import { STORAGE_CLASS_NAMES } from './objects/lifecycle-records';

/** The type of the values that a schema accepts, read-only at every depth. */
export type Infer<Schema extends z.ZodType> = DeepReadonly<z.output<Schema>>;

type DeepReadonly<Value> = Value extends Uint8Array
  ? Value
  : Value extends object
    ? { readonly [Field in keyof Value]: DeepReadonly<Value[Field]> }
    : Value;

/** Maps command names to `args` and `result` types. The result is null if not in `Results`. */
export type Commands<Schemas extends Record<string, z.ZodType>, Results> = {
  readonly [Name in keyof Schemas]: {
    readonly args: Infer<Schemas[Name]>;
    readonly result: Name extends keyof Results ? Results[Name] : null;
  };
};

export const hexId = z.string().regex(/^[0-9a-f]{32}$/);
export const name = z.custom<string>(isName);
export const text = z.custom<string>(isText);
export const count = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER);
export const diskState = z.enum(['online', 'full', 'fenced', 'down', 'lost']);
export const regionMode = z.enum(['active', 'passive']);
export const versioning = z.enum(['unversioned', 'enabled', 'suspended']);
export const storageClass = z.enum<readonly string[]>(STORAGE_CLASS_NAMES);
export const profile = z
  .strictObject({ k: count.min(1), m: count })
  .refine(({ k, m }) => k + m <= SHARDS_PER_BLOB_MAX);
