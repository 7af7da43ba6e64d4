import type { BackupStore } from '@azimuth/cluster-client';
import * as z from 'zod';

import type { ClusterAccess } from './cluster-access';

/** A name, an id or a URL in an input. The operation checks what it means. */
export const text = z.string().max(4_096);
/** A switch in an input. It is off when it is absent. */
export const flag = z.boolean().default(false);
/** How long an operation waits for background work. The work continues afterwards. */
export const timeLimitSeconds = z.number().nonnegative().default(86_400);

/** The input that a shape of schemas has checked. */
export type Fields<Shape extends z.ZodRawShape> = z.output<z.ZodObject<Shape>>;

/** One call of an operation: the cluster, and the way back to the caller. */
export interface Call<Step = never> extends ClusterAccess {
  /** A place on the caller's side, which the caller reads and writes for this call. */
  readonly callerStore: Omit<BackupStore, 'name'> | undefined;
  /** True on the S3 port: the caller has proven an access key, but not the cluster secret. */
  readonly isRemote: boolean;
  /** Aborts when the caller gives up. `clock.sleep` and `report` reject from then on. */
  readonly signal: AbortSignal;
  /** Sends one step of the progress, or several. Resolves when the caller has taken them. */
  readonly report: (progress: Step | readonly Step[]) => Promise<void>;
}

/**
 * One thing that an operator can ask or do. Its input, its result and the steps of its progress are
 * JSON values. It reads no local file and prints nothing, so that a server can offer it.
 */
export interface Operation<Input = unknown, Result = unknown, Step = unknown> {
  /** Refuses fields that it does not know. */
  readonly input: z.ZodType<unknown, Input>;
  /** True when it changes nothing and returns no key material. */
  readonly isReadOnly: boolean;
  /** True when it begins only after the cluster map has arrived, so that it can use `view`. */
  readonly needsQuorum: boolean;
  /** True when the S3 port refuses it: it needs the cluster secret, or must not lose a step. */
  readonly needsLocalCaller?: boolean;
  readonly run: (call: Call<Step>, input: never) => Result | Promise<Result>;
}

/** Declares an operation that changes nothing. `shape` has the schema of each input field. */
export function reads<Shape extends z.ZodRawShape, Result, Step = never>(
  shape: Shape,
  run: (call: Call<Step>, input: Fields<Shape>) => Result | Promise<Result>,
): Operation<z.input<z.ZodObject<Shape>>, Result, Step> {
  return { input: z.strictObject(shape), isReadOnly: true, needsQuorum: true, run };
}

/** Declares an operation that a read-only operator must not call. */
export const writes: typeof reads = (shape, run) => ({ ...reads(shape, run), isReadOnly: false });

/** Lets an operation run while the root group has no leader. */
export function withoutQuorum<Declared extends Pick<Operation, 'needsQuorum'>>(
  operation: Declared,
): Declared {
  return { ...operation, needsQuorum: false };
}
