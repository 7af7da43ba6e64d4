import type { MetadataClient } from '@azimuth/cluster-client';
import { hasCode, StoreError } from '@azimuth/common';
import type { Logger, Random } from '@azimuth/common';
import { clusterRootPrincipal } from '@azimuth/iam';
import type { Job } from '@azimuth/runtime';
import { DEFAULT_CONFIGURATIONS } from '@azimuth/s3-protocol';

import type { GatewayConfig } from './gateway-config';
import { newBucketOf } from './s3/bucket/new-bucket';

const RETRY_MS = 250;
/** A job must have an interval, although this one has nothing to do once the buckets exist. */
const INTERVAL_MS = 86_400_000;

/**
 * Returns the startup job that creates the buckets in the `buckets` setting for the root account.
 * Existing buckets are untouched. `pending` holds the names not yet processed.
 */
export function declaredBuckets(
  { buckets, clusterId }: GatewayConfig,
  parts: { readonly metadata: MetadataClient; readonly random: Random; readonly logger: Logger },
): Job & { readonly pending: ReadonlySet<string> } {
  const { metadata, random, logger } = parts;
  const { canonicalId: owner } = clusterRootPrincipal(clusterId);
  const pending = new Set(buckets);
  const run = async (signal: AbortSignal): Promise<void> => {
    for (const name of pending) {
      const bucket = newBucketOf({ name, owner }, DEFAULT_CONFIGURATIONS, random);
      await metadata.root('CreateBucket', bucket, { signal }).catch((error: unknown) => {
        if (!(error instanceof StoreError) || error.isRetryable) throw error;
        // Log a permanent error and go on. It is no error if the bucket exists and is ours.
        if (!hasCode(error, 'BUCKET_EXISTS') || error.detail['owner'] !== owner)
          logger.error({ bucket: name, error }, 'cannot create a declared bucket');
      });
      pending.delete(name);
    }
  };
  return { name: 'create-buckets', intervalMs: INTERVAL_MS, retryMs: RETRY_MS, run, pending };
}
