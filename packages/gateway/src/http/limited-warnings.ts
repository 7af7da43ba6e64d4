import { getOrAdd } from '@azimuth/common';
import type { Clock, LogFields, Logger } from '@azimuth/common';

/** Rate limit for each distinct warning message. */
const WARNINGS_PER_SECOND_MAX = 10;

interface Count {
  second: number;
  warnings: number;
  omitted: number;
}

/**
 * Returns a logger that rate-limits warnings and reports how many it omitted. During an outage or
 * attack, every request may cause one. Metrics still count them all.
 */
export function limitedWarnings(logger: Logger, clock: Clock): Logger {
  // Messages are constants, so the map stays small.
  const counts = new Map<string, Count>();
  const warn = (fields: LogFields, message: string): void => {
    const second = Math.floor(clock.monotonicMs() / 1000);
    const count = getOrAdd(counts, message, () => ({ second, warnings: 0, omitted: 0 }));
    if (count.second !== second) Object.assign(count, { second, warnings: 0 });
    count.warnings += 1;
    if (count.warnings > WARNINGS_PER_SECOND_MAX) {
      count.omitted += 1;
      return;
    }
    logger.warn(count.omitted === 0 ? fields : { ...fields, omitted: count.omitted }, message);
    count.omitted = 0;
  };
  return {
    debug: (fields, message) => logger.debug(fields, message),
    info: (fields, message) => logger.info(fields, message),
    warn,
    error: (fields, message) => logger.error(fields, message),
    child: (fields) => limitedWarnings(logger.child(fields), clock),
  };
}
