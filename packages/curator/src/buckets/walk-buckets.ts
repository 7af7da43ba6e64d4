import type { VersionPage } from '@azimuth/clients';
import { hasCode, required, StoreError } from '@azimuth/common';
import type { Partition } from '@azimuth/jobs';
import type { WalkPurpose, WalkRecord } from '@azimuth/records';

import { indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { addToUsage } from './bucket-usage';
import { areConsumersNear, requestCopies } from './request-copies';
import { walkVersions } from './walk-versions';

const WALKS_OF_ACCOUNT_MAX = 100;
/** After this time, a walk stores its progress and the next one gets its turn. */
const TURN_MS = 10_000;

export interface WalkJob {
  /**
   * What the walk does with some versions of a bucket. Takes the result for all versions before
   * them; the first time, that is an empty string. Returns the new result. Its effects must be
   * repeatable, because the next curator repeats the last turn of a curator that died.
   */
  readonly add: (
    result: string,
    page: VersionPage,
    context: CuratorContext,
    walk: WalkRecord,
  ) => string | Promise<string>;
  /** False while the walk must wait for others. */
  readonly mayGoOn: (context: CuratorContext, walk: WalkRecord) => Promise<boolean>;
}

const REPLICATION: WalkJob = { add: requestCopies, mayGoOn: areConsumersNear };
/** The walks that others ask for. Lifecycle has its own task, because a transition can take long. */
const JOBS: Readonly<Partial<Record<WalkPurpose, WalkJob>>> = {
  usage: {
    add: (usage, { versions }) => addToUsage(usage, versions),
    mayGoOn: () => Promise.resolve(true),
  },
  'replication-pending': REPLICATION,
  'replication-retry': REPLICATION,
  'replication-backfill': REPLICATION,
};
const NO_VERSIONS: VersionPage = { versions: [], isKeyComplete: true };

/**
 * Lists one turn for every running walk over the versions of a bucket. The progress is in the root
 * group, so another curator continues where this one stopped. For the order and completeness of the
 * versions, see `walkVersions`.
 */
export async function runningWalks(
  context: CuratorContext,
  jobs = JOBS,
): Promise<readonly Partition[]> {
  const { metadata, view } = context;
  const query = { limit: WALKS_OF_ACCOUNT_MAX, purposes: Object.keys(jobs) };
  const walks = await metadata.queryRoot('ListRunningWalks', query, { signal: context.signal });
  return walks.map(({ bucket = '', bucketId, purpose }) => ({
    id: `${bucketId}/${purpose}`,
    account: view.knownBucket(bucket)?.owner ?? '',
    async run(signal) {
      // The last turn may have ended since the list was made.
      const walk = await metadata.queryRoot('GetWalk', { bucketId, purpose }, { signal });
      if (walk?.finishedMs !== null) return;
      await takeTurn({ ...context, signal }, walk, required(jobs[purpose], 'job')).catch(
        (error: unknown) => {
          // The bucket was deleted, and the walk with it.
          if (!hasCode(error, 'NOT_FOUND')) throw error;
        },
      );
    },
  }));
}

/**
 * Continues a walk until it ends or its time is over. The progress is stored only at the end of the
 * turn, and only between two keys. So when a curator dies, the versions of its last turn are not in
 * the result, and the next curator adds them once.
 */
export async function takeTurn(
  context: CuratorContext,
  walk: WalkRecord,
  { add, mayGoOn }: WalkJob,
): Promise<void> {
  const { clock, metadata, signal } = context;
  const { bucketId, purpose, revision } = walk;
  if (!(await mayGoOn(context, walk))) return;
  const groupCount = indexGroups(context).length;
  const endMs = clock.monotonicMs() + TURN_MS;
  let { afterKey, result } = walk;
  let isFinished = true;
  for await (const page of walkVersions(context, walk)) {
    result = await add(result, page, context, walk);
    afterKey = page.versions.at(-1)?.key ?? afterKey;
    if (!page.isKeyComplete) continue;
    if (clock.monotonicMs() < endMs && (await mayGoOn(context, walk))) continue;
    isFinished = false;
    break;
  }
  // A bucket without versions has a result too.
  if (result === '') result = await add(result, NO_VERSIONS, context, walk);
  // Keys that moved to another index group during the turn may be missing.
  if (indexGroups(context).length !== groupCount) {
    throw new StoreError('UNAVAILABLE', { reason: 'the index groups have changed' });
  }
  const progress = { bucketId, purpose, revision, afterKey, result, isFinished };
  await metadata.root('SaveWalk', progress, { signal });
}
