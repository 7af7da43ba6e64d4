import { spawn } from 'node:child_process';

const EXIT_MS_MAX = 5_000;

/**
 * Ends the process as soon as its pipes have taken all output; `process.exit` alone drops the rest.
 * Commands exit explicitly because a connection attempt to a node that drops packets cannot be
 * cancelled, and would keep the process alive for minutes.
 *
 * @param code default: `process.exitCode`
 */
export async function exitAfterOutput(code = process.exitCode): Promise<never> {
  // A reader that has left is no failure.
  for (const stream of [process.stdout, process.stderr])
    await new Promise((resolve) => stream.write('', resolve));
  process.exit(code);
}

/** Never resolves. A command that runs a service returns it, because its end exits the process. */
export function untilExit(): Promise<never> {
  return new Promise(() => undefined);
}

/**
 * Has this process killed when its exit takes longer than `waitMs`. Node waits for its I/O threads
 * then, and a disk that hangs never gives one back. No timer runs any more, so a child watches.
 */
export function limitExit(waitMs = EXIT_MS_MAX): void {
  const watch = `process.stdin.resume().on('end', () => process.exit());
    setTimeout(() => process.kill(${process.pid}, 'SIGKILL'), ${waitMs});`;
  process.once('exit', () => {
    try {
      spawn(process.execPath, ['--eval', watch], { env: {}, stdio: ['pipe', 'ignore', 'ignore'] });
    } catch {
      // Without memory for a child, the exit goes on unwatched.
    }
  });
}
