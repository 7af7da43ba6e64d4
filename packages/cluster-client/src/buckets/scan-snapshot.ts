import { secureBytes, StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { SCAN_HOLD_MS } from '@azimuth/records';

import { indexGroupsOf } from '../view/index-groups';
import type { IndexAccess } from './bucket-usage';
import { scanVersions } from './scan-versions';
import type { VersionPage } from './scan-versions';

const ATTEMPTS_MAX = 5;
/**
 * Time limit for opening a snapshot in all index groups. After opening its own, each group
 * acknowledges no write for `SCAN_HOLD_MS`. If all these pauses overlap, the snapshots together
 * show one consistent point in time. The 10 % margin covers clock drift.
 */
const OPENING_MS_MAX = 0.9 * SCAN_HOLD_MS;

/**
 * Yields the versions of a bucket as they were at one moment, in the order of `scanVersions`.
 *
 * @throws StoreError NOT_FOUND when a leader changes meanwhile; OVERLOADED when the index groups
 *   repeatedly fail to all open their snapshots within `OPENING_MS_MAX`
 */
export async function* scanSnapshot(
  { metadata, view, clock }: IndexAccess & { readonly clock: Clock },
  { bucketId, prefix }: { readonly bucketId: string; readonly prefix: string },
  signal: AbortSignal,
): AsyncGenerator<VersionPage> {
  const indexGroups = indexGroupsOf(view.map());
  const scan = {
    scanId: secureBytes(16).toString('hex'),
    bucketId,
    isHeld: indexGroups.length > 1,
  };
  const queryAll = (name: 'OpenScan' | 'CloseScan'): Promise<unknown> =>
    Promise.all(indexGroups.map((group) => metadata.queryIndex(group, name, scan, { signal })));
  try {
    for (let attempt = 1; ; attempt += 1) {
      const startedMs = clock.monotonicMs();
      await queryAll('OpenScan');
      if (!scan.isHeld || clock.monotonicMs() - startedMs < OPENING_MS_MAX) break;
      if (attempt === ATTEMPTS_MAX)
        throw new StoreError('OVERLOADED', {
          reason: 'the index groups respond too slowly for a scan',
        });
    }
    yield* scanVersions({ indexGroups, bucketId, afterKey: null }, (group, query) =>
      metadata.queryIndex(
        group,
        'ListVersions',
        { ...query, prefix, scanId: scan.scanId },
        { signal },
      ),
    );
  } finally {
    await queryAll('CloseScan').catch(() => undefined);
  }
}
