/**
 * Shares one sync among all waiting callers. Each caller gets a sync that starts after its call, so
 * the sync covers all earlier writes of that caller.
 */
export class GroupSync {
  readonly #sync: () => Promise<void>;
  #running: Promise<void> | null = null;
  #next: Promise<void> | null = null;

  constructor(sync: () => Promise<void>) {
    this.#sync = sync;
  }

  run(): Promise<void> {
    this.#next ??= this.#startNext();
    return this.#next;
  }

  async #startNext(): Promise<void> {
    // The running sync may predate the caller's write, so wait for it and then start another.
    await this.#running?.catch(() => undefined);
    await Promise.resolve();
    this.#next = null;
    const running = this.#sync();
    this.#running = running;
    await running;
  }
}
