import { Documents } from '@azimuth/cluster-client';
import { DEFAULT_WINDOW, PENDING_WINDOW } from '@azimuth/records';
import { windowMsOf } from '@azimuth/s3-protocol';

import { forEachIndexGroup } from '../curator-context';
import type { CuratorContext } from '../curator-context';

/** Commands that purge one bucket's deleted versions before the next bucket gets a turn. */
const COMMANDS_PER_BUCKET = 20;

/**
 * Purges deleted versions and buckets once the period for undeleting them is over. The period is
 * read from the bucket's current settings, so an operator can extend it after a wrong delete.
 */
export async function expireWindows(context: CuratorContext): Promise<void> {
  await applyPendingWindows(context);
  for (let hasMore = true; hasMore;) {
    await forgetBuckets(context);
    hasMore = false;
    await forEachIndexGroup(context, async (group) => {
      if (await expireIn(context, group)) hasMore = true;
    });
  }
}

async function applyPendingWindows(context: CuratorContext): Promise<void> {
  const { metadata, view, signal } = context;
  const pending = new Documents(context, PENDING_WINDOW).all();
  if (pending.size === 0) return;
  const deleted = await metadata.queryRoot('ListDeletedBuckets', {}, { signal });
  const buckets = new Map([...view.buckets(), ...deleted].map((each) => [each.bucketId, each]));
  for (const [scope, { requestedMs }] of pending) {
    const bucket = scope === DEFAULT_WINDOW ? {} : (buckets.get(scope) ?? { windowDays: 0 });
    if (requestedMs + windowMsOf(bucket, view) <= context.trustedNowMs())
      await metadata.root('ApplyPendingWindow', { scope }, { signal });
  }
}

async function forgetBuckets(context: CuratorContext): Promise<void> {
  const { metadata, view, signal } = context;
  for (const bucket of await metadata.queryRoot('ListDeletedBuckets', {}, { signal })) {
    if (bucket.deletedMs + windowMsOf(bucket, view) > context.trustedNowMs()) continue;
    await metadata.root('ForgetBucket', { bucketId: bucket.bucketId }, { signal });
  }
}

/** Runs one round of version expiry in an index group. Returns true if more is due. */
async function expireIn(context: CuratorContext, group: string): Promise<boolean> {
  const { metadata, throttle, signal } = context;
  let hasMore = false;
  for (let after: string | null = null; ;) {
    const query: { readonly after: string | null } = { after };
    const buckets = await throttle.run(
      () => metadata.queryIndex(group, 'ListKeepingBuckets', query, { signal }),
      signal,
    );
    const bucketIds = buckets.map(({ bucketId }) => bucketId);
    if (bucketIds.length === 0) return hasMore;
    const windowsMs = await metadata.queryRoot('GetRecoveryWindows', { bucketIds }, { signal });
    for (const [index, { bucketId, oldestMs }] of buckets.entries()) {
      const isDue = oldestMs + (windowsMs[index] ?? Infinity) <= context.trustedNowMs();
      if (isDue) hasMore = (await expireBucket(context, group, bucketId)) || hasMore;
    }
    after = bucketIds.at(-1) ?? null;
  }
}

async function expireBucket(
  context: CuratorContext,
  group: string,
  bucketId: string,
): Promise<boolean> {
  const { metadata, throttle, signal } = context;
  // Reread how long the bucket keeps deleted versions: it may have changed since `expireIn` did.
  const [windowMs] = await metadata.queryRoot(
    'GetRecoveryWindows',
    { bucketIds: [bucketId] },
    { signal },
  );
  if (windowMs == null) return false;
  const query = { bucketId, untilMs: Math.max(0, context.trustedNowMs() - windowMs) };
  for (let commands = 0; commands < COMMANDS_PER_BUCKET; commands += 1) {
    const versions = await metadata.queryIndex(group, 'ListKeptVersions', query, { signal });
    if (versions.length === 0) return false;
    const expired = await throttle.run(
      () => metadata.index(group, 'ExpireVersions', { bucketId, windowMs, versions }, { signal }),
      signal,
    );
    // By the Raft group's clock, these versions have not expired yet. Retry on the next run.
    if (expired.versions === 0) return false;
  }
  return true;
}
