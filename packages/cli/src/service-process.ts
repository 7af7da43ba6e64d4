import { StoreError } from '@azimuth/common';
import type { Service } from '@azimuth/common';

import type { CliContext } from './cli-context';
import { limitExit, untilExit } from './exit';
import { renderError } from './output/error-text';
import { visibleText } from './output/visible-text';
import { describeError, logProcessEvents } from './process-events';
import type { LogEvent } from './process-events';
import { tuneV8 } from './tune-v8';

const CLOSE_TIMEOUT_MS = 60_000;

/**
 * Tunes V8 and installs a service's crash handlers. An unhandled error exits at once with code 1,
 * because a process with possibly inconsistent state must not acknowledge any request.
 */
export function prepareServiceProcess(): void {
  tuneV8();
  logProcessEvents(process, log, () => process.exit(1));
  limitExit();
}

/**
 * Runs a service until SIGTERM or SIGINT, then closes it and exits.
 *
 * @param exitWithParent close when standard input ends, which means that the parent process has
 *   exited. The parent also handles Ctrl-C.
 */
export async function runServiceProcess(
  { clock }: CliContext,
  start: () => Promise<Service>,
  exitWithParent = false,
): Promise<void> {
  prepareServiceProcess();
  let service: Service | null = null;
  let isClosing = false;
  const close = (why: string): void => {
    if (isClosing) return;
    isClosing = true;
    log('info', { why }, 'closing');
    clock.schedule(CLOSE_TIMEOUT_MS, () => crash('close timed out', new StoreError('TIMEOUT')));
    (service?.close() ?? Promise.resolve()).then(
      () => process.exit(0),
      (error: unknown) => crash('close failed', error),
    );
  };
  process.on('SIGTERM', () => close('SIGTERM'));
  process.on('SIGINT', () => {
    if (!exitWithParent) close('SIGINT');
  });
  // Always handle SIGHUP, even with nothing to reload: by default it terminates the process.
  process.on('SIGHUP', () => service?.reload?.());
  if (exitWithParent) {
    process.stdin.on('error', () => close('parent is gone'));
    process.stdin.on('end', () => close('parent is gone'));
    process.stdin.resume();
  }
  try {
    service = await start();
  } catch (error) {
    if (error instanceof StoreError)
      process.stderr.write(`${visibleText(renderError(error).join('\n'))}\n`);
    crash('start failed', error);
  }
  return untilExit();
}

function crash(what: string, error: unknown): never {
  log('fatal', describeError(error), what);
  process.exit(1);
}

/** Logs process events while no node's logger exists. Synchronous, so an exit loses none. */
const log: LogEvent = (level, fields, msg) => {
  const time = new Date().toISOString();
  process.stdout.write(`${JSON.stringify({ level, time, pid: process.pid, ...fields, msg })}\n`);
};
