import { getOrAdd } from '@azimuth/common';

import { checkLinearizability } from './linearizability';
import type { SequentialModel } from './linearizability';
import { OBJECT_MODEL } from './object-model';
import type { ObjectInput, ObjectOutput } from './object-model';
import { UPLOAD_MODEL } from './upload-model';
import { VERSION_MODEL } from './version-model';
import { misplacedInTime, replayInLogOrder } from './witness';
import type { WitnessedOperation } from './witness';

type KeyOperation = WitnessedOperation<ObjectInput, ObjectOutput>;

/** The result of a list request under the workload's prefix, with the times of the request. */
export interface ListObservation {
  readonly keys: ReadonlySet<string>;
  /** The last key of the page; null when the list is complete. */
  readonly lastKey: string | null;
  readonly calledAt: number;
  readonly returnedAt: number;
}

export interface HistoryVerdict {
  readonly operations: number;
  /** Number of operations whose position in the Raft log is known. */
  readonly witnessed: number;
  readonly keys: number;
  readonly violations: readonly string[];
  /** Keys whose history could be proven neither linearizable nor in violation. */
  readonly undecidedKeys: readonly string[];
}

/**
 * The most states that a key's linearizability search explores before it gives up. The key is still
 * checked by replaying its operations in Raft log order.
 */
const CONFIGURATIONS_MAX = 400_000;

/** The histories of independent objects of one kind, such as keys or uploads, by name. */
export class Registers<State, Input, Output> {
  readonly byName = new Map<string, WitnessedOperation<Input, Output>[]>();
  readonly #model: SequentialModel<State, Input, Output>;

  constructor(model: SequentialModel<State, Input, Output>) {
    this.#model = model;
  }

  get names(): readonly string[] {
    return [...this.byName.keys()];
  }

  record(name: string, operation: WitnessedOperation<Input, Output>): void {
    getOrAdd(this.byName, name, () => []).push(operation);
  }

  /**
   * Checks each object twice: by replaying its operations in Raft log order, and by a
   * linearizability search. Returns the names of those for which both were inconclusive.
   */
  check(violations: string[]): string[] {
    const undecided: string[] = [];
    for (const [name, operations] of this.byName) {
      const { verdict: replay, failedAt } = replayInLogOrder(this.#model, operations);
      if (replay === 'disagrees') {
        const where = failedAt === null ? 'the end' : JSON.stringify(failedAt);
        violations.push(
          `${name}: the Raft log explains other responses than the clients got, at ${where}`,
        );
      }
      const limits = { configurationsMax: CONFIGURATIONS_MAX };
      const search = checkLinearizability(this.#model, operations, limits);
      if (search === 'not-linearizable')
        violations.push(`${name}: the responses are not linearizable`);
      if (search === 'undecided' && replay === 'undecided') undecided.push(name);
    }
    return undecided;
  }
}

/** All client requests and responses, by key. */
export class History {
  readonly objects = new Registers(OBJECT_MODEL);
  readonly versions = new Registers(VERSION_MODEL);
  readonly uploads = new Registers(UPLOAD_MODEL);
  readonly lists: ListObservation[] = [];
  /** Violations that the workload found itself: bytes that do not match their ETag. */
  readonly violations: string[] = [];

  /** Checks each key's linearizability, and that the Raft log order agrees with real time. */
  check(): HistoryVerdict {
    const violations = [...this.violations];
    const all = [this.objects, this.versions, this.uploads];
    const undecidedKeys = all.flatMap((registers) => registers.check(violations));
    const histories = all.flatMap(({ byName }): WitnessedOperation<unknown, unknown>[][] => [
      ...byName.values(),
    ]);
    const operations = histories.flat();
    for (const { position } of misplacedInTime(operations)) {
      violations.push(
        `${position?.group ?? '?'}: entry ${position?.index ?? '?'} of the log precedes an ` +
          'operation that had ended before the request of the entry began',
      );
    }
    violations.push(...this.#checkLists());
    return {
      operations: operations.length + this.lists.length,
      witnessed: operations.filter(({ position }) => position != null).length,
      keys: histories.length,
      violations,
      undecidedKeys,
    };
  }

  /** Checks each listing against the keys that were present, or absent, the whole time it ran. */
  #checkLists(): string[] {
    const violations: string[] = [];
    for (const list of this.lists) {
      for (const [key, operations] of this.objects.byName) {
        if (list.lastKey !== null && key > list.lastKey) continue;
        const presence = presenceDuring(operations, list);
        const isListed = list.keys.has(key);
        if (presence === 'present' && !isListed)
          violations.push(`${key}: the key exists, but a list lacks it`);
        if (presence === 'absent' && isListed)
          violations.push(`${key}: the key does not exist, but a list has it`);
      }
    }
    return violations;
  }
}

/**
 * Whether the key certainly existed, or certainly did not, throughout a list request. This is
 * certain only if the key's last write returned before the request, and no other write overlaps
 * that write or the request.
 */
function presenceDuring(
  history: readonly KeyOperation[],
  { calledAt, returnedAt }: ListObservation,
): 'present' | 'absent' | 'unsure' {
  let last: KeyOperation | null = null;
  for (const operation of history) {
    const { input, output } = operation;
    if (input.kind === 'get' || output?.kind === 'refused') continue;
    if (operation.calledAt > returnedAt) continue;
    if (output === null || operation.returnedAt > calledAt) return 'unsure';
    if (last === null || operation.calledAt > last.returnedAt) last = operation;
    else if (operation.returnedAt > last.calledAt) return 'unsure';
  }
  if (last === null) return 'absent';
  return last.input.kind === 'put' ? 'present' : 'absent';
}
