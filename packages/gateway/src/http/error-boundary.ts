import type { EventEmitter } from 'node:events';

import { GuardedAbortController } from '@azimuth/common';
import type { Clock, LogFields, Logger } from '@azimuth/common';
import { Counter } from 'prom-client';
import type { Registry } from 'prom-client';

const SCOPES = ['request', 'connection', 'background'] as const;

/**
 * Keeps gateway bugs from crashing a process that may also run metadata and storage nodes. The
 * gateway is stateless, so failing the request, connection or background run is enough
 * (docs/decisions/0022-one-server.md). An error that escapes the boundary crashes the process.
 */
export class ErrorBoundary {
  readonly #logger: Logger;
  readonly #errors: Counter<'scope'>;

  constructor(logger: Logger, registry: Registry) {
    this.#logger = logger;
    this.#errors = new Counter({
      name: 'azimuth_gateway_internal_errors_total',
      help: 'Failed assertions and other unexpected errors, by what they ended.',
      labelNames: ['scope'],
      registers: [registry],
    });
    // Initialize the counters to zero, or alerts would miss the first increment.
    for (const scope of SCOPES) this.#errors.inc({ scope }, 0);
  }

  /** Logs and counts an unexpected error. The caller ends the work that it came from. */
  report(scope: (typeof SCOPES)[number], error: unknown, fields: LogFields = {}): void {
    this.#errors.inc({ scope });
    this.#logger.error({ scope, error, ...fields }, 'internal error');
  }

  /** If a listener of `emitter` throws, logs it and calls `end` with the event's arguments. */
  guardEvents(emitter: EventEmitter, end: (values: readonly unknown[]) => void): void {
    const emit = emitter.emit.bind(emitter);
    emitter.emit = (event: string | symbol, ...values: unknown[]): boolean => {
      try {
        return emit(event, ...values);
      } catch (error) {
        this.report('connection', error, { event: String(event) });
        end(values);
        return true;
      }
    };
  }

  /** Creates a request's abort controller, which catches and logs what its listeners throw. */
  createAbortController(): AbortController {
    return new GuardedAbortController((error) => this.report('request', error));
  }

  /** Returns a clock that catches and logs what the callbacks of its timers throw. */
  guardTimers(clock: Clock): Clock {
    const guarded = (callback: () => void) => (): void => {
      try {
        callback();
      } catch (error) {
        this.report('background', error);
      }
    };
    return {
      inner: clock,
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      sleep: (delayMs, signal) => clock.sleep(delayMs, signal),
      schedule: (delayMs, callback) => clock.schedule(delayMs, guarded(callback)),
      defer: (callback) => clock.defer(guarded(callback)),
      idleMs: () => clock.idleMs(),
    };
  }
}
