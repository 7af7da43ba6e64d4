import type { Clock } from '@azimuth/common';

export interface LoadReading {
  readonly inFlight: number;
  readonly readLatencyMs: number;
}

/** Repair is never throttled below this fraction of its full rate, so that it always finishes. */
export const FLOOR_SHARE = 0.1;
/** The client load up to which repair runs at its full rate. */
const IDLE: LoadReading = { inFlight: 8, readLatencyMs: 20 };
/** At or above this client load, repair is throttled to its minimum rate. */
const BUSY: LoadReading = { inFlight: 64, readLatencyMs: 200 };

/** The fraction of its rate that repair may use: 1 when idle, down to `FLOOR_SHARE`. Pure. */
export function repairShare(load: LoadReading): number {
  const busy = (of: keyof LoadReading): number => (load[of] - IDLE[of]) / (BUSY[of] - IDLE[of]);
  return 1 - (1 - FLOOR_SHARE) * Math.min(1, Math.max(0, busy('inFlight'), busy('readLatencyMs')));
}

/** The measured latency loses half of its value in this time if no new read arrives. */
const HALF_LIFE_MS = 2_000;
/** Weight of a new read in the moving average. */
const WEIGHT = 0.1;

/** Measures the load that clients put on this node. */
export class ClientLoad {
  readonly #clock: Clock;
  #inFlight = 0;
  #readLatencyMs = 0;
  #measuredMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get reading(): LoadReading {
    const ageMs = this.#clock.monotonicMs() - this.#measuredMs;
    const readLatencyMs = this.#readLatencyMs * 0.5 ** (ageMs / HALF_LIFE_MS);
    return { inFlight: this.#inFlight, readLatencyMs };
  }

  /**
   * Call this when a request begins. Call the returned function when it ends, with the duration in
   * ms for a read, or null for any other request.
   */
  begin(): (readMs: number | null) => void {
    this.#inFlight += 1;
    return (readMs) => {
      this.#inFlight -= 1;
      if (readMs === null) return;
      const before = this.reading.readLatencyMs;
      this.#readLatencyMs = before + WEIGHT * (readMs - before);
      this.#measuredMs = this.#clock.monotonicMs();
    };
  }
}
