import { assert } from '@azimuth/common';

/** The settings of one node. Times are in ticks. The driver decides how long a tick is. */
export interface RaftConfig {
  /** A follower campaigns when it hears no leader for a random time in [min, max). */
  readonly electionTimeoutTicksMin: number;
  readonly electionTimeoutTicksMax: number;
  readonly heartbeatTicks: number;
  /** Limit on the entry bytes in one AppendEntries. A single entry may exceed it. */
  readonly appendBytesMax: number;
  readonly appendEntriesMax: number;
  /**
   * Maximum unacknowledged AppendEntries per follower. Two keep its disk busy. New proposals
   * meanwhile form a batch that costs one sync, so batches grow with the load.
   */
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  /** Most uncommitted bytes on a leader. Further proposals fail with OVERLOADED. */
  readonly uncommittedBytesMax: number;
  /** Most ReadIndex rounds that may wait for a quorum. */
  readonly pendingReadsMax: number;
}

export const DEFAULT_RAFT_CONFIG: RaftConfig = {
  electionTimeoutTicksMin: 12,
  electionTimeoutTicksMax: 20,
  heartbeatTicks: 2,
  appendBytesMax: 1024 * 1024,
  appendEntriesMax: 1024,
  inflightMessagesMax: 2,
  inflightBytesMax: 16 * 1024 * 1024,
  uncommittedBytesMax: 64 * 1024 * 1024,
  pendingReadsMax: 256,
};

export function assertRaftConfig(config: RaftConfig): void {
  assert(config.heartbeatTicks > 0);
  assert(config.electionTimeoutTicksMin > config.heartbeatTicks);
  assert(config.electionTimeoutTicksMax > config.electionTimeoutTicksMin);
  assert(config.appendBytesMax > 0 && config.appendEntriesMax > 0);
  assert(config.inflightMessagesMax > 0 && config.inflightBytesMax >= config.appendBytesMax);
  assert(config.uncommittedBytesMax > 0 && config.pendingReadsMax > 0);
}
