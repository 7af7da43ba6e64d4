import type { InputOf } from '@azimuth/admin';
import { counted } from '@azimuth/common';

import type { CliCommand } from '../../cli-command';
import { TIME_LIMIT } from '../../option-parsers';
import { renderComparison, renderReplication } from '../../output/replication-text';
import { renderBytes } from '../../output/table';
import { addTargetCommands } from './replication-target';

export function addReplicationCommands(role: CliCommand): void {
  role
    .command('status')
    .summary('show what has not arrived in other regions')
    .argument('[bucket]', 'default: all buckets that have replication rules')
    .json()
    .calls('GetReplicationStatus', { text: renderReplication });
  requestsCopies(
    role.command('backfill').summary('copy the versions that are older than the rules of a bucket'),
    'BackfillCopies',
    'Replication rules copy only what is written after them. This command requests copies of ' +
      'the earlier versions that match a rule. Replicas are not copied.',
  );
  requestsCopies(
    role.command('retry').summary('copy the versions again whose copy has failed'),
    'RetryCopies',
    'Re-requests the copies that are FAILED. Do this after you have fixed the cause that ' +
      '`azimuth replication status` shows.',
  );
  role
    .command('verify <bucket>')
    .summary('compare all versions of a bucket with those in another region')
    .description(
      'Reads the list of versions in both regions, and prints each version that is not equal. The ' +
        'exit code is 1 when a copy is missing, different, pending or failed, or when the other ' +
        'side serves other bytes because no rule copies the newest version. Versions that change ' +
        'during the comparison can look different: run it again. Do that after --repair too, ' +
        'when the copies have arrived.',
    )
    .argument('[destination]', 'destination bucket (default: all destinations of the rules)')
    .option('--repair', 're-request the copies that are missing, different or failed', false)
    .json('print a JSON document for each line')
    .runs((admin, { repair, ...input }: InputOf<'VerifyCopies'> & { repair: boolean }) =>
      admin.call(repair ? 'RepairCopies' : 'VerifyCopies', input, {
        progress: (step) => renderComparison(input.bucket, step),
        exitCode: ({ isEqual }) => (isEqual ? 0 : 1),
      }),
    );
  role
    .command('horizon <bucket> <day>')
    .summary('accept future-dated replicas from a region whose clock was ahead')
    .description(
      'Run it in the destination region, with the day (YYYY-MM-DD) that `azimuth status` names in ' +
        'the source region. The source then retries by itself. See docs/operations/clocks.md.',
    )
    .calls('SetReplicaHorizon', {
      text: (_, { bucket, day }) => `${bucket} accepts replicas dated up to ${day}`,
    });
  addTargetCommands(role);
}

function requestsCopies(
  command: CliCommand,
  operation: 'BackfillCopies' | 'RetryCopies',
  description: string,
): void {
  command
    .description(
      `${description} The curator does it in the background, and this command waits until ` +
        'it has requested all copies. The copies themselves take longer.',
    )
    .argument('<bucket>')
    .option(...TIME_LIMIT)
    .json()
    .calls(operation, {
      fields: { timeLimit: 'timeLimitSeconds' },
      text: ({ versions, bytes }) =>
        `requested copies of ${counted(versions, 'version')}, ${renderBytes(bytes)}`,
    });
}
