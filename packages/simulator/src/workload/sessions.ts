import type { Random } from '@azimuth/common';

import type { Action, Run } from '../action';
import type { BucketName } from '../model/bucket-model';
import { chooseBucket } from './choices';
import { trimBucket } from './cleanup';
import { Client } from './client';
import type { Behavior } from './client';
import { LIFECYCLE_BUCKETS } from './setup';
import * as task from './tasks';

/** A kind of simulated client, which runs its tasks against one bucket for some seconds. */
interface Session {
  readonly name: string;
  readonly weight: number;
  readonly tasks: readonly task.Task[];
  readonly buckets?: readonly BucketName[];
  readonly behavior?: Behavior;
  readonly iterationsMax?: number;
  /** The longest time between the starts of a session's tasks. Default: chosen at random. */
  readonly gapMsMax?: number;
}

const ITERATIONS_MAX = 16;
const WITHOUT_QUOTA: readonly BucketName[] = ['plain', 'versioned', 'locked', 'mirrored'];
const CONTENTION = [task.overwrite, task.overwrite, task.deleteCurrent, task.readHot];
const TRANSFERS = [task.writeOnce, task.overwrite, task.uploadParts, task.readOld];

const SESSIONS: readonly Session[] = [
  { name: 'write-once', weight: 6, tasks: [task.writeOnce, task.writeOnce, task.readOld] },
  { name: 'read', weight: 4, tasks: [task.readOld] },
  { name: 'contend', weight: 4, tasks: CONTENTION },
  { name: 'conditions', weight: 2, tasks: [task.compareAndSet, task.compareAndSet, ...CONTENTION] },
  { name: 'list', weight: 2, tasks: [task.listFolder, task.writeOnce, task.deleteCurrent] },
  { name: 'batch-delete', weight: 1, tasks: [task.deleteBatch, task.overwrite, task.readOld] },
  { name: 'copy', weight: 2, tasks: [task.copy, task.copy, ...CONTENTION] },
  { name: 'multipart', weight: 2, tasks: [task.uploadParts, task.readOld], iterationsMax: 6 },
  {
    name: 'large-body',
    weight: 1,
    tasks: [task.writeLarge],
    buckets: WITHOUT_QUOTA,
    iterationsMax: 1,
  },
  {
    name: 'versions',
    weight: 3,
    tasks: [task.deleteVersion, task.deleteVersion, task.listFolder, ...CONTENTION],
    buckets: ['versioned'],
  },
  {
    name: 'locks',
    weight: 3,
    tasks: [task.overwrite, task.changeLock, task.deleteVersion, task.deleteVersion, task.readHot],
    buckets: ['locked'],
  },
  {
    name: 'lifecycle',
    weight: 1,
    tasks: [task.writeForLifecycle, task.writeForLifecycle, task.readOld],
    buckets: LIFECYCLE_BUCKETS,
  },
  {
    name: 'fill-quota',
    weight: 1,
    tasks: [task.writeOnce, task.writeOnce, task.overwrite, task.deleteBatch, task.checkQuota],
    buckets: ['limited'],
  },
  {
    name: 'replicate',
    weight: 6,
    tasks: [task.writeInBothRegions, task.deleteCurrent, task.changeLock, ...TRANSFERS],
    buckets: ['mirrored'],
  },
  {
    name: 'replicate-locks',
    weight: 3,
    tasks: [task.overwrite, task.changeLock],
    buckets: ['mirrored'],
  },
  { name: 'trespass', weight: 1, tasks: [task.trespass] },
  { name: 'slow-client', weight: 2, tasks: TRANSFERS, behavior: 'slow', iterationsMax: 4 },
  {
    name: 'slow-large-body',
    weight: 1,
    tasks: [task.writeLarge],
    buckets: WITHOUT_QUOTA,
    behavior: 'slow',
    iterationsMax: 1,
  },
  {
    name: 'vanishing-client',
    weight: 1,
    tasks: TRANSFERS,
    behavior: 'vanishing',
    iterationsMax: 6,
  },
  {
    name: 'burst',
    weight: 1,
    tasks: [task.writeOnce, ...CONTENTION],
    iterationsMax: 60,
    gapMsMax: 1,
  },
];

/** The simulator actions that run a client session, one for each entry of `SESSIONS`. */
export const SESSION_ACTIONS: readonly Action[] = SESSIONS.map((session) => ({
  name: session.name,
  weight: session.weight,
  fits: ({ regions }) => regions.length > 1 || session.buckets?.[0] !== 'mirrored',
  run: (run, random) => runSession(run, random, session),
}));

/** Starts a client's tasks at random times, without waiting for earlier ones, which may hang. */
async function runSession(run: Run, random: Random, session: Session): Promise<void> {
  const client = new Client(run, random, session.behavior);
  const bucket = chooseBucket(client, session.buckets);
  if (bucket === undefined) return;
  const {
    tasks,
    iterationsMax = ITERATIONS_MAX,
    gapMsMax = client.pick([5, 200, 1_000, 2_000]),
  } = session;
  let startMs = 0;
  const iterations = Array.from({ length: 1 + random.below(iterationsMax) }, async () => {
    startMs += random.below(gapMsMax);
    await run.clock.sleep(startMs);
    if (!run.ending.aborted && !bucket.isSuspended) await client.pick(tasks)(client, bucket);
  });
  await Promise.all(iterations);
  await trimBucket(new Client(run, random), bucket);
  client.model.check();
}
