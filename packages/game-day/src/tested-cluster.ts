import { StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import type { S3Endpoint } from '@azimuth/s3-protocol';

import type { ClusterInspector } from './game-day-context';

const PROTECTED_TIMEOUT_MS = 180_000;
export const STATUS_PAUSE_MS = 500;

export interface TestedCluster {
  endpoint(): S3Endpoint;
  /** `sinceMs` itself, followed by the times of all faults that were injected since then. */
  faultsSince(sinceMs: number): readonly number[];
  waitUntilProtected(): Promise<void>;
  separate?(roles: readonly string[]): Promise<void>;
}

/**
 * Resolves when no shard is missing and no placement group is degraded.
 *
 * @throws StoreError TIMEOUT after 3 minutes.
 */
export async function waitUntilProtected(inspector: ClusterInspector, clock: Clock): Promise<void> {
  const deadlineMs = clock.monotonicMs() + PROTECTED_TIMEOUT_MS;
  for (;;) {
    const { shardsMissing, placementGroups, backlog } = await inspector.status();
    const isIntact = placementGroups.degraded === 0 && backlog.restripeEntries === 0;
    if (shardsMissing === 0 && isIntact) return;
    if (clock.monotonicMs() > deadlineMs) {
      throw new StoreError('TIMEOUT', {
        reason: `shards are still missing: ${shardsMissing ?? 'an unknown number'}`,
      });
    }
    await clock.sleep(STATUS_PAUSE_MS);
  }
}
