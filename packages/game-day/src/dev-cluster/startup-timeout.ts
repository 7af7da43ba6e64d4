/** A startup times out after this long without progress. */
const NO_PROGRESS_MAX_MS = 120_000;
/** A startup times out after this long, even if it makes progress. */
const START_MAX_MS = 600_000;

/** A startup timeout shared by several processes. Progress of any of them extends it. */
export class StartupTimeout {
  readonly #startedMs: number;
  #changedMs: number;

  constructor(nowMs: number) {
    this.#startedMs = nowMs;
    this.#changedMs = nowMs;
  }

  noteProgress(nowMs: number): void {
    this.#changedMs = nowMs;
  }

  isExpired(nowMs: number): boolean {
    return nowMs - this.#changedMs > NO_PROGRESS_MAX_MS || nowMs - this.#startedMs > START_MAX_MS;
  }
}

export interface LateProcess {
  readonly nodeId: string;
  /** Why the process is not ready, as it reports it. */
  readonly waitsFor: string;
}

/** Groups unready processes by reason: `a-storage-1, b-storage-1: waits for …; c-gateway-1: …`. */
export function describeLate(late: readonly LateProcess[]): string {
  const reasons = [...new Set(late.map(({ waitsFor }) => waitsFor))];
  return reasons
    .map((reason) => {
      const nodes = late.filter(({ waitsFor }) => waitsFor === reason).map(({ nodeId }) => nodeId);
      return `${nodes.sort().join(', ')}: ${reason}`;
    })
    .join('; ');
}
