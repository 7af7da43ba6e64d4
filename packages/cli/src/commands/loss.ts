import type { ResultOf, StepOf } from '@azimuth/admin';
import { counted } from '@azimuth/common';

import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { renderBytes } from '../output/table';

type Totals = ResultOf<'AcceptLoss'>;

const JSON_LINES = 'print a JSON document for each version, and one with the totals';
const OUTPUT = { progress: renderVersion, text: renderTotals, mustArrive: true };

export function lossCommand(context: CliContext): CliCommand {
  const command = new CliCommand('loss', context);
  command
    .command('list')
    .summary('list the versions that have lost more shards than their parity')
    .json(JSON_LINES)
    .calls('ListLostVersions', OUTPUT);
  command
    .command('accept')
    .summary('stop waiting for the lost versions, so that the cluster can heal')
    .description(
      'Marks the lost data, so that repair goes on without it and lost disks can be removed. It ' +
        'deletes nothing: the owners upload the versions again, or delete them. Exits with 2 ' +
        'without --yes, and when it had to skip unreachable data. See docs/operations/data-loss.md.',
    )
    .option('--yes', 'accept the loss; without it, nothing changes', false)
    .json(JSON_LINES)
    .calls('AcceptLoss', {
      ...OUTPUT,
      exitCode: ({ isAccepted, unreachableBlobs, awaitedDisks }) =>
        isAccepted && unreachableBlobs === 0 && awaitedDisks.length === 0 ? 0 : 2,
    });
  return command.summary('list and accept a loss of data beyond the parity');
}

function renderVersion(version: StepOf<'AcceptLoss'>): string {
  const { bucket, key, state, versionId, uploadId, partNumber } = version;
  const notes = [
    state === 'part'
      ? `part ${partNumber} of upload ${uploadId}`
      : `${state} version ${versionId ?? '?'}`,
    renderBytes(version.sizeBytes),
    ...(version.isLocked ? ['locked'] : []),
    ...(version.isBucketDeleted ? ['bucket deleted'] : []),
    ...(version.isAccepted ? ['accepted'] : []),
  ];
  // Quoted, because a tenant can put line breaks and escape sequences into a key.
  return `${JSON.stringify(`s3://${bucket}/${key}`)}  ${notes.join(', ')}`;
}

function renderTotals(totals: Totals): string[] {
  const { versions, sizeBytes, acceptedBefore, unreachableBlobs, placementGroups } = totals;
  const lines = [
    `${counted(versions, 'lost version')} (${renderBytes(sizeBytes)}), ${acceptedBefore} accepted ` +
      `earlier; ${counted(placementGroups, 'placement group')} beyond the parity`,
  ];
  if (unreachableBlobs > 0)
    lines.push(
      `skipped ${counted(unreachableBlobs, 'blob')} that unreachable disks may still save; start ` +
        'their servers, or give them up with `azimuth disk replace`, and run this again',
    );
  if (totals.awaitedDisks.length > 0)
    lines.push(
      'not listed: data that cannot be read while these disks are down, but not declared lost:',
      ...totals.awaitedDisks.map(
        ({ diskId, nodeId }) => `  disk ${diskId.slice(0, 8)} of ${nodeId}`,
      ),
      'bring them back; if they are dead, run `azimuth server declare-lost PATH` on the stopped ' +
        'server, or `azimuth node replace NODE` for a dead server, and run this again',
    );
  if (versions === acceptedBefore && placementGroups === 0) return lines;
  return [
    ...lines,
    totals.isAccepted
      ? 'accepted; nothing was deleted: upload these versions again or delete them, and follow `azimuth status`'
      : 'nothing has changed; to go on without this data, run `azimuth recovery loss accept --yes`',
  ];
}
