import type { KvOperation } from '@azimuth/kv';
import type { KeptFile, StateFile } from '@azimuth/raft';
import type { IndexQueries } from '@azimuth/records';

/** One change of an atomic write; a null value deletes the key. */
export interface KeyValueOperation extends KvOperation {
  /** True when the writer has read an earlier value of the key. */
  readonly isReplacement?: boolean;
}

/** See the query `NextOldBodies`. */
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

/** The files of a store, of which snapshots are made. See `StateMachine`. */
export interface StoreFiles {
  /** No write may run. */
  list(): Promise<readonly StateFile[]>;
  restore(files: readonly KeptFile[]): Promise<void>;
  /** Finds the damage that the checksums of the records cannot show. */
  verify(): Promise<void>;
  flush(): Promise<void>;
  isRewritten(name: string): boolean;
}

/**
 * The store for the records of a state machine: ordered, atomic, not trusted. It need not be
 * durable while it is open, because a snapshot and the log can restore everything. But a write must
 * never be visible in part, not even after a crash. Every read and write may throw StoreError
 * STATE_CORRUPT.
 */
export interface KeyValueStore {
  get(key: Buffer): Buffer | undefined;
  /** Atomic. One write at a time. */
  write(operations: readonly KeyValueOperation[]): Promise<void>;
  range(range: KeyRange): RangeReader;
  /** Removes everything. Not atomic. */
  clear(): Promise<void>;
  /** Marks the content as damaged: the next open begins with an empty store. */
  markDamaged(): void;
  /** When it resolves, all writes are durable. The store is closed even when it rejects. */
  close(): Promise<void>;
  /** See `StateMachine`. */
  reclaim?(): Promise<boolean>;
  /** Returns the next records of old bodies, maybe none; null at the end. Only with value files. */
  nextOldBodies?(query: OldBodiesQuery): readonly KeyValuePair[] | null;
  /** A store that lives only in memory has none. */
  readonly files?: StoreFiles;
}
