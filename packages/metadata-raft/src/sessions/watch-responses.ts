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
/** Fixed overhead that each watch response is charged against the `TURN_BYTES` budget. */
const MESSAGE_BYTES = 64 * 1024;

export interface EncodedChanges extends Pick<WatchResult, 'kind' | 'version'> {
  readonly map: Buffer | null;
}

/**
 * Builds watch responses. Every process holds a watch, and a change completes them all at once on
 * Raft's thread. So they share one encoding, and are throttled to let Raft heartbeats through.
 */
export class WatchResponses {
  readonly #clock: Clock;
  /** Limits the response bytes per event loop iteration. Only open watches wait in its queue. */
  readonly #turn = new FairSemaphore({ permits: TURN_BYTES, share: 1 });
  readonly #kept = new Map<string, EncodedChanges>();
  /** The map for which the cache is valid. Every watched change creates a new map object. */
  #keptFor: ClusterMap | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Encodes and caches a watcher's changes. @throws StoreError INVALID_ARGUMENT if no cluster */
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

  /**
   * Encodes the response to one of `watches` open watches. Under load it throttles, alternating
   * between full maps for starting processes and updates for running ones.
   */
  async respond(
    { map, ...changes }: EncodedChanges,
    fields: Omit<WatchResult, 'kind' | 'version'>,
    watches: number,
  ): Promise<Buffer> {
    const costBytes = MESSAGE_BYTES + (map?.length ?? 0);
    // Throttle only large broadcasts, so that a small, idle cluster needs no timer wakeups.
    if (watches * costBytes > TURN_BYTES)
      this.#clock.schedule(0, await this.#turn.acquire(changes.kind, costBytes));
    const result = { ...changes, ...fields, ...(map && { map: null }) };
    const response = encodeResponse(result);
    // Splice the encoded map over the trailing one-byte null; MessagePack values are context-free.
    return map === null ? response : Buffer.concat([response.subarray(0, -1), map]);
  }
}
