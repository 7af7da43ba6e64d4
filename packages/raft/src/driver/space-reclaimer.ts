import type { StateMachine } from './state-machine';

const STEP_MS = 50;
const PAUSE_MS = 10_000;
/** Between passes that free disk space, pause this many times as long as the last pass took. */
const PAUSE_FACTOR = 10;

/**
 * Frees the space of deleted records on a nearly full volume. It forces a database compaction, and
 * then a new Raft snapshot, because the old snapshot pins the old database files. Normally further
 * writes trigger both, but a full volume refuses writes.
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

  /** True if the next disk cleanup is due, and entries were applied since the last one began. */
  isDue(nowMs: number): boolean {
    return nowMs >= this.#nextMs && this.#machine.lastApplied() > this.#doneIndex;
  }

  /** Runs one compaction step. True when done: a new Raft snapshot then frees the old files. */
  async work(nowMs: number): Promise<boolean> {
    // Reclaiming spans several calls, and is followed by a pause proportional to its duration.
    // Restart the timing after a long gap between calls, which would inflate that pause.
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
