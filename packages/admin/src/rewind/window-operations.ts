/** Recovery windows: how long deleted data stays restorable. See docs/operations/rewind.md. */
import { Documents, overIndexGroups, readUsage } from '@azimuth/cluster-client';
import { hasCode, invalidArgument, mapLimited, required, StoreError } from '@azimuth/common';
import { readAccounts } from '@azimuth/jobs';
import {
  DEFAULT_WINDOW,
  hasApplyVersion,
  indexGroupOfKey,
  PENDING_WINDOW,
  RECOVERY_WINDOW,
  sumAmounts,
  WINDOW_DAYS_MAX,
} from '@azimuth/records';
import type { IndexQueries, PendingWindow, RootCommands } from '@azimuth/records';
import { isBucketName, windowDaysOf, windowMsOf } from '@azimuth/s3-protocol';
import * as z from 'zod';

import { bucketNamed, listBuckets } from '../buckets/bucket-records';
import { PARALLEL_MAX } from '../cluster-access';
import { flag, reads, text, writes } from '../operation';
import type { Call, Fields } from '../operation';
import {
  BUCKET_OR_DELETED,
  bucketOrDeleted,
  deletedBucket,
  deletedBucketsNamed,
  keyText,
} from './rewind-inputs';

type Listing = IndexQueries['ListKeptOfKey'];

const DELAY_APPLY_VERSION = 28;

const days = z.int().min(0).max(WINDOW_DAYS_MAX);
const UNDELETE = { ...BUCKET_OR_DELETED, as: text.optional() };
const PURGE = { ...BUCKET_OR_DELETED, key: keyText.min(1) };

export const WINDOW_OPERATIONS = {
  /**
   * Sets how many days a bucket keeps overwritten and deleted versions: 0 for none, null for the
   * cluster default. The caller must confirm a shorter period by setting `yes`.
   */
  SetRecoveryWindow: writes(
    { ...BUCKET_OR_DELETED, days: days.nullable(), yes: flag },
    async (call, input) => {
      const bucket = await bucketOrDeleted(call, input);
      const usual = (await defaultWindow(call).read(DEFAULT_WINDOW)) ?? 0;
      const { name, bucketId, windowDays: before = usual } = bucket;
      const change = { ...input, scope: bucketId, before, after: input.days ?? usual };
      return changeWindow(call, change, () =>
        call.metadata.root('SetRecoveryWindow', { name, bucketId, days: input.days }),
      );
    },
  ),
  /** Sets how long deleted versions stay recoverable in buckets without a setting of their own. */
  SetDefaultRecoveryWindow: writes({ days, yes: flag }, async (call, input) => {
    const before = (await defaultWindow(call).read(DEFAULT_WINDOW)) ?? 0;
    return changeWindow(call, { ...input, scope: DEFAULT_WINDOW, before, after: input.days }, () =>
      defaultWindow(call).update(DEFAULT_WINDOW, () => input.days || null),
    );
  }),
  /** Cancels scheduled cuts to how long deleted data stays recoverable. Default: all buckets. */
  CancelRecoveryWindowChanges: writes(
    { ...BUCKET_OR_DELETED, bucket: text.optional() },
    async (call, { bucket, id }) => {
      const only =
        bucket === undefined ? id : (await bucketOrDeleted(call, { bucket, id })).bucketId;
      const pending = pendingWindows(call);
      const scopes = [...pending.all().keys()].filter((scope) => scope === (only ?? scope));
      await mapLimited(scopes, PARALLEL_MAX, (scope) => pending.update(scope, () => null));
      return { cancelled: scopes.length };
    },
  ),
  ListRecoveryWindows: reads({}, listWindows),
  /** Recreates a deleted bucket with its settings. Restoring its objects is a separate step. */
  UndeleteBucket: writes(UNDELETE, undelete),
  /** Erases a key's deleted and overwritten versions that are still recoverable. */
  PurgeKey: { ...writes(PURGE, purge), needsLocalCaller: true },
};

function defaultWindow(call: Call): Documents<number> {
  return new Documents(call, RECOVERY_WINDOW);
}

/** Delayed requests to shorten how long deleted versions stay recoverable. */
export function pendingWindows(call: Call): Documents<PendingWindow> {
  return new Documents(call, PENDING_WINDOW);
}

/** A change of how long deleted versions stay recoverable, from `before` days to `after` days. */
type WindowChange = RootCommands['RequestRecoveryWindow']['args'] & {
  readonly before: number;
  readonly after: number;
  readonly yes: boolean;
};

/**
 * Sets how long deleted data stays recoverable. If the caller lacks the cluster secret, a reduction
 * is delayed by the current period, so that a stolen access key cannot purge data early.
 */
