import type { DataKey } from '@azimuth/cluster-client';
import type { ByteSource } from '@azimuth/common';
import type { EncryptedStream, SentHead, VersionHead, VersionPart } from '@azimuth/records';

/** A replication destination bucket. Calls may be retried, and throw `DestinationError`. */
export interface Destination {
  /** Copies a version durably. Returns the copy's id if the destination assigns one, else null. */
  putVersion(head: SentHead, content: VersionContent, signal: AbortSignal): Promise<string | null>;
  putMarker(head: SentHead, signal: AbortSignal): Promise<void>;
  /** Updates the tags and ACL of an existing copy. Returns false when there is no copy. */
  putAttributes(head: VersionHead, signal: AbortSignal): Promise<boolean>;
  /**
   * Finds the first of `heads`, our versions of one key, that is current at the destination.
   * Defined only where each PUT, even a repeated or outdated one, adds a new current version.
   */
  findOnTop?(heads: readonly VersionHead[], signal: AbortSignal): Promise<TopCopy | undefined>;
  /** Throws unless the destination bucket accepts copies now. */
  check(signal: AbortSignal): Promise<void>;
  /** False if the destination rejects `timeMs` as too far ahead. Absent for third-party stores. */
  acceptsTime?(timeMs: number, signal: AbortSignal): Promise<boolean>;
  close(): void;
}

/** A key's current version at the destination, with the source version that it was copied from. */
export interface TopCopy {
  readonly head: VersionHead;
  /** The copy's version id at the destination; null for a delete marker. */
  readonly copyId: string | null;
}

/** The data of the local object version that is being replicated. */
export interface VersionContent {
  /** The parts of a multipart version; null for a single-part one. */
  readonly parts: readonly VersionPart[] | null;
  /** Set for a version with SSE-KMS or DSSE-KMS. */
  readonly kms?: {
    /** The request headers that select the copy's KMS key. */
    readonly headers: Readonly<Record<string, string>>;
    readonly dataKey: Pick<DataKey, 'etagKey' | 'md5Of'>;
  };
  /** Set for an SSE-C version, for which `read` returns the bytes still encrypted. */
  readonly ciphertext?: {
    readonly wrappedKey: string;
    readonly sourceBucketId: string;
    readonly streams: readonly EncryptedStream[];
  };
  /** Bytes [from, to). Every byte is verified against the checksums of the storage nodes. */
  read(from: number, to: number, signal: AbortSignal): ByteSource;
}

/**
 * What a destination error affects. `temporary`: retry, the version stays PENDING. `bucket`:
 * all copies, until an operator fixes the bucket or its target. `version`: only this version.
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
