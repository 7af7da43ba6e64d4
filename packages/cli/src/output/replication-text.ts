import type { ReplicationReport, StepOf, Verdict } from '@azimuth/admin';
import { neededHorizons } from '@azimuth/cluster-client';
import { counted } from '@azimuth/common';
import type { RuleBacklog } from '@azimuth/records';

import { renderBytes, renderColumns, renderTime } from './table';
import type { Columns } from './table';

const COLUMNS: Columns<ReplicationReport & RuleBacklog> = {
  BUCKET: ({ bucket }) => bucket,
  RULE: ({ rule }) => rule,
  DESTINATION: ({ destination }) => destination,
  PENDING: ({ pendingVersions }) => pendingVersions,
  SIZE: ({ pendingBytes }) => renderBytes(pendingBytes),
  FAILED: ({ failed }) => Object.values(failed).reduce((sum, versions) => sum + versions, 0),
  BEHIND: ({ oldest, destination, pendingVersions }) => {
    if (pendingVersions === 0) return '0 s';
    const waiting = oldest.find((copy) => copy.destination === destination);
    return waiting === undefined ? '?' : `${Math.round(waiting.secondsBehind)} s`;
  },
};

const VERDICTS: Readonly<Record<Verdict, string>> = {
  equal: 'equal',
  pending: 'not copied yet: PENDING',
  failed: 'not copied: FAILED',
  missing: 'missing there, or deleted there by its id',
  different: 'different there',
  unverified: 'not verified, because that store has too many versions of this key',
  'not-requested': 'no rule has requested a copy',
  outdated: 'newest here and not copied, so another version is served there',
  'hidden-here': 'deleted here by a marker that is not copied, so still served there',
  'not-kept': 'replaced there, because that store keeps no versions of this key',
  'tags-unknown': 'there, but tags not compared: the target needs s3:GetObjectVersionTagging',
  'deleted-here': 'deleted here by its id, which is not copied',
  'deleted-there': 'deleted there by its id, which is not copied',
  'written-there': 'written there, and not here',
};

/** Renders a table of all replication rules, followed by details of what is not replicated. */
export function renderReplication(reports: readonly ReplicationReport[]): string[] {
  const rows = reports.flatMap((report) => report.rules.map((rule) => ({ ...report, ...rule })));
  if (rows.length === 0) return ['no bucket has a replication rule'];
  return [...renderColumns(rows, COLUMNS), ...reports.flatMap(detailsOf)];
}

function detailsOf({ bucket, rules, oldest, scans, unrepaired }: ReplicationReport): string[] {
  return [
    ...oldest.map(
      ({ destination, key, versionId, sinceMs }) =>
        `${bucket} → ${destination}: the oldest waiting version is ${JSON.stringify(key)} ` +
        `${versionId}, since ${renderTime(sinceMs)}`,
    ),
    ...rules.flatMap(({ destination, rule, failed }) =>
      Object.entries(failed).map(
        ([reason, versions]) =>
          `${bucket} → ${destination}: ${counted(versions, 'version')} of rule ${rule} ` +
          `failed with ${reason}; \`azimuth replication retry ${bucket}\` tries again`,
      ),
    ),
    ...neededHorizons(rules).map(
      ({ destination, day }) =>
        `${bucket} → ${destination}: future-dated versions are copied once you run ` +
        `\`azimuth replication horizon ${destination} ${day}\` in that region`,
    ),
    ...unrepaired.map(
      (destination) =>
        `${bucket} → ${destination}: copies are missing, and there is no recovery point until ` +
        `\`azimuth replication verify --repair ${bucket}\` has run to its end`,
    ),
    ...scans.map(
      ({ purpose, requested }) =>
        `${bucket}: ${purpose} is running, and has requested copies of ` +
        `${counted(requested.versions, 'version')}, ${renderBytes(requested.bytes)}`,
    ),
  ];
}

/** Renders a step of `replication verify`: one mismatched version, or a destination's totals. */
export function renderComparison(bucket: string, step: StepOf<'VerifyCopies'>): string[] {
  if ('verdict' in step) {
    const { verdict, key, versionId, differences } = step;
    const details = differences.length === 0 ? '' : ` (${differences.join(', ')})`;
    return [`${JSON.stringify(key)} ${versionId}: ${VERDICTS[verdict]}${details}`];
  }
  const { destination, isEqual, requested, versions } = step;
  const sums = Object.entries(versions).map(
    ([verdict, count]) => `${counted(count, 'version')} ${VERDICTS[verdict as Verdict]}`,
  );
  const lines = [
    `${bucket} → ${destination}: ${sums.join('; ') || 'no versions'}`,
    isEqual
      ? `all copies are there${'tags-unknown' in versions ? '' : ' and equal'}`
      : 'not all copies are there and equal',
  ];
  const hidden = versions['hidden-here'];
  if (hidden !== undefined)
    lines.push(`the other side still serves ${counted(hidden, 'deleted key')}`);
  const lost = versions['deleted-there'];
  if (lost !== undefined)
    lines.push(
      `the other side lacks ${counted(lost, 'version')} of its own, which no copy brings back`,
    );
  if (requested !== undefined)
    lines.push(`re-requested copies of ${counted(requested, 'version')}`);
  return lines;
}
