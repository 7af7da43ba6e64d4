import { StoreError } from '@azimuth/common';
import { isDiskReadable } from '@azimuth/placement';
import type { PlacementGroup } from '@azimuth/placement';
import { BLOB_TIME_END_MS } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import { dueChecks, runChecks } from '../schedules/group-checks';
import type { CheckPass } from '../schedules/group-checks';
import type { RetrySchedule } from '../schedules/retry-schedule';
import { readableNodeOf } from '../shards/blob-shards';
import type { ShardDigest } from '../storage-control';
import { findMissingShards } from './find-missing-shards';

const GROUPS_IN_PARALLEL = 8;
/** Maximum number of shards covered by one digest when the contents of disks are compared. */
const DIGEST_SHARDS_MAX = 16_384;
const DIGEST_SHARDS_MIN = 256;
const NARROWING = 8;

/**
 * Anti-entropy: finds missing shards by comparing per-disk digests and listing the ranges that
 * differ. Checks a disk's placement groups when it comes back online, and all groups periodically.
 *
 * @param periodic throttles the query for due periodic checks, which reads every check record
 */
export async function reconcileGroups(
  context: CuratorContext,
  periodic: RetrySchedule,
): Promise<void> {
  const periodMs = periodic.isDue('') ? context.settings.reconcileIntervalMs : null;
  if (periodMs !== null) periodic.postpone('');
  const { checks } = await dueChecks(context, ['reconcile'], periodMs);
  await runChecks(context, checks, GROUPS_IN_PARALLEL, (pass) => reconcileGroup(context, pass));
}

async function reconcileGroup(context: CuratorContext, pass: CheckPass): Promise<void> {
  const { group } = pass;
  // Skip unreachable disks. When one returns, its placement groups are reconciled again.
  const slots = [...group.slots.entries()].filter(([, diskId]) =>
    isDiskReadable(context.view.map(), diskId),
  );
  let { fromMs } = pass;
  let limit = DIGEST_SHARDS_MAX;
  let reportedShards = 0;
  while (slots.length > 1 && fromMs < BLOB_TIME_END_MS) {
    const part = { fromMs, limit };
    const digests = await context.throttle.run(
      () => Promise.all(slots.map((slot) => digestOf(context, group, slot, part))),
      context.signal,
    );
    const untilMs = Math.min(...digests.map((each) => each.untilMs));
    if (new Set(digests.map(({ digest }) => digest)).size === 1) {
      limit = Math.min(2 * limit, DIGEST_SHARDS_MAX);
    } else if (limit > DIGEST_SHARDS_MIN) {
      limit = Math.max(Math.floor(limit / NARROWING), DIGEST_SHARDS_MIN);
      continue;
    } else {
      const found = await findMissingShards(context, group, { fromMs, untilMs }, pass.skips);
      reportedShards += found.reportedShards;
    }
    fromMs = untilMs;
    if (fromMs < BLOB_TIME_END_MS) await pass.reached(fromMs);
  }
  const fields = { pgId: group.pgId, reportedShards };
  if (reportedShards > 0)
    context.logger.info(fields, 'found missing shards; repair will rebuild them');
  await pass.finish();
}

async function digestOf(
  { control, view, signal }: CuratorContext,
  { pgId }: PlacementGroup,
  [shardIndex, diskId]: readonly [number, string],
  part: { readonly fromMs: number; readonly limit: number },
): Promise<ShardDigest> {
  const node = readableNodeOf(view.map(), diskId);
  if (node === null) throw new StoreError('UNAVAILABLE', { diskId });
  const query = { diskId, pgId, shardIndex, untilMs: BLOB_TIME_END_MS, ...part };
  const response = await control.digestShards(node, query, signal);
  if (response.untilMs > part.fromMs) return response;
  throw new StoreError('INTERNAL', { diskId, reason: 'the digest covers nothing' });
}
