import { spawn } from 'node:child_process';

const EXIT_MS_MAX = 5_000;

/**
 * Exits once stdout and stderr are flushed; `process.exit` alone drops buffered output. Commands
 * exit explicitly because a connection attempt to a node that drops packets cannot be cancelled,
 * and would keep the process alive for minutes.
 */
export async function exitAfterOutput(code = process.exitCode): Promise<never> {
  // Ignore write errors: the reader may have closed the pipe.
  for (const stream of [process.stdout, process.stderr])
    await new Promise((resolve) => stream.write('', resolve));
  process.exit(code);
}

/** Returns a promise that never settles, which keeps a service command's process running. */
export function untilExit(): Promise<never> {
  return new Promise(() => undefined);
}

/**
 * Kills this process if exiting takes longer than `waitMs`. At exit Node.js joins its I/O threads,
 * which a hung disk blocks forever. Timers no longer run then, so the watchdog is a child process.
 */
export function limitExit(waitMs = EXIT_MS_MAX): void {
  const watch = `process.stdin.resume().on('end', () => process.exit());
    setTimeout(() => process.kill(${process.pid}, 'SIGKILL'), ${waitMs});`;
  process.once('exit', () => {
    try {
      spawn(process.execPath, ['--eval', watch], { env: {}, stdio: ['pipe', 'ignore', 'ignore'] });
    } catch {
      // If the watchdog cannot be spawned, for example for lack of memory, exit without it.
    }
  });
}
