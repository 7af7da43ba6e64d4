import type { NodeId } from '../core/message';

/**
 * For how many ticks a peer stays suspected of being dead. Raft's own timeouts take over by then.
 * Suspicion cannot last until we hear from the peer again: if it returns as a follower, it talks
 * only to the leader.
 */
export const SUSPICION_TICKS = 20;
const LATE_SHARE = 0.6;

/**
 * Suspects peers that have missed several heartbeats. It counts ticks and not time, so a stall of
 * this process makes no peer look unresponsive.
 */
export class FailureDetector {
  readonly #ticksMax: number;
  readonly #onChange: (peer: NodeId, isSuspected: boolean) => void;
  /** The ticks since the last message of each peer. Each timeout is reported only once. */
  readonly #ticks = new Map<NodeId, number>();

  constructor(ticksMax: number, onChange: (peer: NodeId, isSuspected: boolean) => void) {
    this.#ticksMax = ticksMax;
    this.#onChange = onChange;
  }

  /** True when a peer has missed so many heartbeats that it will soon be suspected, or is. */
  get isAnyLate(): boolean {
    return [...this.#ticks.values()].some((ticks) => ticks >= LATE_SHARE * this.#ticksMax);
  }

  hear(peer: NodeId): void {
    const wasSuspected = (this.#ticks.get(peer) ?? 0) >= this.#ticksMax;
    this.#ticks.set(peer, 0);
    if (wasSuspected) this.#onChange(peer, false);
  }

  /** Stops tracking a peer that closed its connection, so that it is not suspected of hanging. */
  excuse(peer: NodeId): void {
    if ((this.#ticks.get(peer) ?? 0) < this.#ticksMax) this.#ticks.delete(peer);
  }

  /** Counts one more missed tick for each peer from which heartbeats or responses are expected. */
  tick(isExpected: (peer: NodeId) => boolean): void {
    for (const [peer, before] of this.#ticks) {
      if (before < this.#ticksMax && !isExpected(peer)) {
        this.#ticks.set(peer, 0);
      } else if (before + 1 < this.#ticksMax + SUSPICION_TICKS) {
        this.#ticks.set(peer, before + 1);
        if (before + 1 === this.#ticksMax) this.#onChange(peer, true);
      } else {
        this.#ticks.delete(peer);
        this.#onChange(peer, false);
      }
    }
  }
}
