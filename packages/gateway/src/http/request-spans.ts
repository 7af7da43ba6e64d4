import { addTo } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import type { OperationContext } from '../s3/operation';

/** Measures where one request spends its time, for `azimuth cluster trace`. */
export class RequestSpans {
  /** Total ms by span name. The set of names is small and fixed. */
  readonly durations = new Map<string, number>();
  readonly #clock: Clock;
  readonly #startedMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startedMs = clock.monotonicMs();
  }

  /** Records the time so far (access checks and queueing) as the `admission` span. */
  admit(): void {
    addTo(this.durations, 'admission', this.#clock.monotonicMs() - this.#startedMs);
  }

  /** Returns a context that times metadata calls and transfers, including waits for the client. */
  watch(context: OperationContext): OperationContext {
    const { metadata: inner, dataPath: path } = context;
    const metadata: OperationContext['metadata'] = {
      ...inner,
      root: (name, args, options) => this.#time(name, inner.root(name, args, options)),
      queryRoot: (name, args, options) => this.#time(name, inner.queryRoot(name, args, options)),
      index: (group, name, args, options) =>
        this.#time(name, inner.index(group, name, args, options)),
      queryIndex: (group, name, args, options) =>
        this.#time(name, inner.queryIndex(group, name, args, options)),
    };
    const dataPath: OperationContext['dataPath'] = {
      ...path,
      write: (...args) => this.#time('write-body', path.write(...args)),
      read: (...args) => this.#time('read-body', path.read(...args)),
    };
    return { ...context, metadata, dataPath };
  }

  #time<Result>(name: string, work: Promise<Result>): Promise<Result> {
    const startMs = this.#clock.monotonicMs();
    return work.finally(() => addTo(this.durations, name, this.#clock.monotonicMs() - startMs));
  }
}
