import type { Clock, Logger } from '@azimuth/common';
import type { SpaceLevel } from '@azimuth/records';

import type { NodeId } from '../core/message';
import type { SnapshotResponse, SnapshotRequest } from '../transport/transport';
import type { ChildSeed } from './child-group';
import type { Finding } from './state-machine';

export interface GroupHost {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly readTimeoutMs: number;
  readonly transferTimeoutMs: number;
  /** A new snapshot is due when the log has grown by this many bytes since the last one. */
  readonly compactionBytesMin: number;
  /** How many entries before a snapshot stay in the log, for followers that are slightly behind. */
  readonly trailingEntries: number;
  /** A leader refuses proposals while this much of its log is in no snapshot. */
  readonly logBytesMax: number;
  /**
   * Whether the log may go on growing for a member that is behind.
   *
   * @param isCatchingUp the member responds, and receives entries or a snapshot
   */
  mayKeepLog(isCatchingUp: boolean): boolean;
  spaceLevel(): SpaceLevel;
  /** Whether this many bytes can be written to the volume without harming other work. */
  hasSpaceFor(sizeBytes: number): boolean;
  /** Asks the driver's loop to run. */
  wake(): void;
  /** Reports an error after which this process cannot continue. */
  fail(error: unknown): void;
  /** True if this node has a durable replica of the Raft group, or had one and deleted it. */
  hasGroup(name: string): boolean;
  /** Whether this node should host a Raft group created by a split that the node missed. */
  wantsChild(name: string): boolean;
  /** Starts a replica of a split-off Raft group from the snapshot `seed`, or empty if null. */
  addChild(name: string, seed: ChildSeed | null): Promise<void>;
  found(finding: Finding): void;
  sendSnapshot(to: NodeId, request: SnapshotRequest): Promise<SnapshotResponse>;
}
