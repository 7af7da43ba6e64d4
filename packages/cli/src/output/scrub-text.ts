import type { ScrubDiskStatus, ScrubZoneStatus } from '@azimuth/admin';
import { counted } from '@azimuth/common';

import { renderBytes, renderColumns, renderTime } from './table';

/** Maximum disks that are listed by name. For the others we show only their number. */
const DISKS_SHOWN_MAX = 10;

/** Renders the progress of the scrubs by zone, and the disks that need attention. */
export function renderScrub(zones: readonly ScrubZoneStatus[]): string[] {
  if (zones.length === 0) return [];
  const disks = zones.flatMap(({ byDisk }) => byDisk);
  const troubled = disks.filter(({ isLate, corruptShards }) => isLate || corruptShards > 0);
  const lines = troubled.slice(0, DISKS_SHOWN_MAX).map(describeDisk);
  const hidden = troubled.length - lines.length;
  if (hidden > 0) lines.push(`and ${counted(hidden, 'more disk')}`);
  return [
    ...renderColumns(zones, {
      'SCRUB IN ZONE': ({ zone }) => zone,
      DISKS: (zone) =>
        `${zone.disks}${zone.disksUnknown === 0 ? '' : `, ${zone.disksUnknown} unknown`}`,
      DONE: ({ byDisk, share }) => (byDisk.length === 0 ? '?' : percentOf(share)),
      OF: ({ totalBytes }) => renderBytes(totalBytes),
      'EXPECTED END': ({ expectedEndMs }) => timeOf(expectedEndMs),
      'LAST COMPLETE SCRUB': ({ lastCompleteMs }) => timeOf(lastCompleteMs),
      'CORRUPT SHARDS': ({ corruptShards }) => corruptShards,
    }),
    ...lines.map((line) => `  ${line}`),
    '',
  ];
}

function describeDisk(disk: ScrubDiskStatus): string {
  const { diskId, nodeId, share, expectedEndMs, isLate, corruptShards } = disk;
  const found = corruptShards === 0 ? [] : [`${counted(corruptShards, 'corrupt shard')} to repair`];
  const end = timeOf(expectedEndMs);
  const late = isLate ? [`late: ${percentOf(share)} done, expected end ${end}`] : [];
  return `disk ${diskId.slice(0, 8)} of ${nodeId}: ${[...late, ...found].join('; ')}`;
}

function percentOf(share: number): string {
  return `${Math.floor(100 * share)} %`;
}

function timeOf(ms: number | null): string {
  return ms === null || !Number.isFinite(ms) ? 'unknown' : renderTime(ms);
}
