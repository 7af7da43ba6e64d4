import { watchResult } from '@azimuth/catalog';
import type { RootCommandSet, WatchQuery } from '@azimuth/catalog';
import { FairSemaphore, getOrAdd } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import type { ClusterMap } from '@azimuth/placement';
import { encodeRecord } from '@azimuth/records';
import type { WatchResult } from '@azimuth/records';

import { encodeAnswer } from './encode-answer';

const KEPT_MAX = 8;
/** What one turn of the event loop sends. */
const TURN_BYTES = 4 * 1024 * 1024;
/** A message costs about as much as sending this many more bytes. */
const MESSAGE_BYTES = 64 * 1024;

/** A `WatchResult` whose `map` is encoded. */
export interface EncodedChanges extends Pick<WatchResult, 'kind' | 'version'> {
  readonly map: Buffer | null;
}

/**
 * Makes the answers to watches. Each process of the cluster has one, and a change ends them all at
 * once, on the thread of Raft. So they share one encoding, and leave gaps for Raft's heartbeats.
 */
export class WatchAnswers {
  readonly #clock: Clock;
  /** The limit on watches bounds the queues. */
  readonly #turn = new FairSemaphore({ permits: TURN_BYTES, share: 1 });
  readonly #kept = new Map<string, EncodedChanges>();
  /** The state has another one after each change that watchers see. */
  #keptFor: ClusterMap | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @throws StoreError INVALID_ARGUMENT before InitializeCluster */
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
   * Resolves with the encoded `SessionResponse` when it may be sent. The whole maps for processes
   * that start take turns with the answers for those that run.
   *
   * @param watches how many are open
   */
  async answer(
    { map, ...changes }: EncodedChanges,
    fields: Omit<WatchResult, 'kind' | 'version'>,
    watches: number,
  ): Promise<Buffer> {
    const costBytes = MESSAGE_BYTES + (map?.length ?? 0);
    // The timer would wake a small, idle cluster for nothing.
    if (watches * costBytes > TURN_BYTES)
      this.#clock.schedule(0, await this.#turn.acquire(changes.kind, costBytes));
    const result = { ...changes, ...fields, ...(map && { map: null }) };
    const answer = encodeAnswer(result);
    // In MessagePack, null is one byte, and a value does not depend on what is around it.
    return map === null ? answer : Buffer.concat([answer.subarray(0, -1), map]);
  }
}
