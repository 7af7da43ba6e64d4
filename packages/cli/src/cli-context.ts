import type { Host } from '@azimuth/runtime';

/** The parts of the process environment that commands use. */
export interface CliContext extends Host {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Path of this program, as Node.js runs it. */
  readonly main: string;
  /** Prints a line to standard output, with control characters escaped. */
  readonly print: (line: string) => void;
  /** Writes to standard output, with control characters escaped. Rejects if the write fails. */
  readonly write: (text: string) => Promise<void>;
  /** Prints a line to standard error. */
  readonly warn: (line: string) => void;
  /** Writes to standard error, passing ANSI codes through. Absent if that is not a terminal. */
  readonly terminal?: ((text: string) => void) | undefined;
  /** Sets the exit code of a command that ends without an error. Default: 0. */
  readonly setExitCode: (code: number) => void;
}
