import { isBug } from '@azimuth/common';
import type { FileSystem, Logger } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';
import { S3Error } from '@azimuth/s3-protocol';

import type { Targets } from '../notifications/targets';
import { deliver } from './delivery';
import type { DeliveryContext } from './delivery';

export const REPORT_KINDS = ['inventory', 'access-log', 'audit-trail', 'bucket-audit'] as const;
export const REPORT_OUTCOMES = ['delivered', 'failed', 'dropped'] as const;
const REASON_LENGTH_MAX = 300;

export interface ReportContext {
  readonly context: DeliveryContext & { readonly targets: Targets };
  readonly files: FileSystem;
  readonly nodeId: string;
  readonly hostId: string;
  readonly logger: Logger;
  readonly boundary: { report(scope: 'background', error: unknown): void };
  /** True for a path reserved for this server's own data. No report may be written there. */
  readonly isReservedPath?: ((path: string) => boolean) | undefined;
  /** Adds `amount` to a metric of delivery attempts or, for `dropped`, of lost lines or events. */
  readonly count: (
    report: (typeof REPORT_KINDS)[number],
    outcome: (typeof REPORT_OUTCOMES)[number],
    amount?: number,
  ) => void;
}

/** A destination bucket that an operator chose. The id keeps a recreated bucket from matching. */
export type ChosenBucket = Pick<BucketRecord, 'name' | 'bucketId'>;

/**
 * Writes a report to a bucket that an operator chose.
 * @throws S3Error NoSuchBucket if the bucket was deleted or recreated; any error of `deliver`
 */
export async function deliverToChosen(
  { name, bucketId }: ChosenBucket,
  key: string,
  content: Uint8Array,
  context: DeliveryContext,
  signal: AbortSignal,
): Promise<void> {
  const source = await context.view.bucket(name, signal);
  if (source?.bucketId !== bucketId) throw new S3Error('NoSuchBucket', { BucketName: name });
  const contentType = key.endsWith('.gz') ? 'application/gzip' : 'application/json';
  const delivery = { service: 's3.amazonaws.com', source, bucket: name, key, contentType };
  await deliver({ ...delivery, expectedOwner: source.owner }, content, context, signal);
}

/** Says why a log or report could not be delivered. Also logs the error if it is a bug. */
export function reasonOf(error: unknown, { boundary }: ReportContext): string {
  if (isBug(error)) boundary.report('background', error);
  const reason = error instanceof S3Error ? `${error.code}: ${error.message}` : String(error);
  return reason.slice(0, REASON_LENGTH_MAX);
}
