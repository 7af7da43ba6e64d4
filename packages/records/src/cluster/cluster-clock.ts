/** Clocks that differ by at most this much agree. A larger difference is a jump, or skew. */
export const CLOCK_TOLERANCE_MS = 60_000;

/** Wall clock skew and jumps, as one metadata node sees them. See docs/operations/clocks.md. */
export interface ClockStatus {
  /** The wall clock of this node minus that of the majority. */
  readonly skewMs: number;
  /** A jump of most nodes' wall clocks that the cluster does not trust yet; null without one. */
  readonly jump: ClockJump | null;
}

/** A jump in the wall clock of most metadata nodes, which the cluster does not trust yet. */
export interface ClockJump {
  /** How far the wall clock jumped. Positive is forwards. */
  readonly offsetMs: number;
  /** True if the clock jumped ahead across a restart: the cluster may just have been off. */
  readonly isDowntime: boolean;
  /** Time until the cluster accepts the clock jump. Null if that will not happen automatically. */
  readonly acceptedInMs: number | null;
}

/** True if `timeMs` is further in the future than normal clock skew can explain. */
export function isFutureDated(timeMs: number, nowMs: number): boolean {
  return timeMs > nowMs + CLOCK_TOLERANCE_MS;
}
