/** Operations that rewind a bucket to a point in time. See docs/operations/rewind.md. */
import { addSteps, findScan, planRewind, stepsOf } from '@azimuth/cluster-client';
import { hasCode, invalidArgument, required, StoreError } from '@azimuth/common';
import { ImportDocuments } from '@azimuth/jobs';
import { regionStateOf } from '@azimuth/placement';
import { newRewind } from '@azimuth/records';
import type { BucketRecord, BucketScan } from '@azimuth/records';
import { isPaused } from '@azimuth/runtime';
import { defaultRetentionOf, exactDate, isImporting, refusalOfTime } from '@azimuth/s3-protocol';

import { bucketNamed, queryIndexGroups } from '../buckets/bucket-records';
import { followScan } from '../buckets/scan-bucket';
import { flag, reads, text, timeLimitSeconds, writes } from '../operation';
import type { Call, Fields } from '../operation';
import { readHistory } from './bucket-history';
import { BUCKET_OR_DELETED, bucketOrDeleted, keyText, requireTime } from './rewind-inputs';

const CANCEL_RETRY_MS = 10;

const ORDER = { bucket: text, to: text, prefix: keyText.default('') };

/** A running or finished point-in-time restore of a bucket, with key counts by `RewindStep`. */
type Rewind = ReturnType<typeof describe>;

export const REWIND_OPERATIONS = {
  /** Dry run of a point-in-time restore. Streams each key whose version of that time is gone. */
  PreviewRewind: reads(ORDER, async (call: Call<{ readonly gone: string }>, input) => {
    const { bucket, toMs, exactSinceMs } = await checkOrder(call, input);
    const query = { bucketId: bucket.bucketId, prefix: input.prefix, toMs, rewindMs: null };
    let progress = newRewind(toMs, input.prefix);
    let afterKey: string | null = null;
    do {
      const page = await planRewind(call, { ...query, afterKey }, { signal: call.signal });
      const steps = stepsOf(page);
      progress = addSteps(progress, steps);
      await call.report(
        steps.flatMap(({ key, action }) => (action === 'gone' ? { gone: key } : [])),
      );
      afterKey = page.lastKey;
    } while (afterKey !== null);
    return { ...progress, exactSinceMs, retention: defaultRetentionOf(bucket) };
  }),
  /** Begins a rewind, or joins the running one with the same time and prefix. */
  RewindBucket: writes(
    { ...ORDER, wait: flag, timeLimitSeconds },
    async (call: Call<Rewind>, input) => {
      const { bucket, toMs, exactSinceMs } = await checkOrder(call, input);
      if (regionStateOf(call.view.map()).mode === 'passive')
        throw invalidArgument('this region is passive', 'rewind the bucket in the active region');
      const order = { bucket: bucket.name, bucketId: bucket.bucketId, toMs, prefix: input.prefix };
      const scan = (await call.metadata.root('BeginRewind', order)) as BucketScan<'rewind'>;
      const rewind = input.wait ? await awaitEnd(call, scan, input) : describe(call, scan);
      return { ...rewind, exactSinceMs };
    },
  ),
  /** The bucket's running or last point-in-time restore; null if it never had one. */
  GetRewind: reads({ bucket: text }, async (call, { bucket }) => {
    const scan = await findRewind(call, await bucketNamed(call, bucket));
    return scan && describe(call, scan);
  }),
  /** Stops the bucket's point-in-time restore. Keys that were already restored stay restored. */
  CancelRewind: writes({ bucket: text }, async (call, input) => {
    const bucket = await bucketNamed(call, input.bucket);
    while (!(await cancel(call, bucket))) await call.clock.sleep(CANCEL_RETRY_MS);
    return describe(call, required(await findRewind(call, bucket), 'rewind'));
  }),
  /** Counts a bucket's overwrites and deletes over a period, by default the last 24 hours. */
  GetBucketHistory: reads(
    { ...BUCKET_OR_DELETED, since: text.optional(), until: text.optional() },
    async (call, { since, until, ...named }) => {
      const [sinceMs, untilMs] = [since, until].map((time) =>
        time === undefined ? undefined : requireTime(time),
      );
      return readHistory(call, await bucketOrDeleted(call, named), { sinceMs, untilMs });
    },
  ),
};

