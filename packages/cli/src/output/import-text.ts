import type { ResultOf, StepOf } from '@azimuth/admin';
import { counted, sumOf } from '@azimuth/common';

import { renderBytes, renderColumns, renderTime } from './table';

export function describeNote({ subject, problem }: StepOf<'PlanImport'>): string {
  // Escape newlines, so that an object key cannot forge report lines.
  return `${subject}: ${problem}`.replaceAll('\n', '\\n');
}

export function renderImportPlan({ buckets, identities }: ResultOf<'PlanImport'>): string[] {
  const taken = buckets.filter(({ isLeftOut }) => !isLeftOut);
  const versions = sumOf(taken.map((each) => each.versions));
  const bytes = sumOf(taken.map((each) => each.bytes));
  return [
    ...renderColumns(taken, {
      BUCKET: ({ name }) => name,
      KEYS: ({ keys }) => keys,
      VERSIONS: (each) => each.versions,
      SIZE: (each) => renderBytes(each.bytes),
    }),
    `an import would copy ${describeAmount({ buckets: taken.length, versions, bytes })}`,
    ...describeIdentities(identities),
  ];
}

export function renderImportStart({ identities, notes }: ResultOf<'StartImport'>): string[] {
  return [
    ...notes.map(describeNote),
    ...describeIdentities(identities),
    'the import runs; follow it with `azimuth import status`',
  ];
}

export function renderImportStatus(status: ResultOf<'GetImportStatus'>): string[] {
  if (status === null) return ['no import runs'];
  const { endpoint, bytesPerSecond, buckets, notes, problems } = status;
  const limit = bytesPerSecond === null ? '' : `, at most ${renderBytes(bytesPerSecond)}/s`;
  return [
    `importing from ${endpoint}${limit}${status.isPaused ? ' (paused)' : ''}`,
    ...renderColumns(buckets, {
      BUCKET: ({ name }) => name,
      STATE: ({ state }) => state,
      VERSIONS: ({ versions }) => versions,
      SIZE: ({ bytes }) => renderBytes(bytes),
      'COMPLETE AS OF': ({ completeAsOfMs }) =>
        completeAsOfMs === null ? '-' : renderTime(completeAsOfMs),
    }),
    ...buckets.flatMap(({ name, failure }) =>
      failure === null ? [] : `bucket ${name} waits: ${failure}`,
    ),
    ...[...notes, ...problems].map(describeNote),
    ...(status.hasMoreProblems ? ['`azimuth import verify` prints the whole report'] : []),
  ];
}

export function renderImportReport(
  report: ResultOf<'VerifyImport'> & { isFinished?: boolean; otherBuckets?: number },
): string[] {
  const { notes, differences, isFinished, otherBuckets = 0 } = report;
  const verdict = differences === 0 ? 'no difference' : counted(differences, 'difference');
  const rest =
    otherBuckets > 0 ? ` for these, and goes on for ${counted(otherBuckets, 'other bucket')}` : '';
  const end =
    isFinished === true
      ? `the import is finished${rest}`
      : 'the import goes on; --force ends it without these';
  return [
    ...notes.map((note) => `note: ${describeNote(note)}`),
    `${verdict} in ${describeAmount(report)}`,
    ...(isFinished === undefined ? [] : [end]),
  ];
}

function describeAmount({
  buckets,
  versions,
  bytes,
}: Record<'buckets' | 'versions' | 'bytes', number>): string {
  return `${counted(buckets, 'bucket')} with ${counted(versions, 'version')} and ${renderBytes(bytes)}`;
}

function describeIdentities(identities: ResultOf<'StartImport'>['identities']): string[] {
  if (identities === null) return [];
  const { users, groups, serviceAccounts, policies, removedKeys } = identities;
  return [
    `users: ${users}, groups: ${groups}, service accounts: ${serviceAccounts}, policies: ${policies}`,
    ...(removedKeys > 0
      ? [`keys to remove here, because the source lacks them: ${removedKeys}`]
      : []),
  ];
}
