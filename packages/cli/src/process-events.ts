import type { EventEmitter } from 'node:events';

import { StoreError } from '@azimuth/common';

/** Writes an event of the process itself, in the same format as the role's log. */
export type LogEvent = (
  level: 'info' | 'warn' | 'fatal',
  fields: Readonly<Record<string, unknown>>,
  message: string,
) => void;

/**
 * Logs events that Node.js would otherwise print as text: warnings, including deprecations, and
 * unhandled errors. Calls `end` after it has logged an unhandled error.
 */
export function logProcessEvents(
  process: Pick<EventEmitter, 'on' | 'removeAllListeners'>,
  log: LogEvent,
  end: () => void,
): void {
  // Remove the default listener of Node.js, which prints warnings to standard error.
  process.removeAllListeners('warning');
  process.on('warning', (warning: Error) => log('warn', describeError(warning), 'Node.js warning'));
  const fail = (what: string) => (error: unknown) => {
    log('fatal', describeError(error), what);
    end();
  };
  process.on('unhandledRejection', fail('unhandled rejection'));
  process.on('uncaughtException', fail('uncaught exception'));
}

/** Converts an error, or any other thrown value, to log fields. */
export function describeError(error: unknown): Readonly<Record<string, unknown>> {
  const { name, message, stack } = error instanceof Error ? error : new Error(String(error));
  const code = (error as { readonly code?: unknown } | null | undefined)?.code;
  const cause = error instanceof StoreError ? error.cause : undefined;
  return {
    name,
    code,
    error: message,
    stack,
    ...(cause instanceof Error ? { cause: cause.message } : {}),
  };
}
