import type { Clock } from '@azimuth/common';

/** A client that has not polled for cluster map changes for this long counts as gone. */
const WATCHER_IDLE_MS_MAX = 3_000;
const SETTLE_MS_MAX = 1_000;
/** How long a new leader lets watch clients reconnect before assuming that it knows them all. */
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
 * Tells when a change to the root Raft group has reached all watchers: the processes that long-poll
 * for changes. A poll for changes after version N proves that its sender has N.
 *
 * W1 A change waits for a watcher for at most SETTLE_MS_MAX. A watcher that is cut off delays one
 *    change and is then forgotten until it polls again. A watcher whose session ends is forgotten
 *    at once.
 * W2 A new leader knows no watchers yet. It gives them GATHER_MS to reconnect, and only then treats
 *    its list as complete.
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

  /** Records that `watcher` has seen the cluster map up to version `since`, and polls for more. */
  hear(watcher: object, since: number): void {
    const polledMs = this.#clock.monotonicMs();
    if (!this.#watchers.has(watcher)) this.#forgetIdle(polledMs);
    this.#watchers.set(watcher, { since, askedMs: polledMs });
    this.#release(watcher, since);
  }

  /** Drops a disconnected watcher, so that nobody waits for it to see a cluster map change. */
  forget(watcher: object): void {
    if (this.#watchers.delete(watcher)) this.#release(watcher, Infinity);
  }

  /** Call on becoming leader. Starts a grace period for the old leader's watchers to reconnect. */
  lead(): void {
    this.#gatheredMs = this.#clock.monotonicMs() + GATHER_MS;
  }

  /** Waits until all active watchers have seen root state `version`, or until a timeout (W1). */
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

  /** Stops waiting for `watcher` to receive cluster map versions up to `since`. */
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
