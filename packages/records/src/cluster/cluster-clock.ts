/** Clocks that differ by at most this much agree. A larger difference is a jump, or skew. */
export const CLOCK_TOLERANCE_MS = 60_000;

/** The clocks as one metadata node sees them. See docs/operations/clocks.md. */
export interface ClockStatus {
  /** The wall clock of this node minus that of the majority. */
  readonly skewMs: number;
  /** A jump of most nodes' wall clocks that the cluster does not trust yet; null without one. */
  readonly jump: ClockJump | null;
}

/** A jump in the wall clock of most metadata nodes, which the cluster does not trust yet. */
export interface ClockJump {
  /** Positive for a jump forwards. */
  readonly offsetMs: number;
  /** True for a forward jump seen at startup, which may be just the time the cluster was off. */
  readonly isDowntime: boolean;
  /** Time until the jump is auto-accepted; null for an implausible date or a large step back. */
  readonly acceptedInMs: number | null;
}

/** True for a timestamp that a clock has left in the future before it was corrected. */
export function isFutureDated(timeMs: number, nowMs: number): boolean {
  return timeMs > nowMs + CLOCK_TOLERANCE_MS;
}
