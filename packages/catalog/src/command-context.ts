import { StoreError } from '@azimuth/common';
import type { ErrorDetail } from '@azimuth/common';
import type { Actor, EventRequest, MetadataBudget, Tracking } from '@azimuth/records';

import type { LogTime } from './log-time';

/**
 * Log index and time of the entry of a command. The time comes from the log, never from the
 * machine.
 */
export interface CommandContext extends Omit<LogTime, 'steadyMs' | 'epoch'> {
  /** The log index of the entry, with a jump at each recovery. See `serialOf`. */
  readonly index: number;
  /** The author that the command names. */
  readonly actor?: Actor | undefined;
  readonly request?: EventRequest | undefined;
  readonly tracking?: Tracking | undefined;
  /** Set when the replaced version may exist only at the source of an import. */
  readonly mayReplaceUncopied?: true | undefined;
  readonly budget?: MetadataBudget | undefined;
  /** Set for the changes of a rewind: the time at which it began. */
  readonly rewindMs?: number | undefined;
}

/** The author of lifecycle actions. It can bypass no lock (O-24). */
export const LIFECYCLE: Actor = { name: 'lifecycle', bypassesGovernance: false };

/** The function that applies each command. It does all its checks before its first change. */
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
 * Returns the handler of a command or query. A leader logs only commands that it knows, so an
 * unknown one is from a newer release.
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
 * Halts a replica before an entry that it cannot apply as the others do. A StoreError would be the
 * answer to the entry, and the replica would go on with another state.
 */
export function needsUpgrade(): Error {
  return new Error('the entry is from a newer release of Azimuth; upgrade this server');
}

/** The refusal of a command that the state does not allow. */
export function refused(reason: string, detail?: ErrorDetail): StoreError {
  return new StoreError('INVALID_ARGUMENT', { reason, ...detail });
}
