import { watchResult } from '@azimuth/catalog';
import type { RootCommandSet, WatchQuery } from '@azimuth/catalog';
import { FairSemaphore, getOrAdd } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import type { ClusterMap } from '@azimuth/placement';
import { encodeRecord } from '@azimuth/records';
import type { WatchResult } from '@azimuth/records';

import { encodeResponse } from './encode-response';

const KEPT_MAX = 8;
/** Budget of watch response bytes per event loop iteration. */
const TURN_BYTES = 4 * 1024 * 1024;
/** For throttling, each watch response counts as this many bytes on top of its size. */
const MESSAGE_BYTES = 64 * 1024;

export interface EncodedChanges extends Pick<WatchResult, 'kind' | 'version'> {
  readonly map: Buffer | null;
}

/**
 * Builds responses to cluster map watches. One change wakes the watches of all processes, on Raft's
 * thread. So that heartbeats are not delayed, a response is encoded once, and sending is throttled.
 */
export class WatchResponses {
  readonly #clock: Clock;
  /** Limits response bytes per event loop iteration. `WATCHES_MAX` bounds its queue. */
  readonly #turn = new FairSemaphore({ permits: TURN_BYTES, share: 1 });
  readonly #kept = new Map<string, EncodedChanges>();
  /** The map that `#kept` is valid for. Every watched change must create a new map object. */
  #keptFor: ClusterMap | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Encodes the changes for `query`. @throws StoreError INVALID_ARGUMENT before bootstrap */
  changesFor(commands: RootCommandSet, query: WatchQuery): EncodedChanges {
    const { since, withIdentities, takesSettings } = query;
    const map = commands.state.map();
    if (map !== this.#keptFor || this.#kept.size >= KEPT_MAX) this.#kept.clear();
    this.#keptFor = map;
    return getOrAdd(this.#kept, [since, withIdentities, takesSettings].join(), () => {
      const result = watchResult(commands, query);
      return { ...result, map: 'map' in result ? encodeRecord(result.map) : null };
    });
  }

  /** Encodes one response. Throttles if sending it to all `watches` clients takes many bytes. */
  async respond(
    { map, ...changes }: EncodedChanges,
    fields: Omit<WatchResult, 'kind' | 'version'>,
    watches: number,
  ): Promise<Buffer> {
    const costBytes = MESSAGE_BYTES + (map?.length ?? 0);
    // Throttle only a large total: the timer would needlessly wake a small, idle cluster.
    if (watches * costBytes > TURN_BYTES)
      this.#clock.schedule(0, await this.#turn.acquire(changes.kind, costBytes));
    const result = { ...changes, ...fields, ...(map && { map: null }) };
    const response = encodeResponse(result);
    // `map` is already encoded, so splice it in for the `null` in the response's last byte.
    return map === null ? response : Buffer.concat([response.subarray(0, -1), map]);
  }
}
