/** We abort a start after this time without progress. */
const SILENCE_MAX_MS = 120_000;
/** We abort a start after this time in any case. */
const START_MAX_MS = 600_000;

/**
 * Decides how long to wait for starting processes. On a busy machine a start takes minutes, so
 * every progress of one process extends the wait for all. Pure.
 */
export class StartPatience {
  readonly #startedMs: number;
  #changedMs: number;

  constructor(nowMs: number) {
    this.#startedMs = nowMs;
    this.#changedMs = nowMs;
  }

  /** Call this when a process has made progress. */
  noteChange(nowMs: number): void {
    this.#changedMs = nowMs;
  }

  isOver(nowMs: number): boolean {
    return nowMs - this.#changedMs > SILENCE_MAX_MS || nowMs - this.#startedMs > START_MAX_MS;
  }
}

export interface LateProcess {
  readonly nodeId: string;
  /** The reason that the process reports. */
  readonly waitsFor: string;
}

/** `a-storage-1, b-storage-1: waits for …; c-gateway-1: has ended`. */
export function describeLate(late: readonly LateProcess[]): string {
  const reasons = [...new Set(late.map(({ waitsFor }) => waitsFor))];
  return reasons
    .map((reason) => {
      const nodes = late.filter(({ waitsFor }) => waitsFor === reason).map(({ nodeId }) => nodeId);
      return `${nodes.sort().join(', ')}: ${reason}`;
    })
    .join('; ');
}
