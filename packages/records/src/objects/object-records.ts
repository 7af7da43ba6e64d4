import type { BlobId, Profile } from '@azimuth/placement';

import { fieldsExcept } from '../fields-except';
import type { EncryptedStream } from './encryption-records';
import type { VersionAttributes } from './version-attributes';

/** Records of the index groups: objects, multipart uploads and queued background work. */

export type VersioningState = 'unversioned' | 'enabled' | 'suspended';

export const CHECKSUM_ALGORITHMS = [
  'CRC32',
  'CRC32C',
  'CRC64NVME',
  'SHA1',
  'SHA256',
  'SHA512',
  'MD5',
  'XXHASH64',
  'XXHASH3',
  'XXHASH128',
] as const;
export type ChecksumAlgorithm = (typeof CHECKSUM_ALGORITHMS)[number];
export type ChecksumType = 'FULL_OBJECT' | 'COMPOSITE';

export interface StoredChecksum {
  readonly algorithm: ChecksumAlgorithm;
  readonly type: ChecksumType;
  /** Base64 of the big-endian digest; COMPOSITE values end with `-N`. */
  readonly value: string;
}

/** Locates the data of one PUT body or part. Immutable; exactly one record references it. */
export interface BlobRef {
  readonly blobId: BlobId;
  readonly pgId: number;
  readonly sizeBytes: number;
  readonly profile: Profile;
  readonly blockBytes: number;
  /** True when the blob was written with reduced redundancy, and must be re-striped. */
  readonly isReduced: boolean;
  /** The size before compression. Absent if the blob is not compressed. */
  readonly plainBytes?: number;
}

/** Shards of a new blob that were not durable at commit. The commit queues their repair. */
export interface MissingShards {
  readonly blobId: BlobId;
  readonly shardIndexes: readonly number[];
}

/** A completed upload's part: a range of the body, since one blob may hold several parts. */
export interface VersionPart {
  readonly partNumber: number;
  readonly sizeBytes: number;
  readonly etag: string;
  readonly checksum: string | null;
}

/**
 * The data of a version: all blobs in order, then the inline bytes. A version has both only when
 * the last part of a multipart upload was small. Stored apart from its metadata (`VersionHead`).
 */
export interface VersionBody {
  readonly inline: Uint8Array | null;
  readonly blobs: readonly BlobRef[];
  /** The separately encrypted sections of the data, such as parts. Absent for plaintext. */
  readonly streams?: readonly EncryptedStream[];
  /** Null unless CompleteMultipartUpload created the version. */
  readonly parts: readonly VersionPart[] | null;
}

/** The fields of a version that HEAD and lists need. */
export interface VersionHead extends VersionAttributes {
  readonly key: string;
  /** The string `null`, a 32-character id of ours, or an imported version's original id. */
  readonly versionId: string;
  /** Orders the versions of a key within this region: the newest has the greatest (V-16). */
  readonly sequence: number;
  readonly isDeleteMarker: boolean;
  readonly sizeBytes: number;
  /** Lower-case hex without quotes, followed by `-N` for multipart. Empty for a delete marker. */
  readonly etag: string;
  readonly lastModifiedMs: number;
  readonly checksum: StoredChecksum | null;
  /** Number of parts of a multipart version; otherwise 0. */
  readonly partsCount: number;
  /** The multipart upload that became this version. A replica has none. */
  readonly uploadId?: string;
  /**
   * Id of the record that holds or locates the version's data. Defaults to `sequence`, but is
   * always set if several versions may share that record.
   */
  readonly bodyId?: number;
  /** For a version created by a point-in-time restore of its bucket: when that restore began. */
  readonly rewindMs?: number;
  readonly isImported?: true;
  /** Point-in-time reads use this instead of an imported Last-Modified that is in the future. */
  readonly existsSinceMs?: number;
  /**
   * True for a delete marker that never hid an object, so it is not kept for undelete once removed.
   * Set only in buckets with a size quota, against which a kept marker would count.
   */
  readonly hidesNothing?: true;
  /** The ETag that we computed. Set only if clients see an ETag taken over from another store. */
  readonly computedEtag?: string;
}

