import { systemHost } from '@azimuth/runtime';
import type { Command } from 'commander';

import { createProgram } from '../src/program';
import { runCommand } from '../src/run-command';

/** The names of the commands that do something themselves, and have no `--json`. */
function withoutJson(command: Command, path: readonly string[] = []): string[] {
  // Commander has no public way to ask for the action.
  const hasAction = Reflect.get(command, '_actionHandler') !== null;
  const hasJson = command.options.some(({ long }) => long === '--json');
  return [
    ...(hasAction && !hasJson ? [path.join(' ')] : []),
    ...command.commands.flatMap((each) => withoutJson(each, [...path, each.name()])),
  ];
}

function makeProgram(env: Record<string, string> = {}): Command {
  return createProgram({
    ...systemHost,
    warn: () => undefined,
    setExitCode: () => undefined,
    env,
    main: 'azimuth',
    print: () => undefined,
    write: () => Promise.resolve(),
  });
}

it('gives --json to each command, unless it runs a server or prints for a shell', () => {
  const program = makeProgram();
  const servers = ['server', 'server worker', 'dev', 'backup serve', 'rollout controller', 'cosi'];
  const roles = ['gateway', 'metadata', 'storage', 'curator', 'replication'];

  expect(withoutJson(program).sort()).toEqual(
    [...servers, ...roles, 'completion', 'completion words'].sort(),
  );
});

it.each([
  ['its option', ['--buckets', 'photos,Reports'], { AZIMUTH_BUCKETS: 'photos' }],
  ['its variable', [], { AZIMUTH_BUCKETS: 'photos,Reports' }],
])('dev refuses a bad bucket name in %s before it starts', async (_where, args, env) => {
  // No cluster can start in this directory.
  const words = ['dev', '--data', '/dev/null/data', ...args];
  await expect(makeProgram(env).parseAsync(words, { from: 'user' })).rejects.toThrow(
    'buckets.1: not a valid bucket name',
  );
});

it.each([
  [['plan', '--json'], 0, '"hardware"', ''],
  [['zone', 'drain', '--help'], 0, 'Usage: azimuth zone drain', ''],
  [['jobs', 'pause'], 1, '', 'missing required argument'],
  [['status'], 1, '', '/from/the/variable'],
])('runs %j with the given variables and streams', async (args, code, out, err) => {
  const output = { out: '', err: '' };
  const exitCode = await runCommand(args, {
    host: systemHost,
    env: { AZIMUTH_DATA: '/from/the/variable' },
    stdout: (text) => (output.out += text),
    stderr: (text) => (output.err += text),
  });

  expect(exitCode).toBe(code);
  expect(output.out).toContain(out);
  expect(output.err).toContain(err);
});
