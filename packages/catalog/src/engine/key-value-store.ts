import type { KvOperation } from '@azimuth/kv';
import type { KeptFile, StateFile } from '@azimuth/raft';
import type { IndexQueries } from '@azimuth/records';

/** One change of an atomic write; a null value deletes the key. */
export interface KeyValueOperation extends KvOperation {
  /** True if this overwrites a value. Tells the store to look up the old one and free its space. */
  readonly isReplacement?: boolean;
}

/** Arguments of the query for the oldest object data that is stored inline in the metadata. */
export type OldBodiesQuery = IndexQueries['NextOldBodies']['args'];

export type KeyValuePair = readonly [key: Buffer, value: Buffer];

/** Half-open range of keys in byte order. */
export interface KeyRange {
  readonly from: Buffer;
  readonly to: Buffer;
}

/** Reads a range of the store as it was when the reader was created. Must be closed. */
export interface RangeReader {
  /** Returns the next pairs, at most `limit` (≥ 1). An empty array means the end. */
  next(limit: number): Promise<readonly KeyValuePair[]>;
  /** Continues at the first key ≥ `target`, which must lie in the range. */
  seek(target: Buffer): void;
  close(): Promise<void>;
}

/** File-level access to a store, for taking and restoring snapshots. See `StateMachine`. */
export interface StoreFiles {
  /** Lists the files of a consistent checkpoint. Must not run concurrently with a write. */
  list(): Promise<readonly StateFile[]>;
  restore(files: readonly KeptFile[]): Promise<void>;
  /** Checks what record checksums do not cover, such as LevelDB's manifest and table indexes. */
  verify(): Promise<void>;
  flush(): Promise<void>;
  isRewritten(name: string): boolean;
}

/**
 * The ordered store for a state machine's records. Reads may return corrupt data undetected, so
 * callers need their own checksums. Writes need not be durable before `close`, because a Raft
 * snapshot and the log can restore everything. But a write must never be visible in part, not even
 * after a crash. Every read and write may throw StoreError STATE_CORRUPT.
 */
export interface KeyValueStore {
  get(key: Buffer): Buffer | undefined;
  /** Applies all operations atomically. Only one write may be in flight. */
  write(operations: readonly KeyValueOperation[]): Promise<void>;
  range(range: KeyRange): RangeReader;
  /** Removes everything. Not atomic. */
  clear(): Promise<void>;
  /** Marks the store as corrupt, so that it is empty when next opened. */
  markCorrupt(): void;
  /** Makes all writes durable and closes the store. It closes the store even if it rejects. */
  close(): Promise<void>;
  /** Runs one step of freeing deleted records' disk space. Resolves to true when finished. */
  reclaim?(): Promise<boolean>;
  /** Returns the next batch (maybe empty) of inline object data, oldest first; null at the end. */
  nextOldBodies?(query: OldBodiesQuery): readonly KeyValuePair[] | null;
  /** File access for snapshots. Absent for an in-memory store. */
  readonly files?: StoreFiles;
}
