import type { NodeHeartbeat } from '@azimuth/records';

/** What the root leader remembers about the heartbeats of a storage node. Never replicated. */
export interface NodeSighting {
  readonly heartbeat: NodeHeartbeat;
  readonly lastSeenMs: number;
  /** Start of the present series of heartbeats without a gap. */
  readonly steadySinceMs: number;
  /** When the storage node's first heartbeat since its restart arrived; -Infinity if no restart. */
  readonly restartedMs: number;
  /** The node's recent flaps: times it was marked down, or restarted before it timed out. */
  readonly downs: number;
  readonly lastDownMs: number;
  /** True if marked down by a probe, not a heartbeat timeout. No hold-down time applies then. */
  readonly isOnlySuspected?: boolean;
}

/** True when the node has announced its stop. A planned stop does not count as a flap. */
export function isStopping(sighting: NodeSighting | null): boolean {
  return sighting?.heartbeat.isStopping === true;
}

const SIGHTINGS_MAX = 10_000;

/** A node's flap count resets after it has not been marked down for this long. */
const DOWNS_FORGIVEN_MS = 10 * 60_000;

/** The last heartbeat of each node. Times come from the monotonic clock. */
export class NodeMonitor {
  readonly #gapMs: number;
  readonly #sightings = new Map<string, NodeSighting>();

  constructor(gapMs: number) {
    this.#gapMs = gapMs;
  }

  get sightings(): ReadonlyMap<string, NodeSighting> {
    return this.#sightings;
  }

  hear(heartbeat: NodeHeartbeat, nowMs: number): void {
    const previous = this.#sightings.get(heartbeat.nodeId);
    const heard = { heartbeat, lastSeenMs: nowMs, steadySinceMs: nowMs };
    if (previous === undefined) {
      const first = { ...heard, restartedMs: -Infinity, downs: 0, lastDownMs: -Infinity };
      if (this.#sightings.size < SIGHTINGS_MAX) this.#sightings.set(heartbeat.nodeId, first);
      return;
    }
    const isRestart = previous.heartbeat.incarnation !== heartbeat.incarnation;
    // If the node was marked down since its last heartbeat, this outage is already counted.
    const isCounted = previous.lastDownMs > previous.lastSeenMs;
    const flaps =
      isRestart && !isCounted && !isStopping(previous) ? countDown(previous, nowMs) : previous;
    const isSteady = !isRestart && nowMs - previous.lastSeenMs <= this.#gapMs;
    this.#sightings.set(heartbeat.nodeId, {
      ...flaps,
      ...heard,
      steadySinceMs: isSteady ? previous.steadySinceMs : nowMs,
      restartedMs: isRestart ? nowMs : previous.restartedMs,
      isOnlySuspected: !isRestart && previous.isOnlySuspected === true,
    });
  }

  /** Records that a node was marked down: after a failed probe if `isOnlySuspected`. */
  noteDown(nodeId: string, nowMs: number, { isOnlySuspected = false } = {}): void {
    const sighting = this.#sightings.get(nodeId);
    if (sighting === undefined) return;
    // Count each outage only once towards flap detection. If `lastDownMs` lies within the current
    // unbroken run of heartbeats, this one was counted when a heartbeat revealed the restart.
    const isCounted = !isOnlySuspected && sighting.lastDownMs >= sighting.steadySinceMs;
    const count =
      isCounted || isStopping(sighting) ? { lastDownMs: nowMs } : countDown(sighting, nowMs);
    this.#sightings.set(nodeId, { ...sighting, ...count, isOnlySuspected });
  }

  /** Forgets the heartbeats from an earlier leadership. */
  clear(): void {
    this.#sightings.clear();
  }
}

function countDown(
  sighting: NodeSighting,
  nowMs: number,
): Pick<NodeSighting, 'downs' | 'lastDownMs'> {
  const isForgiven = nowMs - sighting.lastDownMs > DOWNS_FORGIVEN_MS;
  return { downs: isForgiven ? 1 : sighting.downs + 1, lastDownMs: nowMs };
}
