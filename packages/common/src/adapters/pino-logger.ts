import pino from 'pino';

import type { LogFields, Logger, LogLevel } from '../logger';

/** Size of the buffer for lines that cannot be written now. Later lines are lost. */
const UNWRITTEN_BYTES_MAX = 256 * 1024;

/**
 * A logger that writes one JSON object a line to standard output, unbuffered. When the disk is
 * full, log lines are lost, but the process continues.
 */
export function createLogger(level: LogLevel, fields: LogFields): Logger {
  // Log synchronously: on a full disk, an asynchronous destination retries forever at exit.
  const output = pino.destination({ dest: 1, sync: true, maxLength: UNWRITTEN_BYTES_MAX });
  output.on('error', () => undefined);
  return pino(
    {
      level,
      base: fields,
      formatters: { level: (label) => ({ level: label }) },
      timestamp: pino.stdTimeFunctions.isoTime,
      serializers: { error: pino.stdSerializers.err },
    },
    output,
  );
}
