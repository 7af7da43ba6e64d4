import type { DataKey } from '@azimuth/cluster-client';
import type { ByteSource } from '@azimuth/common';
import type { EncryptedStream, SentHead, VersionHead, VersionPart } from '@azimuth/records';

/**
 * A bucket in another region. Every call may be repeated. Calls throw a
 * {@link DestinationError}.
 */
export interface Destination {
  /**
   * Copies a version. Resolves when the copy is durable: with its id if the destination chooses one
   * of its own, and otherwise with null.
   */
  putVersion(head: SentHead, content: VersionContent, signal: AbortSignal): Promise<string | null>;
  /** Copies a delete marker. */
  putMarker(head: SentHead, signal: AbortSignal): Promise<void>;
  /**
   * Copies tags and ACL of a version that was copied before. Returns false when the version is not
   * there.
   */
  putAttributes(head: VersionHead, signal: AbortSignal): Promise<boolean>;
  /**
   * Returns the first of these versions of one key whose copy is the newest version there. Only a
   * destination that orders versions by their arrival has this method, and there each `put…` adds a
   * version.
   */
  findOnTop?(heads: readonly VersionHead[], signal: AbortSignal): Promise<TopCopy | undefined>;
  /** Asks whether the bucket can take copies now. */
  check(signal: AbortSignal): Promise<void>;
  /** False when the time is beyond the bucket's replica horizon. Only Azimuth regions have one. */
  acceptsTime?(timeMs: number, signal: AbortSignal): Promise<boolean>;
  close(): void;
}

/** A version whose copy is the newest version of its key there. */
export interface TopCopy {
  readonly head: VersionHead;
  /** Null for a delete marker. */
  readonly copyId: string | null;
}

/** The bytes of a version in this region. */
export interface VersionContent {
  /** As in `VersionBody`. */
  readonly parts: readonly VersionPart[] | null;
  /** Set for a version with SSE-KMS or DSSE-KMS. */
  readonly kms?: {
    /** The headers that ask for the KMS key of the copy. */
    readonly headers: Readonly<Record<string, string>>;
    readonly dataKey: Pick<DataKey, 'etagKey' | 'md5Of'>;
  };
  /** Set for a version with SSE-C. `read` then returns the ciphertext of these streams. */
  readonly ciphertext?: {
    readonly wrappedKey: string;
    readonly sourceBucketId: string;
    readonly streams: readonly EncryptedStream[];
  };
  /** Bytes [from, to). Every byte is verified against the checksums of the storage nodes. */
  read(from: number, to: number, signal: AbortSignal): ByteSource;
}

/**
 * How much an error concerns. `temporary`: try again, the version stays PENDING. `bucket`:
 * nothing can be copied until somebody mends the bucket or its target. `version`: only this version
 * cannot be copied.
 */
export type ErrorScope = 'temporary' | 'bucket' | 'version';

export class DestinationError extends Error {
  override readonly name = 'DestinationError';
  readonly scope: ErrorScope;
  /** The `failureReason` of S3's replication events, such as `DstBucketNotFound` (R-11). */
  readonly reason: string;

  constructor(scope: ErrorScope, reason: string, cause?: unknown) {
    super(`${scope} ${reason}`, cause === undefined ? undefined : { cause });
    this.scope = scope;
    this.reason = reason;
  }
}
