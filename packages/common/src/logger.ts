export type LogFields = Readonly<Record<string, unknown>>;

/**
 * Logs are events: a constant message and structured fields, as in `logger.warn({ diskId }, 'disk
 * fenced')`. Never log secrets: no credentials, signatures, session keys or object bytes.
 */
export interface Logger {
  debug(fields: LogFields, message: string): void;
  info(fields: LogFields, message: string): void;
  warn(fields: LogFields, message: string): void;
  error(fields: LogFields, message: string): void;
  child(fields: LogFields): Logger;
}

export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'silent';

export const silentLogger: Logger = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
  child: () => silentLogger,
};
