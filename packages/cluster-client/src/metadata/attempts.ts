import { hasCode, noQuorum, StoreError } from '@azimuth/common';

/** A leader that does not answer for this long may be dead, so another node is asked. */
const ATTEMPT_TIMEOUT_MS = 1_500;
const OVERLOADED_TIMEOUT_MS = 5_000;

/** The attempts of one metadata request, and what their failures imply. Pure. */
export class Attempts {
  /** Nodes that failed to answer since the last pause. */
  readonly failed = new Set<string>();
  rounds = 0;
  /** True when an earlier attempt may have been applied. */
  isUncertain = false;
  reissues = 0;
  /** True when another group answers than the one that the caller named (F4). */
  isRerouted = false;
  /** True while a node may be processing the request. */
  isAsking = false;
  /** Why nodes refused at their last attempt, such as stale metadata. It beats "no quorum". */
  readonly reasons = new Map<string, StoreError>();
  /** The node of each attempt that has timed out. */
  readonly #timedOut: string[] = [];
  #lastError: StoreError | null = null;

  get hasTimedOut(): boolean {
    return this.#timedOut.length > 0;
  }

  /**
   * The timeout of the next attempt at a node. Two timeouts outlast an election, so a node that is
   * asked a third time is probably an overloaded leader, and equal attempts would all be wasted.
   */
  timeoutMsOf(nodeId: string): number {
    const count = this.#timedOut.filter((other) => other === nodeId).length;
    return count < 2 ? ATTEMPT_TIMEOUT_MS : OVERLOADED_TIMEOUT_MS;
  }

  /** Records an attempt that ended without a result. */
  note(nodeId: string, error: StoreError, isUncertain: boolean): void {
    this.isAsking = false;
    this.failed.add(nodeId);
    if (error.code === 'TIMEOUT') this.#timedOut.push(nodeId);
    this.reasons.delete(nodeId);
    this.isUncertain ||= isUncertain;
    this.#lastError = error;
  }

  /** The error for a caller that has aborted. */
  abandonedError(isCommand: boolean): StoreError {
    const isUncertain = isCommand && (this.isUncertain || this.isAsking);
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
