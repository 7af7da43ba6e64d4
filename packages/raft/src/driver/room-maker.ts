import type { StateMachine } from './state-machine';

const STEP_MS = 50;
const PAUSE_MS = 10_000;
/** The pause after a round is this many times its duration. The node also has other work to do. */
const PAUSE_FACTOR = 10;

/**
 * Frees the room of deleted records while a volume is short of room. The state machine copies the
 * live records together, then a snapshot releases the old files. Normally both steps wait until
 * they would free more. But that never happens while nothing can be written.
 */
export class RoomMaker {
  readonly #machine: StateMachine;
  #nextMs = 0;
  #doneIndex = 0;
  /** When the round began, and at which entry. Null between rounds. */
  #round: { readonly startedMs: number; readonly index: number } | null = null;

  constructor(machine: StateMachine) {
    this.#machine = machine;
  }

  /** True when the pause is over and something was applied since the last round began. */
  isDue(nowMs: number): boolean {
    return nowMs >= this.#nextMs && this.#machine.lastApplied() > this.#doneIndex;
  }

  /** Does a small step. Returns true when it is time for the snapshot. */
  async work(nowMs: number): Promise<boolean> {
    // The volume may have had room for a while since the last step.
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
