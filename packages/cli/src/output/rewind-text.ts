import type { ResultOf, StepOf } from '@azimuth/admin';
import { counted, sumOf } from '@azimuth/common';
import type { Amount, ChangeCount, DefaultRetention, RewindProgress } from '@azimuth/records';
import { DAY_MS } from '@azimuth/s3-protocol';

import { renderBytes, renderColumns, renderTime } from './table';

const BAR_WIDTH = 30;
const STOPS = {
  cancelled: 'was cancelled',
  'window-removed': 'has stopped, because the bucket has no recovery window any more',
};

type Rewind = StepOf<'RewindBucket'>;

export function describeGone(key: string): string {
  return `cannot come back, because its version is gone: ${JSON.stringify(key)}`;
}

export function describePreview(preview: ResultOf<'PreviewRewind'>): string[] {
  const { toMs, restore, restoredBytes, remove, keep, gone } = preview;
  return [
    `a rewind to ${renderTime(toMs)} would restore ${counted(restore, 'key')} (${renderBytes(restoredBytes)}) and delete ${remove}; ` +
      `${keep} need no change, and ${gone} cannot come back`,
    ...describeInexact(preview.exactSinceMs),
    ...describeRetention(preview.retention),
    'nothing was changed',
  ];
}

/** Warns that restored versions get the default retention, which an attacker may have set. */
function describeRetention(retention: DefaultRetention | null): string[] {
  if (retention === null) return [];
  const days = counted(Math.round(retention.periodMs / DAY_MS), 'day');
  const hold = retention.eventHold ? ', with an event hold' : '';
  return [
    `warning: restored versions get the default retention of the bucket: ${retention.mode} for ${days}${hold}`,
  ];
}

export function describeInexact(exactSinceMs: number | null): string[] {
  if (exactSinceMs === null) return [];
  return [
    `warning: the bucket has no record of some versions that were permanently deleted up to ${renderTime(exactSinceMs)}. ` +
      'Their keys get an older version, or a delete marker.',
  ];
}

export function describeProgress(rewind: Rewind): string {
  return `${rewind.isPaused ? 'paused' : 'so far'}: ${describeCounts(rewind)}`;
}

export function describeRewind(rewind: Rewind): string[] {
  const { bucket, toMs, prefix, startedMs, finishedMs, stopped, named, gone, written } = rewind;
  const what = `the rewind of ${bucket}${prefix === '' ? '' : ` under ${JSON.stringify(prefix)}`} to ${renderTime(toMs)}`;
  const running = rewind.isPaused
    ? 'is paused'
    : `is running; see \`azimuth bucket rewind ${bucket} --status\``;
  const ended = stopped === undefined ? 'is done' : STOPS[stopped];
  const unnamed = gone + written - named.length;
  return [
    ...named.map(({ key, action }) =>
      action === 'gone'
        ? describeGone(key)
        : `keeps what was written during the rewind: ${JSON.stringify(key)}`,
    ),
    ...(unnamed > 0 ? [`and ${unnamed} more; --dry-run names all that are gone`] : []),
    `${what} ${finishedMs === null ? running : ended}`,
    describeCounts(rewind),
    `to undo it, rewind to ${renderTime(startedMs - 1)}`,
  ];
}

function describeCounts({
  restore,
  restoredBytes,
  remove,
  keep,
  gone,
  written,
}: RewindProgress): string {
  return (
    `${counted(restore, 'key')} restored (${renderBytes(restoredBytes)}), ${remove} deleted, ` +
    `${keep} unchanged, ${gone} gone, ${written} written meanwhile`
  );
}

