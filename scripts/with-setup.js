'use strict';

// Runs `npm start` and `npm test`. First it installs and builds a fresh checkout. It is plain
// JavaScript without dependencies, because it runs before anything is installed.

const { spawn, spawnSync } = require('node:child_process');
const { createHash } = require('node:crypto');
const { once } = require('node:events');
const {
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} = require('node:fs');
const { availableParallelism, constants, setPriority, tmpdir } = require('node:os');
const { join } = require('node:path');

const ROOT = join(__dirname, '..');
const STAMP = join(ROOT, 'node_modules', '.azimuth-installed');
const NODE_MIN = [20, 19];
const JEST = join(ROOT, 'node_modules', 'jest', 'bin', 'jest.js');
/** All cores are busy, so helper threads of the garbage collector would only wait for each other. */
const V8_FLAGS = ['--single-threaded-gc', '--min-semi-space-size=32', '--max-semi-space-size=32'];
/**
 * The lanes run side by side, and the runs of a lane in order. The projects of one run share its
 * workers, so that none waits for the last file of another.
 */
const LANES = [
  [
    // The extra worker uses the core of a test that waits for a timer.
    { projects: ['unit', 'repo'], workers: availableParallelism() + 1 },
    // These start clusters of real processes, which need all cores to meet their deadlines.
    { projects: ['integration', 'chaos'], workers: availableParallelism() },
  ],
  // A simulation has its own clock, so it can do with the time in which the others wait.
  [{ projects: ['simulation'], workers: availableParallelism(), isInBackground: true }],
];

function main() {
  const [task, ...args] = process.argv.slice(2);
  checkNode();
  installIfNeeded();
  // Both tasks need only the sources and the bundle. `npm run verify` checks the types.
  run('npm', ['run', '--silent', 'bundle'], 'building');
  if (task === 'start') start(args);
  else if (task === 'test') void test(args);
  else fail(`unknown task ${task}; expected start or test`);
}

function checkNode() {
  const [major, minor] = process.versions.node.split('.').map(Number);
  if (major > NODE_MIN[0] || (major === NODE_MIN[0] && minor >= NODE_MIN[1])) return;
  fail(`Node ${NODE_MIN.join('.')} or later is needed; this is ${process.version}`);
}

/** Installs the dependencies if they are missing or do not match the current lock file. */
function installIfNeeded() {
  const lockFile = join(ROOT, 'package-lock.json');
  // npm writes this file last, so its time shows when the installation was complete.
  const installed = join(ROOT, 'node_modules', '.package-lock.json');
  const lock = createHash('sha256').update(readFileSync(lockFile)).digest('hex');
  const isCurrent = existsSync(STAMP)
    ? readFileSync(STAMP, 'utf8') === lock
    : existsSync(installed) && statSync(installed).mtimeMs > statSync(lockFile).mtimeMs;
  // The warnings of npm are for those who maintain the dependencies. `npm ci` still shows them.
  if (!isCurrent) run('npm', ['ci', '--loglevel=error'], 'installing');
  writeFileSync(STAMP, lock);
}

function start(args) {
  const program = join(ROOT, 'packages', 'cli', 'bin', 'azimuth.js');
  const data = args.some((arg) => arg === '--data' || arg.startsWith('--data='))
    ? []
    : ['--data', '.azimuth'];
  const child = spawn(process.execPath, [program, 'dev', ...data, ...args], {
    cwd: ROOT,
    stdio: 'inherit',
  });
  // The terminal sends Ctrl-C to the child too, but we must forward a SIGTERM.
  process.on('SIGTERM', () => child.kill('SIGTERM'));
  process.on('SIGINT', () => undefined);
  child.on('exit', (code) => process.exit(code ?? 1));
}

/** Runs all suites, even after a failure, and prints one summary line at the end. */
async function test(args) {
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-test-'));
  let passed = 0;
  let failed = 0;
  const failedFiles = [];
  const runLane = async (runs) => {
    for (const each of runs) {
      const { status, result } = await runJest(each, args, directory);
      passed += result?.numPassedTests ?? 0;
      failed += (result?.numFailedTests ?? 0) + (result?.numRuntimeErrorTestSuites ?? 0);
      failedFiles.push(...(result?.testResults.filter((file) => file.status === 'failed') ?? []));
      // The run failed without a failed test, for example because the test runner crashed.
      if (status !== 0 && (result === null || result.success)) failed += 1;
    }
  };
  await Promise.all(LANES.map(runLane));
  rmSync(directory, { recursive: true, force: true });
  for (const { name } of failedFiles) console.log(`failed: ${name}`);
  console.log(`tests: ${passed} passed, ${failed} failed`);
  process.exit(failed === 0 && passed > 0 ? 0 : 1);
}

async function runJest({ projects, workers, isInBackground = false }, args, directory) {
  const output = join(directory, `${projects[0]}.json`);
  // Jest refuses an option that is given twice, so the caller's choice replaces ours.
  const hasWorkers = args.some((arg) => /^(--maxWorkers|--runInBand|-[wi]\b)/.test(arg));
  const jestArgs = [
    ...['--selectProjects', ...projects],
    ...(hasWorkers ? [] : [`--maxWorkers=${workers}`]),
    ...['--json', `--outputFile=${output}`, '--passWithNoTests'],
  ];
  const jest = spawn(process.execPath, [...V8_FLAGS, JEST, ...jestArgs, ...args], {
    cwd: ROOT,
    // `--json` would print all results to standard output. Hide them, because the readable report
    // goes to standard error.
    stdio: ['inherit', 'ignore', 'inherit'],
  });
  // Its workers inherit the priority.
  if (isInBackground) setPriority(jest.pid, constants.priority.PRIORITY_LOW);
  const [status] = await once(jest, 'exit');
  return { status, result: existsSync(output) ? JSON.parse(readFileSync(output, 'utf8')) : null };
}

function run(program, args, what) {
  console.error(`${what} …`);
  const { status } = spawnSync(program, args, {
    cwd: ROOT,
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  if (status !== 0) fail(`${what} failed`);
}

function fail(message) {
  console.error(message);
  process.exit(1);
}

main();
