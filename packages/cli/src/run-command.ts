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

/** The host, environment variables and standard streams of one command. */
export interface CommandOptions extends Pick<CliContext, 'env' | 'terminal'> {
  readonly host: Host;
  /** Writes to standard output. May return a promise, for backpressure. */
  readonly stdout: (text: string) => unknown;
  readonly stderr: (text: string) => unknown;
  /** Path of this program. Only commands that start processes need it. */
  readonly main?: string;
}

/**
 * Runs a command line, without the program name, and resolves to its exit code. Admin and recovery
 * commands do all I/O through `options`, except for reading an AWS profile. A command that runs a
 * service takes over the Node.js process and never resolves.
 */
export async function runCommand(
  args: readonly string[],
  options: CommandOptions,
): Promise<number> {
  const { host, env, stdout, stderr, terminal, main = 'azimuth' } = options;
  let exitCode = 0;
  // All command output is escaped here, because it may contain tenant-supplied text. That includes
  // pipes and files, which may end up in a terminal.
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
    // The reader, such as `head`, has closed the pipe. Exit silently, as if killed by SIGPIPE.
    if (isSystemError(error, 'EPIPE')) return EXIT_BY_SIGPIPE;
    const lines =
      error instanceof StoreError
        ? renderError(error)
        : [`azimuth: ${String((error as Error).stack ?? error)}`];
    writeErr(`${lines.join('\n')}\n`);
    return 1;
  }
}

/** Stops Commander from exiting or printing directly. Recursive: subcommands inherit nothing. */
function detachFromProcess(command: Command, output: OutputConfiguration): void {
  command.exitOverride().configureOutput(output);
  for (const subcommand of command.commands) detachFromProcess(subcommand, output);
}
