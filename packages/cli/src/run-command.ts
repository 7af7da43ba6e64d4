import { isSystemError, StoreError } from '@azimuth/common';
import type { Host } from '@azimuth/runtime';
import { CommanderError } from 'commander';
import type { Command, OutputConfiguration } from 'commander';

import { expandAliases } from './aliases';
import type { CliContext } from './cli-context';
import { renderError } from './output/error-text';
import { visibleText } from './output/visible-text';
import { createProgram } from './program';

const EXIT_BY_SIGPIPE = 141;

/** The machine, the variables and the standard streams of one command. */
export interface CommandOptions extends Pick<CliContext, 'env' | 'terminal'> {
  readonly host: Host;
  /** May return a promise that settles when the text is written, for backpressure. */
  readonly stdout: (text: string) => unknown;
  readonly stderr: (text: string) => unknown;
  /** Path of this program. Only commands that start processes need it. */
  readonly main?: string;
}

/**
 * Runs a command line, without the name of the program, and resolves to its exit code. Admin and
 * recovery commands use nothing but `options`, unless they look up an AWS profile. A command that
 * runs a service takes over the Node.js process and never resolves.
 */
export async function runCommand(
  args: readonly string[],
  options: CommandOptions,
): Promise<number> {
  const { host, env, stdout, stderr, terminal, main = 'azimuth' } = options;
  let exitCode = 0;
  // All that commands print passes here, so none can forget to escape what a tenant has chosen.
  // A pipe or a file may end in a terminal too.
  const write = async (text: string): Promise<void> => {
    await stdout(visibleText(text));
  };
  const writeOut = (text: string): void => void write(text).catch(() => undefined);
  const writeErr = (text: string): void => void stderr(visibleText(text));
  const program = createProgram({
    ...host,
    env,
    main,
    terminal,
    write,
    print: (line) => writeOut(`${line}\n`),
    warn: (line) => writeErr(`azimuth: ${line}\n`),
    setExitCode: (code) => void (exitCode = code),
  });
  detachFromProcess(program, { writeOut, writeErr });
  try {
    await program.parseAsync(expandAliases(args), { from: 'user' });
    return exitCode;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode;
    // The reader has left, as `head` does. Other programs die of SIGPIPE then, without a word.
    if (isSystemError(error, 'EPIPE')) return EXIT_BY_SIGPIPE;
    const lines =
      error instanceof StoreError
        ? renderError(error)
        : [`azimuth: ${String((error as Error).stack ?? error)}`];
    writeErr(`${lines.join('\n')}\n`);
    return 1;
  }
}

/** Keeps Commander from exiting and from printing by itself. Added commands inherit no settings. */
function detachFromProcess(command: Command, output: OutputConfiguration): void {
  command.exitOverride().configureOutput(output);
  for (const subcommand of command.commands) detachFromProcess(subcommand, output);
}