/**
 * Validates a request to restore a bucket to a past time. The returned `exactSinceMs` is null if
 * that time's versions are all retained, and otherwise the earliest time for which they are.
 */
async function checkOrder(call: Call, input: Fields<typeof ORDER>) {
  const toMs = requireTime(input.to);
  const bucket = await bucketNamed(call, input.bucket);
  const now = { nowMs: call.clock.wallMs(), documents: call.view.documents() };
  const refusal = refusalOfTime(bucket, toMs, now, exactDate);
  if (refusal !== null) throw invalidArgument(refusal);
  await requireImportedHistory(call, bucket, toMs);
  const { bucketId } = bucket;
  const forgottenMs = Math.max(...(await queryIndexGroups(call, 'GetForgottenTime', { bucketId })));
  if (toMs >= forgottenMs) return { bucket, toMs, exactSinceMs: null };
  if (bucket.versioning !== 'unversioned') return { bucket, toMs, exactSinceMs: forgottenMs };
  // With its history gone, a key seems not to have existed at `toMs`, so restoring to that time
  // would delete it. This bucket is unversioned, so that deletion would be permanent.
  throw invalidArgument(
    'the bucket has no record of what was overwritten or deleted at that time',
    `choose ${exactDate(forgottenMs)} or a later time`,
  );
}

/**
 * Rejects a point-in-time restore to `toMs` if an import from another store may not have copied all
 * versions up to that time. A key that a client wrote here before its older versions arrived would
 * seem not to have existed at `toMs`, so the restore would delete it.
 */
async function requireImportedHistory(call: Call, bucket: BucketRecord, toMs: number) {
  if (!isImporting(bucket) || bucket.versioning === 'unversioned') return;
  const record = await new ImportDocuments(call).buckets.read(bucket.name);
  if (toMs <= (record?.last?.startedMs ?? 0)) return;
  throw invalidArgument(
    'the import has not yet copied all versions that the bucket had at that time',
    'run `azimuth import verify` first; if the source is lost, `azimuth import finish --force`',
  );
}

function findRewind({ metadata }: Call, { bucketId }: Pick<BucketRecord, 'bucketId'>) {
  return findScan(metadata, { bucketId, purpose: 'rewind' });
}

function describe({ view, clock }: Call, scan: BucketScan<'rewind'>) {
  const { bucket, startedMs, finishedMs, afterKey, result } = scan;
  const isWaiting = finishedMs === null && isPaused(view, 'rewind', clock.wallMs());
  return {
    bucket,
    startedMs,
    finishedMs,
    afterKey,
    isPaused: isWaiting,
    ...required(result, 'order'),
  };
}

/** Awaits a point-in-time restore. @throws StoreError BUCKET_NOT_FOUND, NOT_FOUND, TIMEOUT */
async function awaitEnd(
  call: Call<Rewind>,
  begun: BucketScan<'rewind'>,
  input: { readonly timeLimitSeconds: number },
): Promise<Rewind> {
  for await (const scan of followScan(call, begun, input.timeLimitSeconds)) {
    if (scan.startedMs !== begun.startedMs)
      throw new StoreError('NOT_FOUND', { reason: 'the rewind has ended, and another has begun' });
    if (scan.finishedMs !== null) return describe(call, scan);
    await call.report(describe(call, scan));
  }
  throw new StoreError('TIMEOUT', {
    reason: 'the rewind has not ended yet',
    hint: 'it continues; see `azimuth bucket rewind BUCKET --status`',
  });
}

/** Tries to cancel the rewind. Returns false if it raced with the curator's progress update. */
async function cancel(call: Call, bucket: BucketRecord): Promise<boolean> {
  const scan = await findRewind(call, bucket);
  if (scan?.finishedMs !== null) throw invalidArgument('no rewind of the bucket is running');
  const { bucketId, purpose, revision, afterKey } = scan;
  const result = { ...required(scan.result, 'order'), stopped: 'cancelled' } as const;
  try {
    const args = { bucketId, purpose, revision, afterKey, result, isFinished: true };
    await call.metadata.root('SaveBucketScan', args);
    return true;
  } catch (error) {
    if (hasCode(error, 'PRECONDITION_FAILED')) return false;
    throw error;
  }
}
