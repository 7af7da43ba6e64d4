import type { MetadataClient } from '@azimuth/cluster-client';
import { hasCode, StoreError } from '@azimuth/common';
import type { Logger, Random } from '@azimuth/common';
import { clusterRootPrincipal } from '@azimuth/iam';
import type { Job } from '@azimuth/runtime';
import { DEFAULT_CONFIGURATIONS } from '@azimuth/s3-protocol';

import type { GatewayConfig } from './gateway-config';
import { newBucketOf } from './s3/bucket/new-bucket';

const RETRY_MS = 250;
/** Later runs find nothing to do. */
const INTERVAL_MS = 86_400_000;

/**
 * Creates the buckets of the setting `buckets` for the root account, once after each start. One that
 * exists stays as it is. `pending` has the names that are left.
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
        // A refusal must not keep a gateway from serving the other buckets.
        if (!hasCode(error, 'BUCKET_EXISTS') || error.detail['owner'] !== owner)
          logger.error({ bucket: name, error }, 'cannot create a bucket of the setting buckets');
      });
      pending.delete(name);
    }
  };
  return { name: 'create-buckets', intervalMs: INTERVAL_MS, retryMs: RETRY_MS, run, pending };
}
