/**
 * Runs one task of `tasks.ts`, and exits with its exit code. Without a known name it lists the
 * names, and exits with 2.
 *
 * Usage: npm run check|suite|bench|generate NAME [-- ARGUMENTS]
 */
import { execFileSync, spawn } from 'node:child_process';

import { TASKS } from './tasks';

const [kind = '', name = '', ...args] = process.argv.slice(2);
const tasks = new Map(Object.entries(TASKS[kind as keyof typeof TASKS]));
const task = tasks.get(name);
if (task === undefined) {
  const names = [...tasks.keys()].map((each) => `  ${each}\n`).join('');
  process.stderr.write(`Usage: npm run ${kind} NAME [-- ARGUMENTS]\n\nNAME is one of:\n${names}`);
  process.exit(2);
}
if (task.needsBundle) execFileSync('npm', ['run', '--silent', 'bundle'], { stdio: 'inherit' });

const [program, ...fixedArgs] = task.command;
const child = spawn(program, [...fixedArgs, ...args], { stdio: 'inherit' });
// The task has servers and mounts to clean up. The terminal sends it Ctrl-C, but not SIGTERM.
process.on('SIGINT', () => undefined);
process.on('SIGTERM', () => child.kill('SIGTERM'));
child.on('exit', (code) => process.exit(code ?? 1));
