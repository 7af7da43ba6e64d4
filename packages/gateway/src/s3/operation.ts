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
  /** Counts a copy for the rate limits of its source. @throws StoreError OVERLOADED */
  readonly onCopySource?: ((bucket: BucketRecord) => void) | undefined;
  readonly formUploads: FairSemaphore;
  readonly bulkDeletes: FairSemaphore;
  readonly allowLockWithoutDigest?: boolean;
  readonly minioCompatibility?: boolean;
}

/**
 * One S3 operation: how to read the body, and how to answer. `http/pipeline.ts` does the rest for
 * all operations: parsing, authentication, authorization (`iam/access/operation-access.ts` lists
 * the permissions), rendering of errors, metrics and logs.
 */
export interface Operation {
  /** The exact API name. */
  readonly name: string;
  /**
   * Set when the handler reads a whole document. Without it and `isStreamed`, a body is read and
   * ignored up to a small limit.
   */
  readonly documentBytesMax?: number;
  /** The handler reads the bytes of an object, which no limit of the pipeline cuts. */
  readonly isStreamed?: true;
  /** The answer goes on until the client leaves. See `http/limits/listeners.ts`. */
  readonly isEndless?: true;
  /** Accepts copies of versions from another region. All other operations refuse their header. */
  readonly takesReplicas?: true;
  /**
   * The part of the API that is supported, when it is not all of it. Shown in
   * docs/s3-compatibility.md.
   */
  readonly limitation?: string;
  handle(request: S3Request, context: OperationContext): Promise<S3Response>;
}
