import type { ByteSink, ByteSource, QueueTimeout } from '@azimuth/common';
import type { OutagePolicy, Spread } from '@azimuth/placement';
import type { BlobRef, ChecksumAlgorithm, CommittedData, VersionBody } from '@azimuth/records';
import type { ByteRange } from '@azimuth/s3-protocol';

export interface StoredRange extends ByteRange {
  /**
   * Skips the page checksums. Only for a sink that verifies each byte itself, and throws
   * DECRYPTION_FAILED for a wrong one.
   */
  readonly isUnchecked?: boolean | undefined;
  /**
   * Set if the consumer can stall only between chunks of this size, counted from `from`. When
   * memory is low, prefetching stops at the chunk's end, so that a stall ties up no buffers.
   */
  readonly chunkBytes?: number;
}

export interface WriteOptions {
  /** Exact length of the body. The source must deliver exactly this many bytes. */
  readonly sizeBytes: number;
  /** The length without encryption tags. Size thresholds, such as for inlining, apply to it. */
  readonly nominalBytes?: number;
  /** The hash partition of the object's key (`indexSlotOfKey`). It is embedded in the blob id. */
  readonly indexSlot: number;
  /** Digests to compute while the body is stored. */
  readonly digests: readonly ChecksumAlgorithm[];
  /**
   * How to write during a zone outage; default `reduced`. With `strict`, the write fails with
   * QUORUM_NOT_REACHED unless a normal placement group is fully available.
   */
  readonly outagePolicy?: OutagePolicy | undefined;
  /** Zone redundancy; default `zones`. `one-zone` prefers this gateway's zone if it is healthy. */
  readonly spread?: Spread | undefined;
  /** The S3 storage class. If it has dedicated placement groups, the body goes to one of them. */
  readonly storageClass?: string | undefined;
  /** True to store a non-empty body as a blob even when it is small enough to inline. */
  readonly isBlob?: boolean;
  /** The account whose limit on upload buffer memory applies. If absent, none does. */
  readonly sender?: string | undefined;
  /** True for an anonymous upload, whose buffer memory is limited separately from `sender`'s. */
  readonly isAnonymous?: boolean;
  /** Limits the wait for memory, which comes before the first byte is read. Default: no limit. */
  readonly admission?: QueueTimeout | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface WrittenBody {
  readonly data: CommittedData;
  readonly sizeBytes: number;
  /** Raw digests of the bytes that came from the source, big-endian for CRCs. */
  readonly digests: ReadonlyMap<ChecksumAlgorithm, Buffer>;
}

/** Stores and fetches object bodies. Knows placement and shards, but no HTTP, XML or keys. */
export interface DataPath {
  /**
   * Stores a body. Returns once it would survive the loss of any one live zone or, for a
   * single-zone body, of any one node. Some shard writes may still have failed; the result lists
   * them in `data.missing`. The body is invisible until the caller commits `data` to the metadata.
   *
   * Errors: QUORUM_NOT_REACHED, OVERLOADED, UNAVAILABLE (stale cluster view), CANCELLED, and the
   * errors of the source. After an error, all written shards are discarded in the background.
   */
  write(source: ByteSource, options: WriteOptions): Promise<WrittenBody>;

  /**
   * Reads bytes `[from, to)` of a body into `sink`. Every pushed byte is verified, but an error may
   * follow after some bytes. Buffer memory is charged to the account `sender`. Errors:
   * TOO_FEW_SHARDS, ZONE_OUT (the only zone with the body is down), SHARD_CORRUPT, CANCELLED.
   */
  read(
    body: VersionBody,
    range: StoredRange,
    sink: ByteSink,
    signal?: AbortSignal,
    sender?: string,
  ): Promise<void>;

  /**
   * Deletes blobs that were written but will certainly not be committed (a digest mismatch, a
   * refused commit). Do not call it when the outcome of the commit is unknown. Returns at once; the
   * collector deletes what this call misses.
   */
  discard(blobs: readonly BlobRef[]): void;
}
