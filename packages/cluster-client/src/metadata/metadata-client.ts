import type {
  BlobWitnesses,
  HeartbeatResult,
  IndexCommandName,
  IndexCommands,
  IndexQueries,
  IndexQueryName,
  MetadataStatus,
  NodeHeartbeat,
  RootCommandName,
  RootCommands,
  RootQueries,
  RootQueryName,
} from '@azimuth/records';

export interface CallOptions {
  readonly signal?: AbortSignal | undefined;
  /**
   * Timeout of the whole call, with retries and leader changes. Default: 10 s, extended up to 40 s
   * while the Raft group still answers other calls, and so is only slow rather than down.
   */
  readonly timeoutMs?: number | undefined;
  /** Fair-queuing id of the caller, usually its account. Listings are served round-robin by it. */
  readonly sender?: string | undefined;
  /**
   * Called before the call settles, with the Raft log index of the command, or of the last entry
   * that the query saw. The index is null if unknown.
   */
  readonly onLogIndex?: ((logIndex: number | null) => void) | undefined;
}

/**
 * Commands and queries of the metadata groups. The implementation finds and follows the leader of
 * each group, and sends all requests of one event-loop turn in one frame. It retries a command
 * under the same id until it knows the outcome or the deadline passes.
 *
 * Errors: those that the command documents, and UNAVAILABLE, TIMEOUT, OVERLOADED, OUTCOME_UNKNOWN
 * (the command may have been committed).
 */
export interface MetadataClient {
  root<Name extends RootCommandName>(
    name: Name,
    args: RootCommands[Name]['args'],
    options?: CallOptions,
  ): Promise<RootCommands[Name]['result']>;

  queryRoot<Name extends RootQueryName>(
    name: Name,
    args: RootQueries[Name]['args'],
    options?: CallOptions,
  ): Promise<RootQueries[Name]['result']>;

  /**
   * Proposes a command to an index group. If the group has split, a command for a single key or
   * blob is rerouted. Other commands then fail with WRONG_GROUP, and the caller must get the
   * current group names from `indexGroupsOf`.
   */
  index<Name extends IndexCommandName>(
    group: string,
    name: Name,
    args: IndexCommands[Name]['args'],
    options?: CallOptions,
  ): Promise<IndexCommands[Name]['result']>;

  queryIndex<Name extends IndexQueryName>(
    group: string,
    name: Name,
    args: IndexQueries[Name]['args'],
    options?: CallOptions,
  ): Promise<IndexQueries[Name]['result']>;

  heartbeat(heartbeat: NodeHeartbeat, options?: CallOptions): Promise<HeartbeatResult>;

  /**
   * Asks each reachable replica of an index group whether its local state references the blobs. One
   * replica may be stale, so garbage collection needs a majority to say no, and none to say yes.
   */
  witnessBlobs(
    group: string,
    blobIds: readonly string[],
    options?: CallOptions,
  ): Promise<BlobWitnesses>;

  /** One status for each reachable metadata node; with `isRootOnly`, for those that hold `root`. */
  status(
    options?: CallOptions & { readonly isRootOnly?: boolean },
  ): Promise<readonly MetadataStatus[]>;

  close(): Promise<void>;
}
