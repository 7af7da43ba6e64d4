import { hasCode, noQuorum, StoreError } from '@azimuth/common';

/** Timeout of one attempt. The leader may then be dead, so another node is tried. */
const ATTEMPT_TIMEOUT_MS = 1_500;
const OVERLOADED_TIMEOUT_MS = 5_000;

/** The attempts of one metadata request, and what their failures imply. Pure. */
export class Attempts {
  /** Nodes that have failed since the last backoff. */
  readonly failed = new Set<string>();
  rounds = 0;
  /** True when an earlier attempt may have been applied. */
  isUncertain = false;
  reissues = 0;
  /** True when the request was redirected to another index group after a split (F4). */
  isRerouted = false;
  /** True while a node may be processing the request. */
  isInFlight = false;
  /** By node, an UNAVAILABLE error that gives a reason. One is thrown if all attempts fail. */
  readonly reasons = new Map<string, StoreError>();
  /** The node of each attempt that has timed out. */
  readonly #timedOut: string[] = [];
  #lastError: StoreError | null = null;

  get hasTimedOut(): boolean {
    return this.#timedOut.length > 0;
  }

  /**
   * The timeout of the next attempt at a node. Two timeouts outlast an election, so a node that is
   * tried a third time is probably an overloaded leader, and gets longer.
   */
  timeoutMsOf(nodeId: string): number {
    const count = this.#timedOut.filter((other) => other === nodeId).length;
    return count < 2 ? ATTEMPT_TIMEOUT_MS : OVERLOADED_TIMEOUT_MS;
  }

  /** Records an attempt that ended without a result. */
  note(nodeId: string, error: StoreError, isUncertain: boolean): void {
    this.isInFlight = false;
    this.failed.add(nodeId);
    if (error.code === 'TIMEOUT') this.#timedOut.push(nodeId);
    this.reasons.delete(nodeId);
    this.isUncertain ||= isUncertain;
    this.#lastError = error;
  }

  /** The error after an abort: OUTCOME_UNKNOWN for a write that may commit, otherwise CANCELLED. */
  abandonedError(isCommand: boolean): StoreError {
    const isUncertain = isCommand && (this.isUncertain || this.isInFlight);
    return new StoreError(isUncertain ? 'OUTCOME_UNKNOWN' : 'CANCELLED');
  }

  finalError(isCommand: boolean): StoreError {
    const cause = this.#lastError ?? undefined;
    if (isCommand && this.isUncertain) {
      const isRefused = hasCode(cause, 'OVERLOADED', 'DISK_FULL');
      return isRefused
        ? new StoreError('OUTCOME_UNKNOWN', {}, cause)
        : noQuorum('OUTCOME_UNKNOWN', cause);
    }
    if (cause !== undefined && !['TIMEOUT', 'NOT_LEADER', 'UNAVAILABLE'].includes(cause.code))
      return cause;
    const [reason] = this.reasons.values();
    const isTimeout = cause === undefined || cause.code === 'TIMEOUT';
    return reason ?? noQuorum(isTimeout ? 'TIMEOUT' : 'UNAVAILABLE', cause);
  }
}
