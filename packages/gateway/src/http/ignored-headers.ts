import type { Clock, Logger } from '@azimuth/common';

const NAME_LENGTH_MAX = 128;
const LOGGED_NAMES_MAX = 1_000;
const ACCOUNT_NAMES_PER_MINUTE_MAX = 20;

/** Logs each unknown header name once (G-17), with bounded memory and a rate limit per account. */
export class IgnoredHeaders {
  readonly #logger: Logger;
  readonly #clock: Clock;
  /** Header names already logged, oldest first. */
  readonly #names = new Set<string>();
  /** Lines logged in the current minute, by account id. */
  readonly #lineCounts = new Map<string, number>();
  #minute = 0;

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  note(name: string, accountId: string): void {
    const header = name.slice(0, NAME_LENGTH_MAX);
    if (this.#names.has(header)) return;
    const minute = Math.floor(this.#clock.monotonicMs() / 60_000);
    if (minute !== this.#minute) this.#lineCounts.clear();
    this.#minute = minute;
    const lineCount = this.#lineCounts.get(accountId) ?? 0;
    if (lineCount >= ACCOUNT_NAMES_PER_MINUTE_MAX) return;
    this.#lineCounts.set(accountId, lineCount + 1);
    const [oldest = ''] = this.#names.add(header);
    if (this.#names.size > LOGGED_NAMES_MAX) this.#names.delete(oldest);
    this.#logger.info({ header, accountId }, 'ignoring an unknown header');
  }
}
