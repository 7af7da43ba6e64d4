import { execFile } from 'node:child_process';
import type { ExecFileException } from 'node:child_process';

import { StoreError } from '@azimuth/common';

/**
 * Runs a system command with `input` on its standard input. Resolves with its output.
 *
 * @throws StoreError UNAVAILABLE when the command does not exist, or fails; then with its reason.
 */
export type RunTool = (command: readonly string[], input?: string) => Promise<string>;

const OUTPUT_BYTES_MAX = 64 * 1024 * 1024;
const REASON_CHARACTERS_MAX = 300;

export const runTool: RunTool = (command, input = '') => {
  const [program = '', ...args] = command;
  return new Promise((resolve, reject) => {
    const child = execFile(program, args, { maxBuffer: OUTPUT_BYTES_MAX }, (error, out, err) => {
      if (error === null) resolve(out);
      else {
        const reason = (err.trim() || describeEnd(error)).slice(0, REASON_CHARACTERS_MAX);
        reject(new StoreError('UNAVAILABLE', { command: command.join(' '), reason }));
      }
    });
    // The command may end before it reads all input. Its exit code then tells the reason.
    child.stdin?.on('error', () => undefined).end(input);
  });
};

/** Describes a failed command. `code` is a string when the command could not be spawned. */
function describeEnd({ code, message }: ExecFileException): string {
  if (typeof code === 'string') return message;
  return `the command exited with ${code == null ? 'a signal' : `code ${code}`}`;
}