/**
 * A version as the gateway knows it before the commit. Size, ETag and checksum describe the bytes
 * that the client sent.
 */
export type VersionDraft = VersionAttributes &
  Pick<VersionHead, 'key' | 'sizeBytes' | 'etag' | 'checksum'>;

/**
 * A write's `If-Match` and `If-None-Match`, checked against the current version at commit (C-5,
 * C-6, C-10). Each is a list of unquoted ETags, exactly `['*']`, or null without the header.
 */
export interface WritePrecondition {
  readonly ifMatch: readonly string[] | null;
  readonly ifNoneMatch: readonly string[] | null;
}

/** An open multipart upload, with the attributes of the version that it will become. */
export interface UploadRecord extends VersionAttributes {
  readonly bucketId: string;
  readonly key: string;
  readonly uploadId: string;
  readonly initiatedMs: number;
  /** Who began the upload: a canonical account id, or a user or role ARN. Default: `owner`. */
  readonly initiator?: string;
  /** The initiator's unique id, which tells it from a later principal of the same name. */
  readonly initiatorId?: string;
  readonly checksumAlgorithm: ChecksumAlgorithm | null;
  readonly checksumType: ChecksumType | null;
  /** Set if this upload replicates a single-part object, and so must complete as one. */
  readonly whole?: WholeBody;
}

/**
 * The size and digests of a single-part object that is replicated as a multipart upload. If it is
 * sent as ciphertext, the parts are just byte ranges of it, not encrypted one by one. `streams`
 * then holds the encryption parameters of the whole object.
 */
export type WholeBody = Pick<VersionHead, 'sizeBytes' | 'etag' | 'checksum'> &
  Pick<VersionBody, 'streams'>;

type OtherField = Exclude<keyof VersionHead | keyof UploadRecord, keyof VersionAttributes>;

/** All fields of a version or upload that are not part of `VersionAttributes`. */
const OTHER_FIELDS = {
  bucketId: true,
  key: true,
  versionId: true,
  sequence: true,
  isDeleteMarker: true,
  sizeBytes: true,
  etag: true,
  lastModifiedMs: true,
  checksum: true,
  partsCount: true,
  uploadId: true,
  bodyId: true,
  rewindMs: true,
  isImported: true,
  existsSinceMs: true,
  hidesNothing: true,
  computedEtag: true,
  initiatedMs: true,
  initiator: true,
  initiatorId: true,
  checksumAlgorithm: true,
  checksumType: true,
  whole: true,
} as const satisfies Readonly<Record<OtherField, true>>;
const OTHER_FIELD_NAMES: ReadonlySet<string> = new Set(Object.keys(OTHER_FIELDS));

/**
 * Extracts the `VersionAttributes` of a version or upload record. Unknown fields are kept, so that
 * an older node does not drop a newer release's attributes during an upgrade.
 */
export function attributesOf(record: VersionAttributes): VersionAttributes {
  return fieldsExcept(record, OTHER_FIELD_NAMES) as unknown as VersionAttributes;
}

export interface PartRecord extends Pick<VersionBody, 'streams'> {
  readonly partNumber: number;
  readonly etag: string;
  readonly sizeBytes: number;
  readonly lastModifiedMs: number;
  readonly checksum: StoredChecksum | null;
  readonly inline: Uint8Array | null;
  readonly blobs: readonly BlobRef[];
}

/** The version or part that references a blob. */
export interface BlobOwner {
  readonly bucketId: string;
  readonly key: string;
  /** The number in the database key of the version's blob list; null if a part owns the blob. */
  readonly sequence: number | null;
  readonly uploadId: string | null;
  readonly partNumber: number | null;
}
