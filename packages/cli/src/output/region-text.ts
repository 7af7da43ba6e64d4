import type {
  Backlog,
  FormerRegion,
  RecoveryPoint,
  RegionStatus,
  SwitchReport,
} from '@azimuth/admin';
import { counted } from '@azimuth/common';

import { renderBytes, renderTable, renderTime } from './table';

const NO_OTHER_REGION =
  'no other region was contacted: one that took writes still does; add its --endpoint, --profile ' +
  'or --data';

export function renderRegions(regions: readonly RegionStatus[]): string[] {
  const rows = regions.map(({ name, state }) => [
    name,
    state === null ? 'no response' : state.mode,
    state === null || state.changedMs === 0 ? '' : renderTime(state.changedMs),
  ]);
  const active = regions.filter(({ state }) => state?.mode === 'active');
  const isComplete = regions.every(({ state }) => state !== null);
  return [
    ...renderTable(['REGION', 'MODE', 'SINCE'], rows),
    ...(active.length > 1 ? [`${active.length} regions take writes`] : []),
    ...(active.length === 0 && isComplete
      ? ['no region takes writes: run `azimuth region failover --to REGION`']
      : []),
    ...regions.flatMap(({ name, backlogs }) =>
      backlogs.flatMap(({ to, backlog }) => describeBacklog(name, to, backlog)),
    ),
  ];
}

export function renderSwitch({ active, former, recoveryPoints }: SwitchReport): string[] {
  return [
    `${active} takes the writes now`,
    ...(former.length === 0 ? [NO_OTHER_REGION] : []),
    ...former.flatMap((region) => renderFormer(region, active)),
    ...renderRecoveryPoints(recoveryPoints),
  ];
}

function renderFormer({ name, backlog }: FormerRegion, active: string): string[] {
  if (backlog !== null) {
    return [`${name} takes only copies`, ...describeBacklog(name, active, backlog)];
  }
  return [
    `${name} does not respond, so it could not be told: it will take writes when it returns`,
    `  keep clients away from it, and run \`azimuth region failover --to ${active}\` again then`,
  ];
}

export function describeBacklog(from: string, to: string, backlog: Backlog): string[] {
  const { versions, bytes, sinceMs, failedVersions, bucketsWithoutCopy } = backlog;
  const since = sinceMs === null ? '' : `, the oldest since ${renderTime(sinceMs)}`;
  const buckets = bucketsWithoutCopy.join(', ');
  return [
    versions === 0
      ? `${from} to ${to}: nothing is waiting to be copied`
      : `${from} to ${to}: ${counted(versions, 'version')} (${renderBytes(bytes)}) ` +
        `not arrived${since}`,
    ...(failedVersions === 0
      ? []
      : [
          `  ${counted(failedVersions, 'copy', 'copies')} failed: see \`azimuth replication status\``,
        ]),
    ...(buckets === '' ? [] : [`  no rule copies these buckets: ${buckets}`]),
  ];
}

function renderRecoveryPoints(times: readonly RecoveryPoint[]): string[] {
  if (times.length === 0) return [];
  const rows = times.map(({ bucket, from, completeMs }) => [
    bucket,
    from,
    completeMs === 0 ? 'unknown' : renderTime(completeMs),
  ]);
  return [
    'every change before the recovery point has arrived; later changes may be missing:',
    ...renderTable(['BUCKET', 'FROM', 'RECOVERY POINT'], rows).map((line) => `  ${line}`),
  ];
}
