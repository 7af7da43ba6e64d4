import type { OutagePolicy } from '@azimuth/placement';
import type { VersionHead } from '@azimuth/records';

import type {
  BlobAtRisk,
  GroupAtRisk,
  LossStatement,
  MetadataDurability,
  ProfileDurability,
} from '../status/durability-statement';

/** Where one version is stored, and which losses it survives now. */
export interface Explanation extends LossStatement {
  readonly bucket: string;
  readonly head: Pick<
    VersionHead,
    | 'key'
    | 'versionId'
    | 'sizeBytes'
    | 'etag'
    | 'storageClass'
    | 'lastModifiedMs'
    | 'isDeleteMarker'
  >;
  readonly indexGroup: string;
  /**
   * Durability of the index group that stores the version's metadata; null when no voter answers.
   */
  readonly metadata: MetadataDurability | null;
  /** Size of a body that is stored in the metadata itself; null for a body in blobs. */
  readonly inlineBytes: number | null;
  readonly blobs: readonly BlobExplanation[];
}

/** `zones` counts the intact shards. `reasons` is empty when the blob has its full protection. */
export interface BlobExplanation extends GroupAtRisk {
  readonly blobId: string;
  readonly sizeBytes: number;
  readonly isReduced: boolean;
  /**
   * The zone of a blob that is stored in a single zone and is lost with it; null for other blobs.
   */
  readonly zone: string | null;
  readonly shards: readonly ShardExplanation[];
}

export interface ShardExplanation {
  readonly shardIndex: number;
  readonly zone: string;
  readonly nodeId: string;
  readonly diskId: string;
  /** State of the shard, as the storage node reports it after reading the shard. */
  readonly presence: string;
}

/** All versions of a key, newest first. */
export interface VersionsExplanation {
  readonly bucket: string;
  readonly key: string;
  readonly versions: readonly Explanation[];
  /** True when the key has more versions than were inspected. */
  readonly isTruncated: boolean;
}

/**
 * The losses that a bucket survives, from a limited sample. `sample` tells how much was inspected,
 * and `survives` covers only that part. `atLeast` is what all data in the cluster survives, so it
 * also covers the other versions; null when unknown.
 */
export interface BucketExplanation extends LossStatement {
  readonly bucket: string;
  readonly versioning: string;
  /** How writes behave while a zone is out: `reduced` or `strict`. */
  readonly outagePolicy: OutagePolicy;
  readonly sample: {
    readonly versionsListed: number;
    readonly versionsRead: number;
    readonly blobsRead: number;
    /** True when the sample contains all versions of the bucket. */
    readonly isComplete: boolean;
  };
  readonly versions: {
    readonly deleteMarkers: number;
    readonly inline: number;
    readonly inBlobs: number;
  };
  /** The profiles of the groups that hold the inspected blobs. */
  readonly profiles: readonly ProfileDurability[];
  /** Blobs of the bucket that wait for repair, at most 20. */
  readonly blobsAtRisk: readonly BlobAtRisk[] | null;
  readonly metadata: readonly MetadataDurability[];
  readonly atLeast: LossStatement | null;
}
