/** A test command that should fail because of the fault. */
export interface Suite {
  readonly name: string;
  readonly args: readonly string[];
  readonly timeoutMs?: number;
  /** Returns the part of the suite that has the given failure. */
  narrowTo?(failure: string): Suite;
}

/** A fault to insert at one place in the sources, and the suites that should notice it. */
export interface Mutant {
  readonly name: string;
  /** Path from the root of the repository. */
  readonly file: string;
  /** The code to replace. It must occur exactly once. */
  readonly find: string;
  readonly replace: string;
  /** The suites to run, fastest first. We stop at the first one that fails. */
  readonly by: readonly Suite[];
}

const TSX = ['--conditions=source', '--import', 'tsx'];

/** Unit tests, selected by a path below `packages`. */
export function unit(path: string): Suite {
  const args = ['node_modules/jest/bin/jest.js', '--bail', '--selectProjects', 'unit'];
  return { name: path, args: [...args, '--testPathPatterns', `packages/${path}`] };
}

/** Runs all crash schedules with a single fault for one story. */
export function crashes(story: string): Suite {
  return { name: `explore ${story}`, args: [...TSX, 'test/exhaustive/run.ts', '--story', story] };
}

/** Explores all states of the Raft core within small limits. */
export const EXPLORATION: Suite = {
  name: 'explore raft',
  args: [...TSX, 'test/exhaustive/run.ts', '--raft', 'quick'],
};

export const SIMULATION: Suite = {
  name: 'simulate',
  args: [...TSX, 'test/simulation/raft/run.ts', '--seed', '1', '--seeds', '200'],
};

/**
 * Simulates whole clusters, with random seeds that prefer the actions of a pattern.
 *
 * @param span `long` takes the seeds that span hours
 */
export function clusters(focus: string, span: 'short' | 'long' = 'short'): Suite {
  const suiteOf = (label: string, seeds: string): Suite => ({
    name: `${label}, ${span}: ${focus.replaceAll('|', ', ')}`,
    args: [...TSX, 'scripts/simulate.ts', '--focus', focus, `--${span}`].concat(
      `${seeds} --jobs 1 --shrink-seconds 0`.split(' '),
    ),
    timeoutMs: 3_600_000,
  });
  return {
    ...suiteOf('clusters', `--seed 1 --cpu-minutes ${process.env['AZIMUTH_CPU_MINUTES'] ?? '10'}`),
    narrowTo: (failure) => suiteOf(failure, `--seed ${/\d+/.exec(failure)?.[0] ?? ''}`),
  };
}
