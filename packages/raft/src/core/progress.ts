import type { LogIndex } from './message';
import type { RaftConfig } from './config';

export type ProgressState = 'probe' | 'replicate' | 'snapshot';

interface Inflight {
  readonly lastIndex: LogIndex;
  readonly sizeBytes: number;
}

/**
 * What the leader knows about one follower.
 *
 * - `probe`: the leader searches for the last matching entry, one message at a time.
 * - `replicate`: messages are pipelined, and `nextIndex` runs ahead of `matchIndex`.
 * - `snapshot`: the follower needs entries that are compacted away, and waits for a snapshot.
 */
export class Progress {
  readonly #config: RaftConfig;
  state: ProgressState = 'probe';
  /**
   * Entries up to here are known to be durable on the follower. Never set this to a guess (pitfall
   * 13).
   */
  matchIndex: LogIndex = 0;
  nextIndex: LogIndex;
  /** The follower was heard from in this CheckQuorum round. */
  isRecentlyActive = false;
  /** The follower was heard from in the previous CheckQuorum round. */
  wasRecentlyActive = false;
  /** How little room the follower has for its log, by its last report. 0: enough room. */
  shortage = 0;
  /** By its last report. See `HeartbeatResponse`. */
  applyLag = 0;
  /** In state `snapshot`: the last index of the snapshot that is being sent. */
  snapshotIndex: LogIndex = 0;
  /**
   * Identifies the start of a follower that rejoined. 0: it did not rejoin. See `readmission.ts`.
   */
  rejoinNonce = 0;
  /** The rejoined follower counts once everything up to this index is committed without it. */
  readmitIndex: LogIndex = 0;
  #isProbeSent = false;
  #inflight: Inflight[] = [];
  #inflightBytes = 0;

  constructor(config: RaftConfig, nextIndex: LogIndex) {
    this.#config = config;
    this.nextIndex = nextIndex;
  }

  get isPaused(): boolean {
    switch (this.state) {
      case 'probe':
        return this.#isProbeSent;
      case 'replicate':
        return this.#isFull;
      case 'snapshot':
        return true;
    }
  }

  get inflightCount(): number {
    return this.#inflight.length;
  }

  get #isFull(): boolean {
    return (
      this.#inflight.length >= this.#config.inflightMessagesMax ||
      this.#inflightBytes >= this.#config.inflightBytesMax
    );
  }

  /** Records that an AppendEntries was sent. */
  sent(lastIndex: LogIndex, sizeBytes: number): void {
    if (this.state === 'probe') {
      this.#isProbeSent = true;
      return;
    }
    if (lastIndex < this.nextIndex) return;
    this.nextIndex = lastIndex + 1;
    this.#inflight.push({ lastIndex, sizeBytes });
    this.#inflightBytes += sizeBytes;
  }

  /** Handles a successful response. Returns false when it brought no new information. */
  matched(index: LogIndex): boolean {
    const isNew = index > this.matchIndex;
    if (isNew) this.matchIndex = index;
    this.nextIndex = Math.max(this.nextIndex, index + 1);
    this.#freeTo(index);
    if (isNew) this.#isProbeSent = false;
    return isNew;
  }

  /**
   * Handles a refusal of the entry after `rejectedIndex`. Returns false when the refusal is
   * outdated.
   */
  rejected(rejectedIndex: LogIndex, lastPossibleMatch: LogIndex): boolean {
    if (this.state === 'snapshot') return false;
    // The follower acknowledged this entry before. So this is an old message, or the follower lost
    // entries. An immediate retry could start an endless exchange. The next heartbeat shows which
    // case it is.
    if (rejectedIndex <= this.matchIndex) return false;
    if (this.state === 'replicate') {
      this.becomeProbe();
      return true;
    }
    if (this.nextIndex - 1 !== rejectedIndex) return false;
    this.nextIndex = Math.max(this.matchIndex + 1, Math.min(rejectedIndex, lastPossibleMatch + 1));
    this.#isProbeSent = false;
    return true;
  }

  /**
   * The follower lost entries that it had acknowledged. Start again without any knowledge of its
   * log (pitfall 9).
   */
  forget(lastPossibleMatch: LogIndex): void {
    this.matchIndex = 0;
    this.becomeProbe();
    this.nextIndex = lastPossibleMatch + 1;
  }

  /**
   * The follower sent a sign of life. Allow one more message, because a lost message must not stop
   * replication for good.
   */
  heard(): void {
    this.isRecentlyActive = true;
    this.#isProbeSent = false;
    if (this.#isFull) {
      const first = this.#inflight[0];
      if (first !== undefined) this.#freeTo(first.lastIndex);
    }
  }

  /** The follower was heard from in this CheckQuorum round or in the previous one. */
  get isAlive(): boolean {
    return this.isRecentlyActive || this.wasRecentlyActive;
  }

  /** Ends the current CheckQuorum round and begins the next one. */
  endRound(): void {
    this.wasRecentlyActive = this.isRecentlyActive;
    this.isRecentlyActive = false;
  }

  becomeProbe(): void {
    this.nextIndex =
      this.state === 'snapshot'
        ? Math.max(this.matchIndex, this.snapshotIndex) + 1
        : this.matchIndex + 1;
    this.#enter('probe');
  }

  becomeReplicate(): void {
    this.nextIndex = this.matchIndex + 1;
    this.#enter('replicate');
  }

  becomeSnapshot(index: LogIndex): void {
    this.#enter('snapshot');
    this.snapshotIndex = index;
  }

  #enter(state: ProgressState): void {
    this.state = state;
    this.#isProbeSent = false;
    this.snapshotIndex = 0;
    this.#inflight = [];
    this.#inflightBytes = 0;
  }

  #freeTo(index: LogIndex): void {
    let count = 0;
    for (const message of this.#inflight) {
      if (message.lastIndex > index) break;
      this.#inflightBytes -= message.sizeBytes;
      count += 1;
    }
    if (count > 0) this.#inflight.splice(0, count);
  }
}
