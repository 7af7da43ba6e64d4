import type { Clock } from '@azimuth/common';

/** A watcher that is unresponsive for this long is gone or has found another leader. */
const WATCHER_IDLE_MS_MAX = 3_000;
const SETTLE_MS_MAX = 1_000;
/** How long a new leader allows for the watch clients of the old leader to reconnect to it. */
const GATHER_MS = 1_250;

interface Progress {
  readonly since: number;
  readonly askedMs: number;
}

interface Waiting {
  readonly version: number;
  readonly behind: Set<object>;
  readonly finish: () => void;
}

/**
 * Tracks which version of the root state each watcher has. When a watcher asks for changes after a
 * version, it has that version. When all watchers have asked for changes after a new version, the
 * change is in force on every watcher that can be reached.
 *
 * W1 A change waits for a watcher for at most SETTLE_MS_MAX. A watcher that is cut off delays one
 *    change and is then forgotten until it asks again. A watcher whose session ends is forgotten at
 *    once.
 * W2 A new leader knows no watchers yet. It first waits for the time in which all reachable
 *    watchers ask, and only then treats its list as complete.
 */
export class WatcherProgress {
  readonly #clock: Clock;
  readonly #watchers = new Map<object, Progress>();
  readonly #waiting = new Set<Waiting>();
  #gatheredMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#watchers.size;
  }

  /** Records that the session `watcher` has version `since`, and is polling for later changes. */
  hear(watcher: object, since: number): void {
    const polledMs = this.#clock.monotonicMs();
    if (!this.#watchers.has(watcher)) this.#forgetIdle(polledMs);
    this.#watchers.set(watcher, { since, askedMs: polledMs });
    this.#release(watcher, since);
  }

  /** Stops waiting for a watcher whose session has ended. */
  forget(watcher: object): void {
    if (this.#watchers.delete(watcher)) this.#release(watcher, Infinity);
  }

  /** Called on becoming leader: starts the wait for watchers to reconnect to this node (W2). */
  lead(): void {
    this.#gatheredMs = this.#clock.monotonicMs() + GATHER_MS;
  }

  /** Resolves when every recently active watcher has `version`, or on timeout (W1). */
  async settled(version: number): Promise<void> {
    const waitMs = this.#gatheredMs - this.#clock.monotonicMs();
    if (waitMs > 0) await this.#clock.sleep(waitMs);
    await this.#allBehind(version);
  }

  #allBehind(version: number): Promise<void> {
    this.#forgetIdle(this.#clock.monotonicMs());
    const behind = new Set<object>();
    for (const [watcher, { since }] of this.#watchers) if (since < version) behind.add(watcher);
    if (behind.size === 0) return Promise.resolve();
    return new Promise((resolve) => {
      const finish = (): void => {
        cancelTimer();
        this.#waiting.delete(waiting);
        resolve();
      };
      const waiting = { version, behind, finish };
      const cancelTimer = this.#clock.schedule(SETTLE_MS_MAX, () => {
        for (const watcher of behind) this.#watchers.delete(watcher);
        finish();
      });
      this.#waiting.add(waiting);
    });
  }

  /** Records that `watcher` has seen map version `since`, which may complete some waits. */
  #release(watcher: object, since: number): void {
    for (const waiting of [...this.#waiting]) {
      if (since < waiting.version) continue;
      waiting.behind.delete(watcher);
      if (waiting.behind.size === 0) waiting.finish();
    }
  }

  #forgetIdle(nowMs: number): void {
    for (const [watcher, { askedMs: polledMs }] of this.#watchers) {
      if (nowMs - polledMs > WATCHER_IDLE_MS_MAX) this.#watchers.delete(watcher);
    }
  }
}
