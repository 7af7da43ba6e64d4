import type { StateMachine } from './state-machine';

const STEP_MS = 50;
const PAUSE_MS = 10_000;
/** Between passes that free disk space, pause this many times as long as the last pass took. */
const PAUSE_FACTOR = 10;

/**
 * Frees the space of deleted records on a nearly full volume, by forcing a compaction and then a
 * snapshot, which releases the old files. Normally further writes trigger both, but a full volume
 * refuses writes.
 */
export class SpaceReclaimer {
  readonly #machine: StateMachine;
  #nextMs = 0;
  #doneIndex = 0;
  /** When the running pass to free disk space began, and at which log index; null if none runs. */
  #round: { readonly startedMs: number; readonly index: number } | null = null;

  constructor(machine: StateMachine) {
    this.#machine = machine;
  }

  /** True if it is time to reclaim space, and entries were applied since reclaiming last began. */
  isDue(nowMs: number): boolean {
    return nowMs >= this.#nextMs && this.#machine.lastApplied() > this.#doneIndex;
  }

  /** Lets the state machine free some disk space. True when it is done: take a snapshot then. */
  async work(nowMs: number): Promise<boolean> {
    // Forget an unfinished attempt after a long gap between calls: its start time is outdated.
    if (nowMs > this.#nextMs + PAUSE_MS) this.#round = null;
    const round = (this.#round ??= { startedMs: nowMs, index: this.#machine.lastApplied() });
    this.#nextMs = nowMs + STEP_MS;
    if ((await this.#machine.reclaim?.()) === false) return false;
    this.#round = null;
    this.#doneIndex = round.index;
    this.#nextMs = nowMs + Math.max(PAUSE_MS, PAUSE_FACTOR * (nowMs - round.startedMs));
    return true;
  }
}