/** Charts a bucket's overwrites and deletes, with one bar per time interval and access key. */
export function renderHistory(history: ResultOf<'GetBucketHistory'>): string[] {
  const { fromMs, untilMs, stepMs, changes, authors } = history;
  const period = `from ${renderTime(fromMs)} to ${renderTime(untilMs)}`;
  if (changes.length === 0) return [`no overwrites or deletes ${period}`];
  const totalOf = (each: ChangeCount): number =>
    sumOf([each.overwrites, each.deletes, each.versionDeletes]);
  const top = Math.max(...changes.map(totalOf));
  const counts = {
    'ACCESS KEY': ({ author }: ChangeCount) => author,
    OVERWRITES: ({ overwrites }: ChangeCount) => overwrites,
    DELETES: ({ deletes }: ChangeCount) => deletes,
    'VERSIONS DELETED': ({ versionDeletes }: ChangeCount) => versionDeletes,
  };
  return [
    `${period}, in steps of ${counted(stepMs / 60_000, 'minute')}`,
    ...renderColumns(changes, {
      'FIRST CHANGE': ({ firstMs }) => renderTime(firstMs),
      ...counts,
      '': (each) => '█'.repeat(Math.ceil((BAR_WIDTH * totalOf(each)) / top)),
    }),
    '',
    ...renderColumns(authors, {
      ...counts,
      LAST: ({ lastMs }) => renderTime(lastMs),
      'TO UNDO, REWIND TO': ({ firstMs }) => renderTime(firstMs - 1),
    }),
  ];
}

export function describeUndelete(
  { bucket, deletedMs, configurations, isStripped }: ResultOf<'UndeleteBucket'>,
  { bucket: former }: { readonly bucket: string },
): string[] {
  return [
    `${bucket} is back, and empty, as it was when it was deleted at ${renderTime(deletedMs)}`,
    `check its settings, which whoever deleted it may have changed: ${configurations.join(', ') || 'none'}`,
    ...(isStripped
      ? [
          'its account needed the space of its larger settings: put them again; a policy that it had now denies everything',
        ]
      : []),
    ...(former === bucket
      ? []
      : [
          `its bucket policy and each Deny for ${former} still apply; update the IAM grants, and the destinations of logs, inventories and replication, that name ${former}`,
        ]),
    `find the time with \`azimuth bucket history ${bucket}\`, and run \`azimuth bucket rewind ${bucket} --to TIME\``,
  ];
}

export function describePurge({
  versions,
  bytes,
  hasVersions,
  otherIds,
}: ResultOf<'PurgeKey'>): string[] {
  return [
    `purged ${counted(versions, 'version')} (${renderBytes(bytes)})`,
    ...(hasVersions
      ? ['the key still has versions in the bucket: delete them, and purge it again']
      : []),
    ...otherIds.map((id) => `a deleted bucket has the same name: purge it with --id ${id}`),
  ];
}

export function describeKept({ versions, bytes }: Amount): string[] {
  if (versions === 0) return [];
  return [`${counted(versions, 'removed version')} in the recovery window, ${renderBytes(bytes)}`];
}

/** Describes a change of how far back a bucket can be rewound: applied, or due at `dueMs`. */
export function describeWindow(
  whose: string,
  { days, dueMs }: ResultOf<'SetRecoveryWindow'>,
): string {
  const window = days === 0 ? 'no recovery window' : `a recovery window of ${counted(days, 'day')}`;
  if (dueMs == null) return `${whose}: ${window}`;
  return `pending for ${whose}: ${window} from ${renderTime(dueMs)}; \`azimuth bucket recovery-window cancel\` stops that, and \`set\` with --data applies it now`;
}

export function renderWindows({
  defaultDays,
  defaultPending,
  buckets,
}: ResultOf<'ListRecoveryWindows'>): string[] {
  const usual = `the default is ${defaultDays === 0 ? 'no window' : counted(defaultDays, 'day')}`;
  const changes = [{ bucket: 'the default', pending: defaultPending }, ...buckets].flatMap(
    ({ bucket, pending }) => (pending ? describeWindow(bucket, pending) : []),
  );
  if (buckets.length === 0) return [usual, ...changes];
  return [
    usual,
    ...changes,
    ...renderColumns(buckets, {
      ACCOUNT: ({ accountId }) => accountId,
      BUCKET: ({ bucket }) => bucket,
      DAYS: ({ days, isDefault }) => `${days}${isDefault ? ' (default)' : ''}`,
      'KEPT VERSIONS': ({ kept }) => kept.versions,
      'KEPT BYTES': ({ kept }) => renderBytes(kept.bytes),
      DELETED: ({ deletedMs }) => (deletedMs === null ? '-' : renderTime(deletedMs)),
      ID: ({ id, deletedMs }) => (deletedMs === null ? '-' : id),
    }),
  ];
}
