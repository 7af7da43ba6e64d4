import { StoreError } from '@azimuth/common';
import type { ErrorDetail } from '@azimuth/common';
import type { Actor, EventRequest, MetadataBudget, Tracking } from '@azimuth/records';

import type { LogTime } from './log-time';

/** A command's context. Handlers take the time from its log entry, never from the local clock. */
export interface CommandContext extends Omit<LogTime, 'steadyMs' | 'epoch'> {
  /**
   * The entry's Raft log index plus an offset. Each disaster recovery raises the offset, so that
   * new entries do not repeat the numbers of lost ones.
   */
  readonly index: number;
  readonly actor?: Actor | undefined;
  readonly request?: EventRequest | undefined;
  readonly tracking?: Tracking | undefined;
  /** Set if the write may overwrite an object that a running import has not copied here yet. */
  readonly mayReplaceUncopied?: true | undefined;
  readonly budget?: MetadataBudget | undefined;
  /** If a point-in-time restore of the bucket makes this change: when that restore started. */
  readonly rewindMs?: number | undefined;
}

/** The actor of lifecycle actions. It cannot bypass Object Lock (O-24). */
export const LIFECYCLE: Actor = { name: 'lifecycle', bypassesGovernance: false };

/** One handler per command. A handler validates everything before its first write. */
export type CommandHandlers<State, Commands> = {
  readonly [Name in keyof Commands]: Commands[Name] extends {
    args: infer Args;
    result: infer Result;
  }
    ? [Result] extends [null]
      ? (state: State, args: Args, context: CommandContext) => void
      : (state: State, args: Args, context: CommandContext) => Result
    : never;
};

/**
 * Returns a command's or query's handler. An unknown command halts the replica until upgraded.
 *
 * @throws StoreError INVALID_ARGUMENT for an unknown query
 */
export function handlerOf<Handlers extends object, Name extends keyof Handlers & string>(
  handlers: Handlers,
  kind: 'command' | 'query',
  name: Name,
): Handlers[Name] {
  if (Object.hasOwn(handlers, name)) return handlers[name];
  throw kind === 'command' ? needsUpgrade() : new StoreError('INVALID_ARGUMENT', { query: name });
}

/**
 * Returns the error that halts a replica at a log entry from a newer release. A StoreError would
 * only reject the command, and this replica would diverge from those that applied it.
 */
export function needsUpgrade(): Error {
  return new Error('the entry is from a newer release of Azimuth; upgrade this server');
}

/** Returns the error that rejects a command which the current state does not allow. */
export function refused(reason: string, detail?: ErrorDetail): StoreError {
  return new StoreError('INVALID_ARGUMENT', { reason, ...detail });
}
