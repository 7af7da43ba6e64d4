import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { systemHost } from '@azimuth/runtime';
import type { Command } from 'commander';

import { expandAliases } from '../src/aliases';
import { wordsAfter } from '../src/commands/completion';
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
  const servers = [
    'server',
    'server worker',
    'dev',
    'backup serve',
    'cluster rollout controller',
    'cosi',
  ];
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
  [['cluster', 'plan', '--json'], 0, '"hardware"', ''],
  [['plan', '--profile', '7+5'], 0, '7+5', ''],
  [['cluster', 'plan', '--erasure-profile', '7+5'], 0, '7+5', ''],
  [['cluster', 'plan', '--profile', 'absent'], 1, '', 'no AWS profile absent'],
  [['--profile', 'absent', 'plan'], 1, '', 'no AWS profile absent'],
  [['server', 'credentials', '--profile', 'wrong'], 1, '', 'profile: '],
  [['help', 'quota'], 0, 'Usage: azimuth bucket quota', ''],
  [['profile'], 1, '', '/from/the/variable'],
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

describe('the command lines of 1.0', () => {
  const program = makeProgram();
  // Each line has a command of release 1.0, and all its options.
  const lines = readFileSync(join(__dirname, 'commands-1.0.txt'), 'utf8').trim().split('\n');

  it.each(lines)('still has %s', (line) => {
    let command = program;
    for (const word of expandAliases(line.split(' '))) {
      const options = command.options.map(({ long }) => long);
      expect([...command.commands.map((each) => each.name()), ...options]).toContain(word);
      command = command.commands.find((each) => each.name() === word) ?? command;
    }
  });

  it.each([
    ['--profile plan quota list', '--profile plan bucket quota list'],
    ['--endpoint=URL trace --profile east', '--endpoint=URL cluster trace --profile east'],
    [
      '--profile east storage-class set GLACIER --profile=6+3',
      '--profile east cluster storage-class set GLACIER --erasure-profile=6+3',
    ],
    ['config show --profile 4+2', 'config show --erasure-profile 4+2'],
    ['jobs pause repair', 'jobs pause repair'],
    ['constructor', 'constructor'],
  ])('reads `%s` as `%s`', (line, expanded) => {
    expect(expandAliases(line.split(' ')).join(' ')).toBe(expanded);
  });

  it('completes an alias, but does not offer it', () => {
    expect(wordsAfter(program, ['quota'])).toContain('recount');
    expect(wordsAfter(program, [])).not.toContain('quota');
  });
});

it('means an AWS profile by every --profile', () => {
  const optionsOf = (command: Command): Command['options'] => [
    ...command.options,
    ...command.commands.flatMap(optionsOf),
  ];
  const profiles = optionsOf(makeProgram()).filter(({ long }) => long === '--profile');

  expect(profiles.filter(({ description }) => !description.startsWith('AWS profile'))).toEqual([]);
});
