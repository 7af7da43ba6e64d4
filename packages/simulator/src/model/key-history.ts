import { checkLinearizability } from '@azimuth/game-day';
import type { LinearizabilityVerdict } from '@azimuth/game-day';

import { keySpecification } from './key-specification';
import type { KeyInput, KeyOutput, Query } from './key-specification';

/** A span of a run's monotonic time. */
export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A mutation or a query. While its outcome is unknown, `output` is null and `toMs` is Infinity. */
export interface Operation {
  readonly input: KeyInput;
  readonly fromMs: number;
  toMs: number;
  output: KeyOutput | null;
}

/** The number of search states after which a linearizability check gives up. */
const CONFIGURATIONS_MAX = 100_000;

/** The history of operations on one key. Repeated identical queries are merged to keep it small. */
export class KeyHistory {
  readonly mutations = new Set<Operation>();
  readonly #isVersioned: boolean;
  readonly #queries = new Set<Operation>();
  /** The latest repeat of each identical read since the last write; null if not yet repeated. */
  readonly #repetitions = new Map<string, Operation | null>();

  constructor(isVersioned: boolean) {
    this.#isVersioned = isVersioned;
  }

  /** Records a mutation. Until it is settled, it may take effect at any later time, or never. */
  begin(input: KeyInput, fromMs: number): Operation {
    const operation = { input, fromMs, toMs: Infinity, output: null };
    this.mutations.add(operation);
    this.#repetitions.clear();
    return operation;
  }

  settle(operation: Operation, output: KeyOutput, toMs: number): void {
    Object.assign(operation, { output, toMs });
    this.#repetitions.clear();
  }

  /** Records a read. Of identical reads between two mutations, keeps only the first and last. */
  observe(input: Query, output: KeyOutput, { fromMs, toMs }: Period): void {
    const operation = { input, output, fromMs, toMs };
    const text = JSON.stringify([input, output]);
    const previous = this.#repetitions.get(text);
    if (previous != null) this.#queries.delete(previous);
    this.#repetitions.set(text, previous === undefined ? null : operation);
    this.#queries.add(operation);
  }

  /** The mutations that may have taken effect in a period. */
  mutationsIn({ fromMs, toMs }: Period): Operation[] {
    return [...this.mutations].filter((each) => each.fromMs <= toMs && each.toMs >= fromMs);
  }

  /** Checks linearizability. `latestWallMs` maps simulation time (Infinity: now) to wall time. */
  check(latestWallMs: (atMs: number) => number): LinearizabilityVerdict {
    const operations = this.#operations().map(({ input, output, fromMs, toMs }, serial) => ({
      input: { input, serial, latestWallMs: latestWallMs(toMs) },
      output,
      calledAt: fromMs,
      returnedAt: toMs,
    }));
    return checkLinearizability(keySpecification(this.#isVersioned), operations, {
      configurationsMax: CONFIGURATIONS_MAX,
    });
  }

  describe(): string {
    const seconds = (ms: number): string => (ms / 1_000).toFixed(3);
    const text = (value: unknown): string => JSON.stringify(value).replaceAll('"', '');
    return this.#operations()
      .map(({ input, output, fromMs, toMs }) => {
        return `  ${seconds(fromMs)}..${seconds(toMs)} ${text(input)} -> ${text(output ?? '?')}`;
      })
      .join('\n');
  }

  #operations(): Operation[] {
    return [...this.mutations, ...this.#queries].sort((a, b) => a.fromMs - b.fromMs);
  }
}
