import type { BackupStore } from '@azimuth/cluster-client';
import * as z from 'zod';

import type { ClusterAccess } from './cluster-access';

/** A name, an id or a URL in an input. The operation checks what it means. */
export const text = z.string().max(4_096);
export const flag = z.boolean().default(false);
/** How long an operation waits for background work. The work continues afterwards. */
export const timeLimitSeconds = z.number().nonnegative().default(86_400);

export type Fields<Shape extends z.ZodRawShape> = z.output<z.ZodObject<Shape>>;

export interface Call<Step = never> extends ClusterAccess {
  /** Where to export a backup. Its reads and writes run in the process that made the admin call. */
  readonly callerStore: Omit<BackupStore, 'name'> | undefined;
  /** True on the S3 port: the caller has proven an access key, but not the cluster secret. */
  readonly isRemote: boolean;
  /** Aborts when the caller gives up. `clock.sleep` and `report` reject from then on. */
  readonly signal: AbortSignal;
  /** Sends one step of the progress, or several. Resolves when the caller has taken them. */
  readonly report: (progress: Step | readonly Step[]) => Promise<void>;
}

/**
 * An admin operation. Its input, result and progress steps are JSON values. It must not read local
 * files or print, because it may run on a server for a remote caller.
 */
export interface Operation<Input = unknown, Result = unknown, Step = unknown> {
  /** The input schema. It rejects unknown fields. */
  readonly input: z.ZodType<unknown, Input>;
  /** True if the operation changes nothing and returns no key material. */
  readonly isReadOnly: boolean;
  /** True to first wait for the cluster map, which takes a Raft quorum. `view.map()` needs that. */
  readonly needsQuorum: boolean;
  /**
   * True if the operation must be run on a server, with the cluster secret, and not through the
   * HTTP admin API. Set for sensitive operations, and for those that treat streamed output as
   * delivered once sent, since a broken connection would lose it.
   */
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
