import { BEAT_MS, untilBeatMs } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import type { NodeId } from '../core/message';

/** How long a cluster stays alert after its last request, change or trouble. */
export const ALERT_MS = 3_000;
/** A node wakes its peers at most this often in the time for which they then stay alert. */
const WAKES_PER_ALERT = 3;
/** A quiet peer sends a message in each beat. */
const OVERDUE_MS = BEAT_MS + 200;

export interface TickerOptions {
  readonly clock: Clock;
  readonly tickMs: number;
  /** Infinity: this node is never quiet, and wakes nobody. */
  readonly alertMs: number;
  /** @param isHeartbeatDue true for the tick of a quiet node, and for the first tick after that */
  readonly tick: (isHeartbeatDue: boolean) => void;
  /** False while an election, a repair or a missing peer needs quick ticks. */
  readonly isSettled: () => boolean;
  /** The peers that should send heartbeats to this node, or answer its heartbeats. */
  readonly expectedPeers: () => Iterable<NodeId>;
  readonly wakePeers: () => void;
}

/**
 * Sets the pace of Raft. An alert node ticks every `tickMs`, and a quiet one once in each beat. No
 * rule of Raft's safety depends on time, so a wrong pace can only delay or cause an election.
 *
 * Q1 A node that has a reason to be alert wakes all its peers, and they stay alert equally long. So
 *    an alert follower has an alert leader. A node that was woken wakes nobody, so the alert ends.
 *    With many nodes, a node wakes only the hub, and the hub wakes all.
 * Q2 A quiet node suspects nobody. When a message is overdue, that is a reason to be alert.
 */
export class Ticker {
  readonly #options: TickerOptions;
  /** Cancels the wait for the next message of each peer. Empty while alert. */
  readonly #deadlines = new Map<NodeId, () => void>();
  #state: 'stopped' | 'alert' | 'quiet' = 'stopped';
  #alertSinceMs = 0;
  #wokePeersMs = -Infinity;
  #isRelayDue = false;
  #cancelTick: () => void = () => undefined;

  constructor(options: TickerOptions) {
    this.#options = options;
  }

  get isQuiet(): boolean {
    return this.#state === 'quiet';
  }

  start(): void {
    this.#state = 'alert';
    this.#alertSinceMs = this.#options.clock.monotonicMs();
    this.#schedule(this.#options.tickMs, false);
  }

  stop(): void {
    this.#state = 'stopped';
    this.#cancelTick();
    this.#endDeadlines();
  }

  /** This node has a reason to be alert (Q1). */
  alert(): void {
    const { clock, alertMs, wakePeers } = this.#options;
    if (this.#state === 'stopped' || alertMs === Infinity) return;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#wokePeersMs < alertMs / WAKES_PER_ALERT) return;
    this.#wokePeersMs = nowMs;
    this.#isRelayDue = false;
    wakePeers();
    this.wake();
  }

  /**
   * A peer has woken the hub. The others follow, at the latest while they are still alert from the
   * last time.
   */
  relay(): void {
    this.#isRelayDue = true;
    this.alert();
  }

  /** A peer has a reason to be alert. */
  wake(): void {
    this.#alertSinceMs = this.#options.clock.monotonicMs();
    if (this.#state !== 'quiet') return;
    this.#state = 'alert';
    this.#endDeadlines();
    this.#schedule(0, true);
  }

  hear(peer: NodeId): void {
    if (this.#deadlines.has(peer)) this.#expect(peer);
  }

  #schedule(delayMs: number, isHeartbeatDue: boolean): void {
    this.#cancelTick();
    this.#cancelTick = this.#options.clock.schedule(delayMs, () => {
      this.#options.tick(isHeartbeatDue);
      if (this.#state !== 'stopped') this.#choosePace();
    });
  }

  #choosePace(): void {
    const { clock, tickMs, alertMs, isSettled, expectedPeers } = this.#options;
    if (this.#isRelayDue || !isSettled()) this.alert();
    if (this.#state === 'alert' && clock.monotonicMs() - this.#alertSinceMs >= alertMs) {
      this.#state = 'quiet';
      for (const peer of expectedPeers()) this.#expect(peer);
    }
    this.#schedule(this.isQuiet ? untilBeatMs(clock) : tickMs, this.isQuiet);
  }

  /** Q2. */
  #expect(peer: NodeId): void {
    this.#deadlines.get(peer)?.();
    this.#deadlines.set(
      peer,
      this.#options.clock.schedule(OVERDUE_MS, () => this.alert()),
    );
  }

  #endDeadlines(): void {
    for (const cancel of this.#deadlines.values()) cancel();
    this.#deadlines.clear();
  }
}
