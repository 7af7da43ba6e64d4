/**
 * Runs all checks that a change must pass, and prints a summary line at the end.
 *
 * Usage: npm run verify [-- --static]   (`--static` stops before the tests)
 */
import { spawn } from 'node:child_process';
import { parseArgs } from 'node:util';

import { TASKS } from './tasks';

const { values } = parseArgs({ options: { static: { type: 'boolean', default: false } } });

const CHECKS = Object.keys(TASKS.check).map((name) => `check ${name}`);
/** The lanes run concurrently, on one core each. Lint takes as long as all other checks. */
const STATIC_LANES = [['check lint'], CHECKS.filter((step) => step !== 'check lint')];

const timings: string[] = [];

async function run(step: string): Promise<void> {
  const startedMs = performance.now();
  const child = spawn('npm', ['run', '--silent', ...step.split(' ')], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const output: Buffer[] = [];
  child.stdout.on('data', (chunk: Buffer) => output.push(chunk));
  child.stderr.on('data', (chunk: Buffer) => output.push(chunk));
  const status = await new Promise<number | null>((resolve) => child.on('close', resolve));
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(0);
  timings.push(`${step} ${seconds} s`);
  process.stdout.write(`\n=== ${step}\n${Buffer.concat(output).toString()}`);
  if (status === 0) return;
  process.stdout.write(`\nverify: FAILED at ${step} (${timings.join(', ')})\n`);
  process.exit(status ?? 1);
}

async function runInOrder(steps: readonly string[]): Promise<void> {
  for (const step of steps) await run(step);
}

async function main(): Promise<void> {
  await run('build');
  await Promise.all(STATIC_LANES.map(runInOrder));
  if (!values.static) await run('test');
  process.stdout.write(`\nverify: ok (${timings.join(', ')})\n`);
}

void main();
