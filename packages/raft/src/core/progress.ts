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
  /** The highest index that the follower has confirmed as durable (docs/raft-pitfalls.md, 13). */
  matchIndex: LogIndex = 0;
  nextIndex: LogIndex;
  /** The follower was heard from in this CheckQuorum round. */
  isRecentlyActive = false;
  /** The follower was heard from in the previous CheckQuorum round. */
  wasRecentlyActive = false;
  /** The follower's last reported disk pressure: 0 is ample free space, and higher is worse. */
  shortage = 0;
  /** The follower's last reported number of committed but unapplied entries. */
  applyLag = 0;
  /** In state `snapshot`: the last index of the snapshot that is being sent. */
  snapshotIndex: LogIndex = 0;
  /** Identifies the follower's attempt to rejoin after losing its disk; 0 if there is none. */
  rejoinNonce = 0;
  /** After disk loss, the follower counts in no quorum until the others commit this index. */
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

  /** Records that the follower's log matches ours up to `index`. False if that was known. */
  matched(index: LogIndex): boolean {
    const isNew = index > this.matchIndex;
    if (isNew) this.matchIndex = index;
    this.nextIndex = Math.max(this.nextIndex, index + 1);
    this.#freeTo(index);
    if (isNew) this.#isProbeSent = false;
    return isNew;
  }

  /** Handles a rejected append, whose prevLogIndex was `rejectedIndex`. False if it is stale. */
  rejected(rejectedIndex: LogIndex, lastPossibleMatch: LogIndex): boolean {
    if (this.state === 'snapshot') return false;
    // The follower rejects an entry that it acknowledged before: either this message is old, or it
    // lost entries. Resending the append now could loop forever, so ignore the rejection. The next
    // heartbeat shows which case it is.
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

  /** Resets a follower's progress after it lost acknowledged entries (raft-pitfalls.md, 9). */
  forget(lastPossibleMatch: LogIndex): void {
    this.matchIndex = 0;
    this.becomeProbe();
    this.nextIndex = lastPossibleMatch + 1;
  }

  /** Records a heartbeat response. Unblocks sending, in case the in-flight appends were lost. */
  heard(): void {
    this.isRecentlyActive = true;
    this.#isProbeSent = false;
    if (this.#isFull) {
      const first = this.#inflight[0];
      if (first !== undefined) this.#freeTo(first.lastIndex);
    }
  }

  /** True if the follower has responded since the leader's second-to-last quorum check. */
  get isAlive(): boolean {
    return this.isRecentlyActive || this.wasRecentlyActive;
  }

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
