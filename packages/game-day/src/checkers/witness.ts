import { groupBy } from '@azimuth/common';

import type { HistoryOperation, SequentialModel } from './linearizability';

/** Where in a Raft log a request took effect, as reported in the gateway's response. */
export interface LogPosition {
  readonly group: string;
  /** The Raft log index of a command or, for a query, of the last entry applied before it. */
  readonly index: number;
  readonly kind: 'command' | 'query';
}

export interface WitnessedOperation<Input, Output> extends HistoryOperation<Input, Output> {
  /**
   * Where in the Raft log the operation took effect. Unknown if it got no response, or if it was
   * retried and an earlier attempt may have been applied.
   */
  readonly position?: LogPosition | null;
}

export type ReplayVerdict = 'agrees' | 'disagrees' | 'undecided';

/** The result of a log-order replay. `failedAt` is the first operation whose response differs. */
export interface ReplayResult<Operation> {
  readonly verdict: ReplayVerdict;
  readonly failedAt: Operation | null;
}

/** Most operations per key with unknown Raft log position. The checker tries every permutation. */
const FLOATING_MAX = 7;

/**
 * Checks the log order against real time. If one operation returned before another was called, it
 * must come first in the log. Takes O(n log n) for all operations of all keys.
 *
 * @returns the operations that are too early in the log.
 */
export function misplacedInTime<Operation extends WitnessedOperation<unknown, unknown>>(
  operations: readonly Operation[],
): readonly Operation[] {
  const placed = operations.filter(({ position }) => position != null);
  return [...groupBy(placed, ({ position }) => position?.group).values()].flatMap(misplacedInGroup);
}

function misplacedInGroup<Operation extends WitnessedOperation<unknown, unknown>>(
  operations: readonly Operation[],
): Operation[] {
  const byCall = operations.toSorted((a, b) => a.calledAt - b.calledAt);
  const byReturn = operations.toSorted((a, b) => a.returnedAt - b.returnedAt);
  const misplaced: Operation[] = [];
  let returned = 0;
  let latest = -1;
  for (const operation of byCall) {
    for (;;) {
      const earlier = byReturn[returned];
      if (earlier === undefined || earlier.returnedAt >= operation.calledAt) break;
      latest = Math.max(latest, pointOf(earlier));
      returned += 1;
    }
    const point = pointOf(operation);
    // An operation must not precede, in the log, one that returned before it began (`latest`). Two
    // reads may share a log position, but a write (command) needs its own.
    const isCommand = operation.position?.kind === 'command';
    if (latest > point || (isCommand && latest === point)) misplaced.push(operation);
  }
  return misplaced;
}

/** An operation's sort key in log order. A query sorts right after the last entry that it saw. */
function pointOf({ position }: WitnessedOperation<unknown, unknown>): number {
  if (position == null) return -1;
  return position.index * 2 + (position.kind === 'query' ? 1 : 0);
}

interface Configuration<State> {
  readonly state: State;
  /** Bit i is set if `state` includes the i-th operation whose Raft log position is unknown. */
  readonly happened: number;
}

/**
 * Replays the operations of one key in log order. The model must give the same responses.
 *
 * An operation without a log position may take effect at any time between its call and its return.
 * Without a response, it may take effect at any time after its call, or never.
 */
export function replayInLogOrder<State, Input, Output>(
  model: SequentialModel<State, Input, Output>,
  operations: readonly WitnessedOperation<Input, Output>[],
): ReplayResult<WitnessedOperation<Input, Output>> {
  const placed = operations
    .filter(({ position }) => position != null)
    .sort((a, b) => pointOf(a) - pointOf(b));
  const floating = operations.filter(({ position }) => position == null);
  if (floating.length > FLOATING_MAX) return { verdict: 'undecided', failedAt: null };
  const replay = new Replay(model, floating);
  const failedAt = placed.find((operation) => !replay.take(operation)) ?? null;
  const isRight = failedAt === null && replay.end();
  return { verdict: isRight ? 'agrees' : 'disagrees', failedAt };
}

class Replay<State, Input, Output> {
  readonly #model: SequentialModel<State, Input, Output>;
  readonly #floating: readonly WitnessedOperation<Input, Output>[];
  #configurations: readonly Configuration<State>[];

  constructor(
    model: SequentialModel<State, Input, Output>,
    floating: readonly WitnessedOperation<Input, Output>[],
  ) {
    this.#model = model;
    this.#floating = floating;
    this.#configurations = [{ state: model.initial, happened: 0 }];
  }

  /** Applies one operation. Returns false when no possible state explains its response. */
  take({ input, output, calledAt, returnedAt }: WitnessedOperation<Input, Output>): boolean {
    const due = this.#returnedBefore(calledAt);
    const next: Configuration<State>[] = [];
    for (const { state, happened } of this.#withFloating(returnedAt)) {
      if ((happened & due) !== due) continue;
      const after = this.#model.step(state, input, output);
      if (after !== undefined) next.push({ state: after, happened });
    }
    this.#configurations = next;
    return next.length > 0;
  }

  /** Ends the check. True if some linearization includes every operation that got a response. */
  end(): boolean {
    const due = this.#returnedBefore(Number.POSITIVE_INFINITY);
    return this.#withFloating(Number.POSITIVE_INFINITY).some(
      ({ happened }) => (happened & due) === due,
    );
  }

  #returnedBefore(at: number): number {
    let bits = 0;
    for (const [bit, { output, returnedAt }] of this.#floating.entries()) {
      if (output !== null && returnedAt < at) bits |= 1 << bit;
    }
    return bits;
  }

  /** The states reachable through operations begun before `at` whose Raft index is unknown. */
  #withFloating(at: number): readonly Configuration<State>[] {
    if (this.#floating.length === 0) return this.#configurations;
    const found = new Map<string, Configuration<State>>();
    const pending = [...this.#configurations];
    for (let configuration = pending.pop(); configuration; configuration = pending.pop()) {
      const { state, happened } = configuration;
      const name = `${happened}/${this.#model.fingerprint(state)}`;
      if (found.has(name)) continue;
      found.set(name, configuration);
      for (const [bit, { input, output, calledAt }] of this.#floating.entries()) {
        if ((happened & (1 << bit)) !== 0 || calledAt >= at) continue;
        const after = this.#model.step(state, input, output);
        if (after !== undefined) pending.push({ state: after, happened: happened | (1 << bit) });
      }
    }
    return [...found.values()];
  }
}
