import type { Clock, Random } from '@azimuth/common';

/** The parts of the process environment that commands use. */
export interface CliContext {
  readonly clock: Clock;
  readonly random: Random;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Path of this program, as Node.js runs it. */
  readonly main: string;
  /** This and `write` escape control characters. */
  readonly print: (line: string) => void;
  /**
   * Writes text whose loss matters. Resolves when the output has taken it, rejects when it cannot.
   */
  readonly write: (text: string) => Promise<void>;
  /** Writes to standard error, and escapes nothing. Absent when that is no terminal. */
  readonly terminal?: ((text: string) => void) | undefined;
}
