import type { EventTails } from '@azimuth/cluster-client';
import type { FairSemaphore } from '@azimuth/common';
import type { IdentityCommitter } from '@azimuth/iam';
import type { DeliveryContext, Targets } from '@azimuth/jobs';
import type { BucketRecord } from '@azimuth/records';
import type { S3Response } from '@azimuth/s3-protocol';

import type { DestinationInspector } from './configuration/replication/destination-inspector';
import type { S3Request } from './request';

/** The dependencies of all operations. Everything else is in the request. */
export interface OperationContext extends DeliveryContext {
  readonly committer: IdentityCommitter;
  readonly destinations: DestinationInspector;
  readonly targets: Targets;
  readonly tails: EventTails;
  /** Charges a copy to its source bucket's rate limits. @throws StoreError OVERLOADED */
  readonly onCopySource?: ((bucket: BucketRecord) => void) | undefined;
  readonly formUploads: FairSemaphore;
  readonly bulkDeletes: FairSemaphore;
  readonly allowLockWithoutDigest?: boolean;
  readonly minioCompatibility?: boolean;
}

/**
 * The handler of one S3 operation. `http/pipeline.ts` does the shared work: parsing,
 * authentication, authorization (`iam/access/operation-access.ts`), errors, metrics and logs.
 */
export interface Operation {
  readonly name: string;
  /**
   * Size limit of the request document, for a handler that buffers one. If neither this nor
   * `isStreamed` is set, a small body is read and discarded.
   */
  readonly documentBytesMax?: number;
  /** Set if the handler streams object data. The pipeline then applies no body size limit. */
  readonly isStreamed?: true;
  /** The response streams until the client disconnects. See `http/limits/listeners.ts`. */
  readonly isEndless?: true;
  /** Set if it accepts the replication header `x-amz-azimuth-replica`. All others reject it. */
  readonly takesReplicas?: true;
  /** What is supported, if only part of the operation is. Shown in docs/s3-compatibility.md. */
  readonly limitation?: string;
  handle(request: S3Request, context: OperationContext): Promise<S3Response>;
}
