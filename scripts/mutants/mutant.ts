/** A test command that should fail because of the fault. */
export interface Suite {
  readonly name: string;
  readonly args: readonly string[];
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
  const args = ['node_modules/jest/bin/jest.js', '--selectProjects', 'unit'];
  return { name: path, args: [...args, '--testPathPatterns', `packages/${path}`] };
}

/** Runs all crash schedules with a single fault for one story. */
export function crashes(story: string): Suite {
  return { name: `explore ${story}`, args: [...TSX, 'scripts/explore.ts', '--story', story] };
}

/** Explores all states of the Raft core within small limits. */
export const EXPLORATION: Suite = {
  name: 'explore raft',
  args: [...TSX, 'scripts/explore.ts', '--raft', 'quick'],
};

export const SIMULATION: Suite = {
  name: 'simulate',
  args: [...TSX, 'scripts/simulate-raft.ts', '--seed', '1', '--seeds', '200'],
};
