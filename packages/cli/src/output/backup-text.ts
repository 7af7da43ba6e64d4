import type { BackupStatus } from '@azimuth/admin';
import type {
  BackupEntry,
  BackupSettings,
  CompleteBackup,
  Verification,
} from '@azimuth/cluster-client';
import { counted } from '@azimuth/common';
import { isFutureDated } from '@azimuth/records';

import { renderBytes, renderColumns, renderTime } from './table';

export function renderBackupStatus(status: BackupStatus, nowMs: number): string[] {
  const { newest, settings, failure, keptBytes, keptBytesMax } = status;
  const age = (timeMs: number): string =>
    isFutureDated(timeMs, nowMs) || newest?.isDateSuspect === true
      ? 'of unknown age (a clock was wrong)'
      : `${counted(Math.max(0, Math.floor((nowMs - timeMs) / 60_000)), 'minute')} old`;
  const last = newest === null ? 'none' : `${age(newest.asOfMs)}, ${onDisks(newest)}`;
  return [
    `last verified backup: ${last}${settings.everyMinutes === 0 ? '; the schedule is off' : ''}`,
    ...renderFaults({ ...status, failure: failure?.reason ?? null }),
    ...(newest?.keepsShards === false ? ['  it may lack the shards of objects deleted since'] : []),
    `deleted shards kept for backups: ${renderBytes(keptBytes)} of at most ${renderBytes(keptBytesMax)}`,
  ];
}

export function renderFaults(faults: {
  readonly zonesWithoutCopy: readonly string[];
  readonly failure: string | null;
}): string[] {
  return [
    ...faults.zonesWithoutCopy.map((zone) => `  zone ${zone} has no copy of it`),
    ...(faults.failure === null ? [] : [`  the last attempt had an error: ${faults.failure}`]),
  ];
}

export function renderBackups(backups: readonly BackupEntry[]): string[] {
  return renderColumns(backups, {
    BACKUP: ({ id }) => id,
    'AS OF': ({ asOfMs, isDateSuspect }) =>
      renderTime(asOfMs) + (isDateSuspect === true ? ' (before a step back)' : ''),
    SIZE: ({ result }) => (result === null ? 'unfinished' : renderBytes(result.sizeBytes)),
    'DELETED SHARDS': ({ keepsShards }) => (keepsShards ? 'kept' : 'given up'),
    LOCATION: ({ elsewhere, result }) =>
      elsewhere?.place ??
      ['disks', ...(result?.places ?? []).map((id) => id.slice(0, 8))].join(' '),
  });
}

export function renderCreated(backup: CompleteBackup): string {
  const { id, elsewhere, result } = backup;
  const place = elsewhere === null ? onDisks(backup) : `in ${elsewhere.place}`;
  const sizes = `${renderBytes(result.sizeBytes)}, wrote ${renderBytes(result.writtenBytes)}`;
  return `took and verified the backup ${id} ${place}: ${sizes}`;
}

export function renderSettings(settings: BackupSettings): string[] {
  const { everyMinutes, keepMinutes, deletedPercentMax } = settings;
  return [
    everyMinutes === 0
      ? 'no scheduled backups'
      : `a backup every ${counted(everyMinutes, 'minute')}`,
    `each is kept for ${counted(keepMinutes, 'minute')}, and the newest in any case`,
    `deleted shards take at most ${deletedPercentMax}% of the capacity`,
  ];
}

export type Verified = Verification & { readonly missingCopies: readonly string[] };

export function isIntact({ copies, missingCopies }: Verified): boolean {
  return missingCopies.length === 0 && copies.every(({ damagedObjects }) => damagedObjects === 0);
}

export function renderVerified(result: Verified): string[] {
  const { id, copies, missingCopies, isRestorable } = result;
  return [
    ...copies.map(({ place, damagedObjects: count }) =>
      count === 0 ? `${place}: intact` : `${place}: ${counted(count, 'corrupt part')}`,
    ),
    ...missingCopies.map((place) => `${place}: missing, or does not respond`),
    `the backup ${id} ${isRestorable ? 'can' : 'CANNOT'} be restored`,
    ...(isIntact(result) ? [] : ['`azimuth backup create --thorough` takes an intact one']),
  ];
}

function onDisks({ result }: CompleteBackup): string {
  return `on ${counted(result.places.length, 'disk')}`;
}
