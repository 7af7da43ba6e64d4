import { isBug } from '@azimuth/common';
import type { Logger } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/proto';

import type { ErrorBoundary } from '../message/error-boundary';
import { S3Error } from '../message/s3-error';
import { deliverObject } from '../s3/object/deliver-object';
import type { OperationContext } from '../s3/operation';

export const REPORT_KINDS = ['inventory', 'access-log', 'audit-trail', 'bucket-audit'] as const;
export const REPORT_OUTCOMES = ['delivered', 'failed', 'dropped'] as const;

/** The dependencies of the background work of a gateway. */
export interface ReportContext {
  readonly context: OperationContext;
  readonly nodeId: string;
  readonly hostId: string;
  readonly logger: Logger;
  readonly boundary: ErrorBoundary;
  /** `dropped` counts lines or events, the other outcomes count deliveries. */
  readonly count: (
    report: (typeof REPORT_KINDS)[number],
    outcome: (typeof REPORT_OUTCOMES)[number],
    amount?: number,
  ) => void;
}

/** A bucket that an operator has chosen. A later bucket with its name is another one. */
export type ChosenBucket = Pick<BucketRecord, 'name' | 'bucketId'>;

/** @throws as `deliverObject` */
export async function deliverToChosen(
  { name, bucketId }: ChosenBucket,
  key: string,
  content: Uint8Array,
  context: OperationContext,
  signal: AbortSignal,
): Promise<void> {
  const source = await context.view.bucket(name, signal);
  if (source?.bucketId !== bucketId) throw new S3Error('NoSuchBucket', { BucketName: name });
  const headers = {
    'content-type': key.endsWith('.gz') ? 'application/gzip' : 'application/json',
    'x-amz-expected-bucket-owner': source.owner,
  };
  await deliverObject(
    { service: 's3.amazonaws.com', source, bucket: name, key, headers },
    content,
    context,
    signal,
  );
}

/** Describes the failure of a delivery. A bug is also logged and counted. */
export function reasonOf(error: unknown, { boundary }: ReportContext): string {
  if (isBug(error)) boundary.report('background', error);
  return (error instanceof S3Error ? `${error.code}: ${error.message}` : String(error)).slice(
    0,
    300,
  );
}
