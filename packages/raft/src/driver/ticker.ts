import { BEAT_MS, untilBeatMs } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import type { NodeId } from '../core/message';

/** How long a cluster stays active after its last request, change or fault, before it quiesces. */
export const QUIESCE_AFTER_MS = 3_000;
/** How many times per `quiesceAfterMs` a node may tell its peers to stay out of idle mode. */
const WAKES_PER_ACTIVE_PERIOD = 3;
/** Silence after which an idle peer, which sends a heartbeat every `BEAT_MS`, is overdue. */
const OVERDUE_MS = BEAT_MS + 200;

export interface TickerOptions {
  readonly clock: Clock;
  readonly tickMs: number;
  /** Idle time after which the node slows its Raft ticks and heartbeats. Infinity disables this. */
  readonly quiesceAfterMs: number;
  /** Advances Raft by one tick or, if `isHeartbeatDue`, by a whole heartbeat interval. */
  readonly tick: (isHeartbeatDue: boolean) => void;
  /** False while Raft needs the full tick rate, such as during an election. */
  readonly isSettled: () => boolean;
  /** The peers that should send heartbeats to this node, or respond to its heartbeats. */
  readonly expectedPeers: () => Iterable<NodeId>;
  readonly wakePeers: () => void;
}

/**
 * Drives Raft's clock. An active node ticks every `tickMs`, an idle (quiesced) one every `BEAT_MS`.
 * Raft's safety does not depend on time, so a wrong rate can only delay or cause an election.
 *
 * Q1 A node with work to do stays active for `quiesceAfterMs`, and wakes its peers with a message
 *    to do the same, so an active follower has an active leader. That message does not count as
 *    work, or nodes would keep each other awake forever. With many nodes, a node wakes only the
 *    root Raft group's leader, which wakes the rest.
 * Q2 A quiesced node never times out a peer. If a message is overdue, it first becomes active.
 */
export class Ticker {
  readonly #options: TickerOptions;
  /** For each peer, cancels the timer that awaits its next message. Empty unless quiesced. */
  readonly #deadlines = new Map<NodeId, () => void>();
  #state: 'stopped' | 'active' | 'quiesced' = 'stopped';
  #activeSinceMs = 0;
  #wokePeersMs = -Infinity;
  #isRelayDue = false;
  #cancelTick: () => void = () => undefined;

  constructor(options: TickerOptions) {
    this.#options = options;
  }

  get isQuiesced(): boolean {
    return this.#state === 'quiesced';
  }

  start(): void {
    this.#state = 'active';
    this.#activeSinceMs = this.#options.clock.monotonicMs();
    this.#schedule(this.#options.tickMs, false);
  }

  stop(): void {
    this.#state = 'stopped';
    this.#cancelTick();
    this.#endDeadlines();
  }

  /** Call on local activity: takes this node and its peers out of idle mode. Rate-limited. */
  unquiesce(): void {
    const { clock, quiesceAfterMs, wakePeers } = this.#options;
    if (this.#state === 'stopped' || quiesceAfterMs === Infinity) return;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#wokePeersMs < quiesceAfterMs / WAKES_PER_ACTIVE_PERIOD) return;
    this.#wokePeersMs = nowMs;
    this.#isRelayDue = false;
    wakePeers();
    this.wake();
  }

  /** Takes all nodes out of idle mode for a peer. Only the root Raft group's leader does this. */
  relay(): void {
    this.#isRelayDue = true;
    this.unquiesce();
  }

  /** Takes this node out of idle mode, or restarts its idle timer. Does not wake its peers. */
  wake(): void {
    this.#activeSinceMs = this.#options.clock.monotonicMs();
    if (this.#state !== 'quiesced') return;
    this.#state = 'active';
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
      if (this.#state !== 'stopped') this.#scheduleNextTick();
    });
  }

  #scheduleNextTick(): void {
    const { clock, tickMs, quiesceAfterMs, isSettled, expectedPeers } = this.#options;
    if (this.#isRelayDue || !isSettled()) this.unquiesce();
    if (this.#state === 'active' && clock.monotonicMs() - this.#activeSinceMs >= quiesceAfterMs) {
      this.#state = 'quiesced';
      for (const peer of expectedPeers()) this.#expect(peer);
    }
    this.#schedule(this.isQuiesced ? untilBeatMs(clock) : tickMs, this.isQuiesced);
  }

  /** Restarts the timer that returns an idle node to fast ticks if `peer` falls silent (Q2). */
  #expect(peer: NodeId): void {
    this.#deadlines.get(peer)?.();
    this.#deadlines.set(
      peer,
      this.#options.clock.schedule(OVERDUE_MS, () => this.unquiesce()),
    );
  }

  #endDeadlines(): void {
    for (const cancel of this.#deadlines.values()) cancel();
    this.#deadlines.clear();
  }
}
