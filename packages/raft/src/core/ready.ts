import type { ConfigurationRecord, Entry, LogIndex, Message, NodeId, Term } from './message';

/** The state that must survive a crash, besides the log (Raft paper, figure 2). */
export interface HardState {
  readonly currentTerm: Term;
  readonly votedFor: NodeId | null;
  /**
   * If the log lost acknowledged entries, an upper bound on their indexes; otherwise 0. The node
   * neither votes nor campaigns until its log matches a leader's log up to this index.
   */
  readonly repairIndex: LogIndex;
  /**
   * The node lost its disk, and with it the term and the vote. It counts in no quorum until a
   * leader readmits it.
   */
  readonly isRejoining: boolean;
}

export const INITIAL_HARD_STATE: HardState = {
  currentTerm: 0,
  votedFor: null,
  repairIndex: 0,
  isRejoining: false,
};

export interface SnapshotMark {
  readonly index: LogIndex;
  readonly term: Term;
  /** The configuration in force at the snapshot's last index. */
  readonly configuration: ConfigurationRecord;
}

/**
 * Work for the driver, in this order:
 *
 * 1. Write `snapshot`, `entries` and `hardState`, and make them durable in one step.
 * 2. Send `messagesAfterSync`.
 * 3. Call `advance`.
 *
 * The driver may send `messages` at any time.
 */
export interface Ready {
  readonly hardState: HardState | null;
  /** Entries to persist. They replace the log from the first one's index on. */
  readonly entries: readonly Entry[];
  /** An already durable snapshot after which the log now starts. It voids older entries. */
  readonly snapshot: SnapshotMark | null;
  readonly messages: readonly Message[];
  readonly messagesAfterSync: readonly Message[];
}

/** A read that a quorum confirmed. Serve it once `lastApplied` has reached `index`. */
export interface ReadState {
  readonly context: number;
  readonly index: LogIndex;
}

/** The queues that the core fills and {@link Ready} empties. */
export class ReadyQueue {
  messages: Message[] = [];
  messagesAfterSync: Message[] = [];
  readStates: ReadState[] = [];

  takeMessages(): readonly Message[] {
    const taken = this.messages;
    this.messages = [];
    return taken;
  }

  takeMessagesAfterSync(): readonly Message[] {
    const taken = this.messagesAfterSync;
    this.messagesAfterSync = [];
    return taken;
  }

  takeReadStates(): readonly ReadState[] {
    const taken = this.readStates;
    this.readStates = [];
    return taken;
  }
}
