import type { ResultOf } from '@azimuth/admin';
import { counted } from '@azimuth/common';
import type { Recovery } from '@azimuth/records';
import type { RecoveryPlan } from '@azimuth/server';

import { renderBytes, renderColumns, renderTime } from './table';

export const HOLD_LINE =
  'DELETION IS ON HOLD after a recovery or a restore, so the disks only fill; ' +
  'read `azimuth recovery report`, and then run `azimuth recovery finish`';

export function renderRecoveryPlan(plan: RecoveryPlan): string[] {
  const { recovery, survivor, lostNodes, asked, damagedGroups } = plan;
  return [
    `survives: the replica ${survivor} of the server ${recovery.server}`,
    ...plan.copied.map(({ group, directory }) => `${group} is copied from ${directory}`),
    `given up: ${lostNodes.join(', ') || 'no other metadata node'}`,
    `no metadata node responds at ${asked.join(', ')}`,
    'a frozen or cut-off server looks the same, and would accept writes that are lost; power it off',
    `new recovery epoch: ${recovery.epoch}`,
    'if the other servers have had that epoch already, they would win; then add --above-epoch',
    '',
    ...renderLoss(recovery),
    ...(plan.isRootBehind
      ? [
          'WARNING: root is older than the objects; those that need its later changes cannot be read',
        ]
      : []),
    ...(plan.newerBackup === null
      ? []
      : [
          `WARNING: the backup ${plan.newerBackup} is newer than this replica; a restore loses less`,
        ]),
    ...plan.oldGroups.map(
      ({ group, heardMs }) =>
        `WARNING: ${group} is from a server that has heard nothing since ${renderTime(heardMs)}; a backup may have more of it`,
    ),
    ...plan.rivals.map(
      ({ group, longerIn }) =>
        `WARNING: ${longerIn} has a longer log of ${group}, of an older term; see docs/operations/recovery.md`,
    ),
    ...damagedGroups.map(
      (group) => `WARNING: this replica of ${group} is damaged; a backup may be the better source`,
    ),
  ];
}

export function renderRecoveryReport(report: ResultOf<'ReportRecovery'>): string[] {
  if (report === null) return ['this cluster was never recovered or restored'];
  const { epoch, recoveredMs, server, backup, blobs } = report;
  const source = backup === null ? 'its replica' : `the backup ${backup}`;
  const last = blobs.count === 0 ? '' : `, the last from ${renderTime(blobs.lastMs)}`;
  return [
    `recovery epoch ${epoch} began at ${renderTime(recoveredMs)} on the server ${server}, from ${source}`,
    '',
    ...renderLoss(report),
    `newer than the metadata and unreferenced: ${counted(blobs.count, 'blob')}, ${renderBytes(blobs.sizeBytes)}${last}`,
    ...(blobs.unknownGroups.length === 0
      ? []
      : [`some lie in placement groups that the map lacks: ${blobs.unknownGroups.join(', ')}`]),
    ...(blobs.isComplete ? [] : ['there may be more: not all disks could be listed']),
    'objects that are stored inline leave no blob, and neither do deletes and changes of locks or settings',
    '',
    report.isDeletionHeld
      ? 'no shard is deleted until you run `azimuth recovery finish`'
      : 'the recovery is finished',
  ];
}

function renderLoss({ points, lost }: Recovery): string[] {
  return [
    ...renderColumns(points, {
      'RAFT GROUP': ({ group }) => group,
      'KEPT UP TO ENTRY': ({ index }) => index,
      'CHANGES MAY BE LOST AFTER': ({ timeMs }) => (timeMs === 0 ? 'unknown' : renderTime(timeMs)),
    }),
    '',
    lost === null
      ? 'no server is known to have seen later changes; that does not prove that there were none'
      : `KNOWN TO BE LOST: the server ${lost.server} has seen root up to entry ${lost.index}, at ${renderTime(lost.timeMs)}`,
  ];
}
