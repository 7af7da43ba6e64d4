import type { InputOf, ResultOf } from '@azimuth/admin';
import { counted, invalidArgument } from '@azimuth/common';
import { Option } from 'commander';

import type { AdminSession } from '../../admin-session';
import { CliCommand } from '../../cli-command';
import type { CliContext } from '../../cli-context';
import { numberWhere, TIME_LIMIT } from '../../option-parsers';
import {
  describeGone,
  describeInexact,
  describePreview,
  describeProgress,
  describePurge,
  describeRewind,
  describeUndelete,
  describeWindow,
  renderHistory,
  renderWindows,
} from '../../output/rewind-text';

const ID = ['--id <id>', 'which one, when deleted buckets have the same name'] as const;
const YES = [
  '--yes',
  'confirm a shorter window, which destroys older removed versions',
  false,
] as const;

interface RewindOptions extends Partial<Omit<InputOf<'RewindBucket'>, 'bucket'>> {
  readonly bucket: string;
  readonly dryRun?: true;
  readonly status?: true;
  readonly cancel?: true;
  readonly timeLimit: number;
}

export function addRewindCommands(bucket: CliCommand): void {
  const alone = (flags: string, description: string, ...others: string[]): Option =>
    new Option(flags, description).conflicts(['to', 'prefix', 'dryRun', 'wait', ...others]);
  bucket
    .command('rewind <bucket>')
    .summary('make a bucket look as it did at a time')
    .description(
      'Overwritten and deleted keys get their old content back as a new version, and keys that ' +
        'were made later get a delete marker. It destroys nothing, and copies no bytes. A key ' +
        'that a client writes meanwhile keeps that write. Pause it with `azimuth jobs pause rewind`.',
    )
    .option('--to <time>', 'with its zone, such as 2026-03-01T12:00:00Z')
    .option('--prefix <prefix>', 'only the keys that begin with this')
    .option('--dry-run', 'count what would change, and name what cannot come back')
    .addOption(new Option('--wait', 'wait for the end, and print the report').conflicts('dryRun'))
    .option(...TIME_LIMIT)
    .addOption(alone('--status', 'show the running or the last rewind', 'cancel'))
    .addOption(alone('--cancel', 'stop the running rewind; rewound keys stay so'))
    .runs(rewind);
  bucket
    .command('history <bucket>')
    .summary('chart the overwrites and deletes in a bucket, by access key')
    .option('--since <time>', 'with its zone (default: 24 hours before the end)')
    .option('--until <time>', 'with its zone (default: now)')
    .option(...ID)
    .calls('GetBucketHistory', { text: renderHistory });
  bucket
    .command('undelete <bucket>')
    .summary('bring a deleted bucket back from its recovery window')
    .description('It comes back empty, with its settings. `azimuth bucket rewind` then fills it.')
    .option(...ID)
    .option('--as <name>', 'another name, when the old one is taken')
    .calls('UndeleteBucket', { text: describeUndelete });
  bucket
    .command('purge <bucket> <key>')
    .summary('permanently erase what the recovery window keeps of a key; needs --data')
    .option(...ID)
    .calls('PurgeKey', { text: describePurge });
}

function rewind(admin: AdminSession, options: RewindOptions): Promise<unknown> {
  const { bucket, to, prefix = '', wait = false } = options;
  if (options.cancel) return admin.call('CancelRewind', { bucket }, { text: describeRewind });
  if (options.status) {
    const none = `${bucket} has never been rewound`;
    return admin.call(
      'GetRewind',
      { bucket },
      { text: (last) => (last ? describeRewind(last) : none) },
    );
  }
  if (to === undefined) throw invalidArgument('pass --to, --status or --cancel');
  if (options.dryRun) {
    const output = {
      progress: ({ gone }: { gone: string }) => describeGone(gone),
      text: describePreview,
    };
    return admin.call('PreviewRewind', { bucket, to, prefix }, output);
  }
  const order = { bucket, to, prefix, wait, timeLimitSeconds: options.timeLimit };
  return admin.call('RewindBucket', order, {
    progress: describeProgress,
    text: (result) => [...describeRewind(result), ...describeInexact(result.exactSinceMs)],
    exitCode: ({ stopped }) => (stopped === undefined ? 0 : 1),
  });
}

interface WindowOptions extends Omit<InputOf<'SetRecoveryWindow'>, 'bucket' | 'days'> {
  readonly bucket: string | undefined;
  readonly days: number;
  readonly default?: boolean;
}

export function recoveryWindowCommand(context: CliContext): CliCommand {
  const command = new CliCommand('recovery-window', context);
  const ofBucket = {
    text: (result: ResultOf<'SetRecoveryWindow'>, { bucket }: { bucket: string }) =>
      describeWindow(bucket, result),
  };
  command
    .command('set [bucket]')
    .summary('set the window of a bucket, or the default')
    .description(
      'Without --data, a shorter window begins only after the current length has passed.',
    )
    .requiredOption(
      '--days <count>',
      '0 turns it off',
      numberWhere(Number.isInteger, 'write a whole number'),
    )
    .addOption(new Option('--default', 'for all buckets without one of their own').conflicts('id'))
    .option(...ID)
    .option(...YES)
    .runs((admin, { bucket, default: isDefault = false, ...input }: WindowOptions) => {
      if (isDefault === (bucket !== undefined))
        throw invalidArgument('name a bucket, or pass --default');
      if (bucket !== undefined)
        return admin.call('SetRecoveryWindow', { bucket, ...input }, ofBucket);
      return admin.call('SetDefaultRecoveryWindow', input, {
        text: (result) => describeWindow('the default', result),
      });
    });
  command
    .command('remove <bucket>')
    .summary('give a bucket the default window again')
    .option(...ID)
    .option(...YES)
    .runs((admin, input: Omit<InputOf<'SetRecoveryWindow'>, 'days'>) =>
      admin.call('SetRecoveryWindow', { ...input, days: null }, ofBucket),
    );
  command
    .command('cancel [bucket]')
    .summary('cancel the pending shortening of a window; without a bucket, of all')
    .option(...ID)
    .calls('CancelRecoveryWindowChanges', {
      text: ({ cancelled }) => `cancelled ${counted(cancelled, 'pending change')}`,
    });
  command
    .command('list')
    .summary('show the windows, what they keep, and the deleted buckets')
    .calls('ListRecoveryWindows', { text: renderWindows });
  return command.summary('keep what is permanently deleted, so that it can be brought back');
}
