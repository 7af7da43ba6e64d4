import type { Host } from '@azimuth/runtime';

/** The parts of the process environment that commands use. */
export interface CliContext extends Host {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Path of this program, as Node.js runs it. */
  readonly main: string;
  /** This and `write` escape control characters. */
  readonly print: (line: string) => void;
  /**
   * Writes text whose loss matters. Resolves when the output has taken it, rejects when it cannot.
   */
  readonly write: (text: string) => Promise<void>;
  /** Prints a line to standard error. */
  readonly warn: (line: string) => void;
  /** Writes to standard error, and escapes nothing. Absent when that is no terminal. */
  readonly terminal?: ((text: string) => void) | undefined;
  /** Sets the exit code of a command that ends without an error. Default: 0. */
  readonly setExitCode: (code: number) => void;
}
