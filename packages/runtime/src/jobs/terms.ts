import { StoreError } from '@azimuth/common';

/** Runs work while a condition holds. The work of a term begins when that of the last has ended. */
export class Terms {
  readonly #work: (term: AbortSignal) => Promise<void>;
  #term: AbortController | null = null;
  #ended = Promise.resolve();

  constructor(work: (term: AbortSignal) => Promise<void>) {
    this.#work = work;
  }

  /** Begins or ends a term. Returns true when that is a change. */
  follow(isOn: boolean): boolean {
    if (isOn === (this.#term !== null)) return false;
    this.#term?.abort(new StoreError('CANCELLED'));
    const next = isOn ? new AbortController() : null;
    if (next !== null) this.#ended = this.#ended.then(() => this.#work(next.signal));
    this.#term = next;
    return true;
  }

  /** Ends the term, and resolves when its work has ended. */
  end(): Promise<void> {
    this.follow(false);
    return this.#ended;
  }
}
