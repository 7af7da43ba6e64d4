import type { StateMachine } from './state-machine';

const STEP_MS = 50;
const PAUSE_MS = 10_000;
/** Between passes that free disk space, pause this many times as long as the last pass took. */
const PAUSE_FACTOR = 10;

/**
 * Frees the disk space of deleted records while a volume is low on space: the state machine
 * compacts, then a new snapshot releases the old files. Normally both wait until there is more to
 * free, which never happens while writes are refused.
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

  /** True if it is time to free space again, and entries were applied since the last pass began. */
  isDue(nowMs: number): boolean {
    return nowMs >= this.#nextMs && this.#machine.lastApplied() > this.#doneIndex;
  }

  /** Runs one reclaim step. Returns true when the round is done and a snapshot should follow. */
  async work(nowMs: number): Promise<boolean> {
    // Calls stop while the volume has enough free space. After such a gap, start a new round.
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
