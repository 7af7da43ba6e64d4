/** Bucket actions. See docs/operations/rewind.md, quotas.md, rate-limits.md and jobs.md. */
import type { InputOf, OperationName } from '@azimuth/admin';
import { StoreError } from '@azimuth/common';
import type { Random } from '@azimuth/common';

import { chance, logUniform, pick } from '../choice';
import type { BucketModel } from '../model/bucket-model';
import { Model } from '../model/model';
import { emptyBucket } from '../workload';
import { procedure, task } from './procedure';
import { MINUTE_MS } from './region-admin';
import type { RegionAdmin } from './region-admin';
import { OWN_BUCKET } from './stored-objects';

/** How long deleted versions stay recoverable: so long that none expires during a simulation. */
const WINDOW_DAYS = 365;

function pickBucket({ run, region }: RegionAdmin, random: Random, names?: string[]): BucketModel {
  const all = run.shared(Model).of(region).buckets;
  return pick(random, names === undefined ? all : all.filter(({ name }) => names.includes(name)));
}

async function rewind(admin: RegionAdmin, target: BucketModel, toMs: number, cancels = false) {
  const { run } = admin;
  const { name: bucket } = target;
  const to = new Date(run.clock.wallMs() - (admin.nowMs - toMs)).toISOString();
  const end = run.shared(Model).beginRewind(target, toMs);
  const begun = await admin.attempt('RewindBucket', { bucket, to });
  const hasFailed = begun instanceof StoreError;
  admin.note(`rewinds ${bucket} to ${to}: ${hasFailed ? begun.message : 'begun'}`);
  if (hasFailed && begun.code === 'INVALID_ARGUMENT') {
    end('refused');
    return;
  }
  if (cancels) await admin.change('CancelRewind', { bucket });
  await admin.eventually('a rewind ends', async () => {
    const state = await admin.query('GetRewind', { bucket });
    return state !== undefined && state?.finishedMs !== null;
  });
  end(hasFailed || cancels ? 'unknown' : 'done');
  if (!hasFailed) run.cover('rewound');
}

const DELETE_AND_UNDELETE = procedure({
  name: 'delete-and-undelete-bucket',
  weight: 2,
  operations: ['SetRecoveryWindow', 'UndeleteBucket', 'RewindBucket'],
  async run(admin, random) {
    const target = pickBucket(admin, random, ['plain', 'versioned']);
    const { name: bucket } = target;
    if (target.isSuspended) return;
    if (!(await admin.change('SetRecoveryWindow', { bucket, days: WINDOW_DAYS }))) return;
    await admin.pause(random.below(5_000));
    const beforeMs = admin.nowMs;
    const resume = target.suspend();
    if ((await emptyBucket(admin.run, target)) && (await deleteBucket(admin, bucket))) {
      await admin.pause(random.below(10_000));
      await admin.eventually('a deleted bucket can be undeleted', async () => {
        await admin.change('UndeleteBucket', { bucket });
        return (await admin.query('GetRewind', { bucket })) !== undefined;
      });
    }
    resume();
    await rewind(admin, target, beforeMs);
  },
});

/** Deletes a bucket, retrying until the outcome is known. Returns false if it is not empty. */
async function deleteBucket(admin: RegionAdmin, bucket: string): Promise<boolean> {
  let isDeleted = false;
  await admin.eventually('the deletion of a bucket ends', async () => {
    const response = await admin.s3({ method: 'DELETE', path: `/${bucket}` });
    admin.note(`deletes ${bucket}: ${response?.status ?? 'no response'}`);
    isDeleted = response?.status === 204 || response?.status === 404;
    return isDeleted || response?.body.includes('BucketNotEmpty') === true;
  });
  return isDeleted;
}

/** An input generator for each admin operation. `bucket` is one of the workload's buckets. */
type Inputs = {
  readonly [Name in OperationName]?: (bucket: string, random: Random) => InputOf<Name>;
};

/** Declares an action that calls one of `inputs` at random. They must not affect S3 clients. */
export function oneOf(name: string, weight: number, inputs: Inputs) {
  const operations = Object.keys(inputs) as OperationName[];
  return task({
    name,
    weight,
    operations,
    run(admin, random) {
      const operation = pick(random, operations);
      const input = inputs[operation]?.(pickBucket(admin, random).name, random);
      return admin.change(operation, input ?? {});
    },
  });
}

export const BUCKET_ACTIONS = [
  DELETE_AND_UNDELETE,
  procedure({
    name: 'rewind',
    weight: 4,
    operations: ['RewindBucket', 'CancelRewind'],
    run(admin, random) {
      const toMs = admin.nowMs - Math.floor(logUniform(random, 1_000, MINUTE_MS));
      // Prefer versioned buckets: others may keep no old data to restore.
      const names = chance(random, 0.6) ? ['versioned', 'locked'] : undefined;
      return rewind(admin, pickBucket(admin, random, names), toMs, chance(random, 0.15));
    },
  }),
  oneOf('rewrap', 3, {
    RewrapDataKeys: (bucket) => ({ bucket }),
    EncryptBucket: (bucket) => ({ bucket }),
  }),
  oneOf('count-usage', 1, {
    CountBucketUsage: (bucket) => ({ bucket, timeLimitSeconds: 30 }),
    RecountUsage: (bucket) => ({ bucket }),
  }),
  oneOf('change-window', 2, {
    SetRecoveryWindow: (bucket) => ({ bucket, days: WINDOW_DAYS }),
    SetDefaultRecoveryWindow: (_, random) => ({ days: pick(random, [0, WINDOW_DAYS]), yes: true }),
    CancelRecoveryWindowChanges: () => ({}),
  }),
  oneOf('change-limits', 1, {
    SetQuota: () => ({ name: OWN_BUCKET, bytes: 2 ** 30 }),
    RemoveQuota: () => ({ name: OWN_BUCKET }),
    SetRateLimit: (name) => ({ name, requestsPerSecond: 100_000 }),
    RemoveRateLimit: (name) => ({ name }),
    SetOutagePolicy: (_, random) => ({
      bucket: OWN_BUCKET,
      policy: pick(random, ['strict', 'reduced']),
    }),
  }),
  oneOf('change-audit', 1, {
    SetAuditTrail: () => ({ bucket: OWN_BUCKET, dataEvents: 'writes' }),
    ProbeAuditTrail: () => ({}),
    RemoveAuditTrail: () => ({}),
    SetAuditReport: () => ({ bucket: OWN_BUCKET }),
    RemoveAuditReport: () => ({}),
  }),
];
