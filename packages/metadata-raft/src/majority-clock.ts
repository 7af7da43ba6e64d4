import type { WatchingMetadataClient } from '@azimuth/cluster-client';
import { StoreError, untilBeatMs } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import type { PeerList } from './membership/peer-list';

const POLL_INTERVAL_MS = 2_000;
const QUIESCED_POLL_INTERVAL_MS = 10_000;
/** Polling interval until a majority has reported its time, which log entry timestamps need. */
const FIRST_POLL_INTERVAL_MS = 200;

export interface MajorityClockOptions {
  readonly nodeId: string;
  readonly clock: Clock;
  readonly client: Pick<WatchingMetadataClient, 'queryLeaders'>;
  readonly peerList: Pick<PeerList, 'peers'>;
  readonly driver?: { readonly isQuiesced: boolean };
  /** Returns the ids of the metadata nodes, a majority of whose clocks determines the time. */
  readonly voters: () => readonly string[];
  /** Called every two seconds once the time is known. */
  readonly onTick?: () => void;
}

/** The wall clock of a node minus our monotonic clock. The round trip makes it a range. */
interface Offset {
  readonly minMs: number;
  readonly maxMs: number;
}

/** This node's own entry in the median of clock offsets. Unbounded, so only peers set limits. */
const AGREES: Offset = { minMs: -Infinity, maxMs: Infinity };

/**
 * The latest time that a majority of metadata nodes' clocks have reached (O-26). It timestamps log
 * entries, so fast clocks on a minority cannot expire Object Lock retention or objects early.
 */
export class MajorityClock {
  readonly #options: MajorityClockOptions;
  readonly #offsets = new Map<string, Offset>();
  /** The majority's wall time minus our monotonic time; null until a majority has responded. */
  #confirmed: Offset | null = null;
  #polledMs = -Infinity;
  #cancelTimer: () => void = () => undefined;

  constructor(options: MajorityClockOptions) {
    this.#options = options;
  }

  start(): void {
    const { clock, driver } = this.#options;
    const isRecent = clock.monotonicMs() - this.#polledMs < QUIESCED_POLL_INTERVAL_MS;
    // Poll less often in an idle cluster, but only while our clock agrees with the majority's.
    const mayRest = driver?.isQuiesced === true && isRecent && this.#agrees();
    if (!mayRest) this.#poll();
    const delayMs =
      this.#confirmed === null ? FIRST_POLL_INTERVAL_MS : untilBeatMs(clock, POLL_INTERVAL_MS);
    this.#cancelTimer = clock.schedule(delayMs, () => this.start());
    if (this.isKnown) this.#options.onTick?.();
  }

  /** False until a majority has reported its time. */
  get isKnown(): boolean {
    return this.#confirmed !== null;
  }

  #agrees(): boolean {
    const { clock } = this.#options;
    return this.#confirmed !== null && Math.abs(this.wallMs() - clock.wallMs()) < POLL_INTERVAL_MS;
  }

  #poll(): void {
    const { clock, client, peerList, voters } = this.#options;
    // Take the voters from Raft. The stored node list may be stale, and the command that would
    // update it needs a timestamp from this clock.
    const only = peerList.peers.filter(({ nodeId }) => voters().includes(nodeId));
    const sentMs = (this.#polledMs = clock.monotonicMs());
    client.queryLeaders(
      (nodeId, groups) => {
        const wallMs = groups?.[0]?.wallMs;
        if (wallMs === undefined) return;
        // Add 1 ms to the upper bound, because the peer rounded its time down.
        const offset = { minMs: wallMs - clock.monotonicMs(), maxMs: wallMs + 1 - sentMs };
        this.#offsets.set(nodeId, offset);
        this.#count();
      },
      { only },
    );
    this.#count();
  }

  close(): void {
    this.#cancelTimer();
  }

  /**
   * Returns this node's wall time, clamped to the range that a majority of nodes confirms.
   *
   * @throws StoreError UNAVAILABLE until a majority has reported its time
   */
  wallMs(): number {
    if (this.#confirmed === null) {
      throw new StoreError('UNAVAILABLE', {
        reason: 'most metadata nodes have not told their time yet',
      });
    }
    const { clock } = this.#options;
    const { minMs, maxMs } = this.#confirmed;
    const readMs = clock.monotonicMs();
    return Math.max(readMs + minMs, Math.min(readMs + maxMs, clock.wallMs()));
  }

  monotonicMs(): number {
    return this.#options.clock.monotonicMs();
  }

  /** Recomputes the median of the voters' last reported clocks, as an offset from our own. */
  #count(): void {
    const voters = this.#options.voters();
    const offsets = voters.flatMap((id) =>
      id === this.#options.nodeId ? AGREES : (this.#offsets.get(id) ?? []),
    );
    const reached = (end: keyof Offset): number | undefined =>
      offsets.map((offset) => offset[end]).sort((a, b) => b - a)[Math.floor(voters.length / 2)];
    const [minMs, maxMs] = [reached('minMs'), reached('maxMs')];
    if (minMs !== undefined && maxMs !== undefined) this.#confirmed = { minMs, maxMs };
  }
}
