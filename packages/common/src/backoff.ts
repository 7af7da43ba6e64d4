import type { Clock } from './clock';
import type { Random } from './random';
import { hasCode } from './store-error';

const OVERLOADED_RETRIES_MAX = 6;
const OVERLOADED_PAUSE_MS = 250;

export interface BackoffOptions {
  readonly baseMs: number;
  readonly maxMs: number;
}

/** Full-jitter exponential delay before attempt `attempt` (0-based): uniform in [0, min(max, base·2^n)]. */
export function backoffMs(attempt: number, options: BackoffOptions, random: Random): number {
  const ceilingMs = Math.min(options.maxMs, options.baseMs * 2 ** Math.min(attempt, 30));
  return random.next() * ceilingMs;
}

/** Retries `read` a limited number of times while it fails with OVERLOADED, with growing pauses. */
export async function retryOverloaded<Result>(
  clock: Clock,
  signal: AbortSignal,
  read: () => Promise<Result>,
): Promise<Result> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await read();
    } catch (error) {
      if (!hasCode(error, 'OVERLOADED') || attempt > OVERLOADED_RETRIES_MAX) throw error;
      await clock.sleep(attempt * OVERLOADED_PAUSE_MS, signal);
    }
  }
}
