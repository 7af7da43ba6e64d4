import { listingGroupOf } from '@azimuth/cluster-client';
import type { VersionPage } from '@azimuth/cluster-client';
import { groupBy, hasCode, lookUp, mapLimited, required, schedulerOf } from '@azimuth/common';
import { indexGroupOfKey, REPLICATION_CONSUMER } from '@azimuth/records';
import type {
  BucketRecord,
  BucketScan,
  CopyRequests,
  ListVersionEntry,
  ListVersionsResult,
  REPLICATION_SCANS,
  ReplicationState,
  VersionHead,
  VersionPosition,
} from '@azimuth/records';
import type { ScanJob } from '@azimuth/runtime';
import { matchingRules, replicationOf } from '@azimuth/s3-protocol';

import { indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { bucketOf } from './read-buckets';

const KEYS_IN_PARALLEL = 16;
const PAGE_VERSIONS = 500;
const WAIT_MS = 1_000;
/**
 * A scan that queues versions for replication pauses above this many pending events per destination
 * and index group. The event log holds 100 times as many events, so a scan cannot overflow it.
 */
const WAITING_EVENTS_MAX = 10_000;

type ReplicationPurpose = (typeof REPLICATION_SCANS)[number];
type CopyStates = readonly (readonly [destination: string, state: ReplicationState])[];

/** For each kind of bulk replication job, selects the destinations to copy a version to. */
const CHOICES: Readonly<
  Record<ReplicationPurpose, (bucket: BucketRecord, head: VersionHead) => CopyStates>
> = {
  'replication-pending': (_, head) => statesWith('PENDING', head),
  'replication-retry': (bucket, head) => {
    const rules = replicationOf(bucket)?.rules ?? [];
    const isConfigured = (name: string): boolean =>
      rules.some(({ isEnabled, destination }) => isEnabled && destination.bucket === name);
    return statesWith('FAILED', head).filter(([destination]) => isConfigured(destination));
  },
  'replication-backfill': (bucket, head) =>
    matchingRules(bucket, head)
      .filter(({ destination }) => lookUp(head.replication, destination.bucket) === undefined)
      .map(({ id, destination }) => [destination.bucket, { rule: id, status: 'PENDING' }]),
};

export const COPY_SCAN: ScanJob<ReplicationPurpose, CuratorContext> = {
  add: requestCopies,
  mayContinue: areConsumersNear,
};

/** Returns a new PENDING state for each destination where the version's copy has `status`. */
function statesWith(status: ReplicationState['status'], { replication }: VersionHead): CopyStates {
  return Object.entries(replication ?? {})
    .filter(([, state]) => state.status === status)
    .map(([destination, { rule }]) => [destination, { rule, status: 'PENDING' }]);
}

/**
 * Queues a page of versions for replication, and adds their count and size to `result`. Each key's
 * oldest version goes first, because non-Azimuth destinations order versions by arrival.
 */
async function requestCopies(
  result: CopyRequests | null,
  page: VersionPage,
  context: CuratorContext,
  scan: BucketScan<ReplicationPurpose>,
): Promise<CopyRequests> {
  const bucket = await bucketOf(context, scan);
  const task = schedulerOf(context.clock).background(bucket.owner, context.signal);
  const choose = (head: VersionHead) => task.run(() => CHOICES[scan.purpose](bucket, head));
  const job = { context, bucket, choose };
  // Defer a key that continues on the next page, as its oldest version must be replicated first.
  const byKey = groupBy(page.versions, ({ key }) => key);
  if (!page.isKeyComplete) byKey.delete(page.versions.at(-1)?.key ?? '');
  const sums = await mapLimited([...byKey], KEYS_IN_PARALLEL, ([key, versions]) =>
    requestForKey(job, key, versions),
  );
  return sums.reduce(add, result ?? { versions: 0, bytes: 0 });
}

function add(a: CopyRequests, b: CopyRequests): CopyRequests {
  return { versions: a.versions + b.versions, bytes: a.bytes + b.bytes };
}

interface Job {
  readonly context: CuratorContext;
  readonly bucket: BucketRecord;
  readonly choose: (head: VersionHead) => Promise<CopyStates>;
}

/** Requests replication of one key. `versions` are its entries in one page, newest first. */
async function requestForKey(
  job: Job,
  key: string,
  versions: readonly ListVersionEntry[],
): Promise<CopyRequests> {
  if (versions[0]?.isLatest === true) return requestForVersions(job, versions);
  const { context, bucket } = job;
  let sum: CopyRequests = { versions: 0, bytes: 0 };
  for await (const page of pagesOldestFirst(job, key)) {
    while (!(await areConsumersNear(context, bucket))) {
      await context.clock.sleep(WAIT_MS, context.signal);
    }
    sum = add(sum, await requestForVersions(job, page));
  }
  return sum;
}

async function requestForVersions(
  { context, bucket, choose }: Job,
  newestFirst: readonly ListVersionEntry[],
): Promise<CopyRequests> {
  const sum = { versions: 0, bytes: 0 };
  for (const version of [...newestFirst].reverse()) {
    const head = required(version.head, 'head');
    const states = await choose(head);
    if (states.length === 0 || !(await requestCopy(context, bucket, head, states))) continue;
    sum.versions += 1;
    sum.bytes += head.sizeBytes;
  }
  return sum;
}

/** Queues a version for replication by storing `states` on it. False if the version is gone. */
async function requestCopy(
  context: CuratorContext,
  { bucketId }: BucketRecord,
  { key, versionId, sequence }: VersionHead,
  states: CopyStates,
): Promise<boolean> {
  const replication = { states: Object.fromEntries(states), changedMs: 0 };
  const args = { bucketId, key, versionId, sequence, replication };
  const { metadata, view, signal } = context;
  const group = indexGroupOfKey(args, view.map().settings.indexGroups);
  try {
    await metadata.index(group, 'UpdateVersion', args, { signal });
    return true;
  } catch (error) {
    if (hasCode(error, 'KEY_NOT_FOUND')) return false;
    throw error;
  }
}

/**
 * Yields a key's ListVersions pages in reverse, so the page with the oldest versions comes first.
 * Within a page, versions stay newest first.
 */
async function* pagesOldestFirst(
  { context, bucket: { bucketId } }: Job,
  key: string,
): AsyncGenerator<readonly ListVersionEntry[]> {
  const { metadata, signal } = context;
  const group = listingGroupOf({ bucketId, key }, context.view.map());
  const at = { bucketId, prefix: key, delimiter: '', limit: PAGE_VERSIONS };
  const starts: (VersionPosition | null)[] = [];
  let after: VersionPosition | null = null;
  // A prefix listing returns the exact key first, so stop at the first other key.
  do {
    starts.push(after);
    const query = { ...at, after };
    const page: ListVersionsResult = await metadata.queryIndex(group, 'ListVersions', query, {
      signal,
    });
    after = page.isTruncated && page.next?.key === key ? page.next : null;
  } while (after !== null);
  for (const start of starts.reverse()) {
    const query = { ...at, after: start, withHeads: true };
    const { entries } = await metadata.queryIndex(group, 'ListVersions', query, { signal });
    yield entries.filter((entry) => entry.key === key);
  }
}

/** True unless a replication consumer of the bucket lags by more than `WAITING_EVENTS_MAX`. */
async function areConsumersNear(
  context: CuratorContext,
  { bucketId }: Pick<BucketScan, 'bucketId'>,
): Promise<boolean> {
  const { metadata, signal } = context;
  const logs = await mapLimited(indexGroups(context), KEYS_IN_PARALLEL, (group) =>
    metadata.queryIndex(group, 'GetEventLog', { bucketId }, { signal }),
  );
  return logs.every((log) =>
    (log?.consumers ?? []).every(
      ({ name, position }) =>
        !name.startsWith(REPLICATION_CONSUMER) || (log?.next ?? 0) - position <= WAITING_EVENTS_MAX,
    ),
  );
}
