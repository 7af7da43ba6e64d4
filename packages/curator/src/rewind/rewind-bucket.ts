import { addSteps, planRewind, stepsOf } from '@azimuth/cluster-client';
import type { RewindPage } from '@azimuth/cluster-client';
import { hasCode, inBatches, mapLimited, required, sumOf } from '@azimuth/common';
import { KEYS_PER_COMMAND_MAX } from '@azimuth/records';
import type { BucketRecord, BucketScan, IndexCommands, RewindStep } from '@azimuth/records';
import { defaultRetentionOf, requestedCopies, trackingOf } from '@azimuth/s3-protocol';

import { bucketOf } from '../buckets/read-buckets';
import type { CuratorContext } from '../curator-context';

const GROUPS_IN_PARALLEL = 8;

type Args = IndexCommands['RewindKeys']['args'];

/**
 * Runs a bucket rewind (point-in-time restore) to completion, unthrottled because a user is
 * waiting. Each index group gets one command at a time, so clients are not starved.
 *
 * X1 Each change is a compare-and-set, and is recorded on its key. So a curator that takes over can
 *    repeat a page of keys without rewinding or counting a key twice.
 * X2 A page counts only once fully applied. If a compare-and-set fails, the page is planned again.
 */
export async function rewindBucket(
  context: CuratorContext,
  begun: BucketScan<'rewind'>,
): Promise<void> {
  const { metadata, view, signal } = context;
  const { bucketId, purpose, startedMs: rewindMs } = begun;
  let { afterKey, revision } = begun;
  let result = required(begun.result, 'order of the rewind');
  const { prefix, toMs } = result;
  for (let isFinished = false; !isFinished;) {
    const bucket = await bucketOf(context, begun);
    const { tracking } = trackingOf(bucket, 'rewind', view.documents());
    if (tracking === undefined) {
      [result, isFinished] = [{ ...result, stopped: 'window-removed' }, true];
    } else {
      const query = { bucketId, prefix, afterKey, toMs, rewindMs };
      const page = await planRewind(context, query, { signal });
      if ((await carryOut(context, bucket, page, { rewindMs, tracking })) > 0) continue;
      [result, isFinished] = [addSteps(result, stepsOf(page)), page.lastKey === null];
      afterKey = page.lastKey ?? afterKey;
    }
    try {
      const progress = { bucketId, purpose, revision, afterKey, result, isFinished };
      ({ revision } = await metadata.root('SaveBucketScan', progress, { signal }));
    } catch (error) {
      // An operator has cancelled the rewind.
      if (hasCode(error, 'PRECONDITION_FAILED')) return;
      throw error;
    }
  }
}

/** Rolls back a page of keys. Returns how many it skipped because they changed since planning. */
async function carryOut(
  { metadata, signal }: CuratorContext,
  bucket: BucketRecord,
  page: RewindPage,
  rewind: Pick<Args, 'rewindMs' | 'tracking'>,
): Promise<number> {
  const { bucketId, versioning } = bucket;
  const defaultRetention = defaultRetentionOf(bucket) ?? undefined;
  const misses = await mapLimited(page.groups, GROUPS_IN_PARALLEL, async ({ group, steps }) => {
    let missed = 0;
    const changes = steps.flatMap((step) => changeOf(bucket, step));
    for (const keys of inBatches(changes, KEYS_PER_COMMAND_MAX)) {
      const args = { ...rewind, bucketId, versioning, defaultRetention, keys };
      missed += (await metadata.index(group, 'RewindKeys', args, { signal })).missed;
    }
    return missed;
  });
  return sumOf(misses);
}

function changeOf(bucket: BucketRecord, step: RewindStep): Args['keys'] {
  if (!('change' in step) || step.change === null) return [];
  const { key } = step;
  const { currentSequence, source } = step.change;
  const version = { key, isDeleteMarker: source === null, tags: {}, ...source?.traits };
  const name = source && {
    versionId: source.versionId,
    sequence: source.sequence,
    serial: source.serial,
  };
  return [{ key, currentSequence, source: name, ...requestedCopies(bucket, version) }];
}