async function changeWindow(call: Call, change: WindowChange, setNow: () => Promise<unknown>) {
  const { scope, before, after } = change;
  if (after < before && !change.yes)
    throw invalidArgument(
      `this shortens the window from ${before} to ${after} days, and destroys what was removed earlier`,
      'pass --yes to do it',
    );
  if (call.isRemote && hasApplyVersion(call.view.map().settings, DELAY_APPLY_VERSION)) {
    const args = { scope, days: change.days };
    return { days: after, ...(await call.metadata.root('RequestRecoveryWindow', args)) };
  }
  if (call.isRemote && after < before)
    throw new StoreError('PRECONDITION_FAILED', {
      reason: 'a metadata node may still run an older release, which cannot delay this change',
      hint: 'finish the upgrade, or run it on a server, with --data',
    });
  await pendingWindows(call).update(scope, () => null);
  await setNow();
  return { days: after, dueMs: null };
}

/** Lists the buckets' recovery windows: how long each keeps deleted versions recoverable. */
async function listWindows(call: Call) {
  const { accounts } = await readAccounts(call);
  const deleted = await call.metadata.queryRoot('ListDeletedBuckets', {});
  const all = [...(await listBuckets(call)), ...deleted];
  const usages = await readUsage(call, all, call.clock.wallMs());
  const documents = call.view.documents();
  const defaultDays = windowDaysOf({}, documents);
  const requests = pendingWindows(call).all();
  const pendingOf = (scope: string, windowMs: number) => {
    const request = requests.get(scope);
    if (request === undefined) return null;
    return { days: request.days ?? defaultDays, dueMs: request.requestedMs + windowMs };
  };
  const buckets = all.map((bucket, index) => {
    const deletedMs = 'deletedMs' in bucket ? bucket.deletedMs : null;
    return {
      bucket: bucket.name,
      id: bucket.bucketId,
      accountId: accounts.byCanonicalId(bucket.owner)?.accountId ?? bucket.owner,
      days: windowDaysOf(bucket, documents),
      isDefault: bucket.windowDays === undefined,
      pending: pendingOf(bucket.bucketId, windowMsOf(bucket, call.view)),
      kept: required(usages[index], 'usage').kept,
      deletedMs,
      /** When a deleted bucket stops being restorable; null if it is not deleted. */
      untilMs: deletedMs && deletedMs + windowMsOf(bucket, call.view),
    };
  });
  return {
    defaultDays,
    defaultPending: pendingOf(DEFAULT_WINDOW, windowMsOf({}, call.view)),
    buckets: buckets.filter((each) => !each.isDefault || each.days + each.kept.versions > 0),
  };
}

async function undelete(call: Call, input: Fields<typeof UNDELETE>) {
  const { bucketId, deletionMark: mark, deletedMs, isStripped } = await deletedBucket(call, input);
  const name = input.as ?? input.bucket;
  if (!isBucketName(name)) throw invalidArgument('the new name is not a valid bucket name');
  const taken = new StoreError('ALREADY_EXISTS', {
    reason: `another bucket has the name ${name} now`,
    hint: 'give it a free name; the command takes that with --as',
  });
  if ((await call.metadata.queryRoot('GetBucket', { name })) !== null) throw taken;
  // Unblock writes first. If that failed after `UndeleteBucket`, a retry would find no deleted
  // bucket, and writes would stay blocked.
  await overIndexGroups(call.view, (groups) =>
    mapLimited(groups, PARALLEL_MAX, (group) =>
      call.metadata.index(group, 'FenceBucket', { bucketId, isFenced: false, mark }),
    ),
  );
  await call.metadata.root('UndeleteBucket', { name, bucketId }).catch((error: unknown) => {
    throw hasCode(error, 'BUCKET_EXISTS') ? taken : error;
  });
  const { configurations } = await bucketNamed(call, name);
  return {
    bucket: name,
    deletedMs,
    isStripped,
    configurations: Object.keys(configurations).sort(),
  };
}

async function purge(call: Call, { key, ...named }: Fields<typeof PURGE>) {
  const { metadata, view, signal } = call;
  const { bucketId } = await bucketOrDeleted(call, named);
  const address = { bucketId, key };
  const group = indexGroupOfKey(address, view.map().settings.indexGroups);
  let purged = sumAmounts([]);
  for (let from: Uint8Array | null = null; ;) {
    const query: Listing['args'] = { ...address, from };
    const page = await metadata.queryIndex(group, 'ListKeptOfKey', query, { signal });
    const versions = page.versions.map(({ sequence, serial }) => ({ sequence, serial }));
    // PurgeVersions may stop early, so relist from the same cursor until the page is empty.
    if (versions.length > 0) {
      const args = { ...address, versions };
      purged = sumAmounts([purged, await metadata.index(group, 'PurgeVersions', args)]);
    } else if (page.next === null) break;
    else from = page.next;
  }
  const query = { ...address, versionId: null, withBody: false };
  const others = await deletedBucketsNamed(call, { bucket: named.bucket });
  return {
    ...purged,
    /** True when S3 still shows versions or delete markers of the key. */
    hasVersions: (await metadata.queryIndex(group, 'GetVersion', query)) !== null,
    /** Ids of other deleted buckets with this name, which may also retain versions of the key. */
    otherIds: others.map((each) => each.bucketId).filter((id) => id !== bucketId),
  };
}
