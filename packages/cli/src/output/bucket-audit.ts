import { counted } from '@azimuth/common';
import { SEVERITIES } from '@azimuth/jobs';
import type { AuditedBucket } from '@azimuth/jobs';

import { renderBytes, renderColumns, renderTime } from './table';
import type { Columns } from './table';

const OVERVIEW: Columns<AuditedBucket> = {
  BUCKET: ({ name }) => name,
  VERSIONING: ({ settings }) => settings.versioning,
  LOCK: ({ settings }) => settings.objectLock,
  ENCRYPTION: ({ settings }) => settings.encryption,
  REPLICATION: ({ settings }) => (settings.replication ? 'yes' : 'no'),
  LIFECYCLE: ({ settings }) => (settings.lifecycle ? 'yes' : 'no'),
  PUBLIC: ({ publicBy }) => (publicBy === null ? 'no' : 'yes'),
  SIZE: ({ usage }) => (usage.isExact ? renderBytes(usage.bytes) : 'counting'),
  'IN 7 DAYS': ({ usage }) =>
    (usage.weekBytes < 0 ? '-' : '+') + renderBytes(Math.abs(usage.weekBytes)),
  INVENTORY: ({ inventories }) => {
    const lastMs = Math.max(0, ...inventories.map(({ written }) => written?.startedMs ?? 0));
    return lastMs === 0 ? '-' : renderTime(lastMs).slice(0, 10);
  },
};

/** Renders the bucket audit. The most severe findings come last, to stay on the screen. */
export function renderBucketAudit(
  buckets: readonly AuditedBucket[],
  showsReach: boolean,
): readonly string[] {
  const findings = buckets.flatMap(({ name, findings: found }) =>
    found.map((finding) => ({ name, ...finding })),
  );
  const of = (severity: string): typeof findings =>
    findings.filter((each) => each.severity === severity);
  return [
    ...renderColumns(buckets, OVERVIEW),
    '',
    ...(showsReach
      ? buckets.flatMap(({ name, reach, isReachTruncated }) => [
          ...renderColumns(reach, {
            [`WHO MAY REACH ${name}`]: ({ who }) => who,
            RIGHTS: ({ rights }) => rights.join(' ') || 'other',
            WHY: ({ why }) => why,
            'LIMITED BY': ({ limits }) => limits.join(', ') || '-',
          }),
          ...(isReachTruncated ? ['INCOMPLETE: more principals may reach it'] : []),
          '',
        ])
      : []),
    ...SEVERITIES.toReversed()
      .flatMap(of)
      .flatMap(({ name, severity, check, problem, mend }) => [
        `${severity.padEnd(9)}${name}: ${problem} [${check}]`,
        `${''.padEnd(9)}$ ${mend}`,
      ]),
    ...buckets
      .slice(0, 1)
      .map(
        ({ durability: { profile, survives, blobsInRepair } }) =>
          `profile ${profile}; survives ${survives}; ${counted(blobsInRepair, 'blob')} in repair`,
      ),
    `${counted(buckets.length, 'bucket')}: ${SEVERITIES.map((severity) => `${of(severity).length} ${severity}`).join(', ')}`,
    // Replace control characters, so that tenant-supplied text cannot forge a report line.
  ].map((line) => line.replace(/\p{Cc}/gu, '?'));
}
