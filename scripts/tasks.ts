/** The tasks of `npm run check`, `suite`, `bench` and `generate`, by name. */

export interface Task {
  /** The program and its first arguments. The caller's arguments follow them. */
  readonly command: readonly [program: string, ...args: string[]];
  /** True when the task starts servers, which run the bundle instead of the sources. */
  readonly needsBundle?: boolean;
}

const tool = (...command: Task['command']): Task => ({ command });
const script = (path: string): Task => tool('tsx', '--conditions=source', path);
const withBundle = (task: Task): Task => ({ ...task, needsBundle: true });
const jestProject = (project: string, ...flags: string[]): Task =>
  tool('jest', `--selectProjects=${project}`, ...flags);

/** The programs in `test/bench/`. Each describes its options in its first comment. */
const BENCHMARKS = [
  'codec',
  'console',
  'disk',
  'encryption',
  'failover',
  'growth',
  'import',
  'lifecycle',
  'links',
  'list',
  'overload',
  'peers',
  'replication',
  'reports',
  'rewind',
  's3',
  'scale',
  'size',
  'snapshots',
  'start',
  'workers',
];

export const TASKS = {
  check: {
    format: tool('prettier', '--check', '.'),
    types: tool('tsc', '-p', 'tsconfig.test.json'),
    'console-types': tool('tsc', '-p', 'packages/console/app'),
    lint: tool('eslint'),
    dependencies: tool('depcruise', 'packages', '--config', '.dependency-cruiser.cjs'),
    'dead-code': tool('knip'),
  },
  suite: {
    // The parts of `npm test`.
    unit: withBundle(jestProject('unit')),
    repo: jestProject('repo'),
    simulation: jestProject('simulation'),
    integration: withBundle(jestProject('integration')),
    chaos: withBundle(jestProject('chaos')),

    // Long runs of single components, in one process.
    'bit-rot': script('test/bit-rot/run.ts'),
    durability: script('test/simulation/durability/run.ts'),
    explore: script('test/exhaustive/run.ts'),
    fuzz: script('test/fuzz/run.ts'),
    'fuzz-apply': script('test/fuzz/apply/run.ts'),
    lifecycle: script('test/simulation/lifecycle/run.ts'),
    mutants: script('test/mutants/run.ts'),
    raft: script('test/simulation/raft/run.ts'),

    // Long runs against real servers.
    abuse: withBundle(script('test/abuse/run.ts')),
    'chaos-long': withBundle(jestProject('chaos-long', '--runInBand')),
    clients: withBundle(script('test/conformance/run.ts')),
    console: withBundle(jestProject('console', '--runInBand', '--verbose')),
    kubernetes: withBundle(script('test/kubernetes/run.ts')),
    'operator-errors': withBundle(script('test/operator-errors/run.ts')),
    'power-loss': withBundle(script('test/power/run.ts')),
    ransomware: withBundle(script('test/operator-errors/ransomware.ts')),
    services: withBundle(jestProject('services', '--runInBand', '--verbose')),
    uploads: withBundle(script('test/uploads/run.ts')),
    'worker-crashes': withBundle(script('test/power/workers.ts')),
  },
  bench: Object.fromEntries(
    BENCHMARKS.map((name) => [name, withBundle(script(`test/bench/${name}.ts`))]),
  ),
  generate: {
    chart: script('scripts/gen-chart.ts'),
    'format-fixture': withBundle(script('test/formats/make-fixture.ts')),
    kernel: script('scripts/build-kernel.ts'),
    layers: script('scripts/gen-layers.ts'),
    proto: script('scripts/gen-proto.ts'),
    'raft-pitfalls': script('scripts/gen-raft-pitfalls.ts'),
    's3-compatibility': script('scripts/gen-s3-compatibility.ts'),
    's3-model': script('scripts/gen-s3-model.ts'),
    settings: script('scripts/gen-settings.ts'),
  },
} satisfies Record<string, Record<string, Task>>;
