import { UNKNOWN_OUTLOOK } from '@azimuth/admin';
import { StoreError } from '@azimuth/common';

import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { TIME_LIMIT } from '../option-parsers';
import { renderRepair } from '../output/repair-text';

export function repairCommand(context: CliContext): CliCommand {
  const { clock } = context;
  const command = new CliCommand('repair', context);
  command
    .command('status')
    .summary('show the remaining repair work, its speed and the last verification')
    .json()
    .calls('GetRepairStatus', {
      text: ({ repair, outlook }) => renderRepair(repair, outlook, clock.wallMs()),
      json: ({ repair, outlook }) => [repair && { ...repair, ...outlook }],
    });
  command
    .command('verify')
    .summary('read every shard of the cluster and count the missing ones')
    .option(
      '--wait',
      'wait until the verification ends; exit with 2 when a shard is missing',
      false,
    )
    .option(...TIME_LIMIT)
    .runs(async (admin, { wait, timeLimit }: { wait: boolean; timeLimit: number }) => {
      let last = '';
      const input = { wait, timeLimitSeconds: timeLimit };
      const { shardsMissing } = await admin.call('VerifyAllShards', input, {
        progress: ({ repair }) => {
          const before = last;
          last = renderRepair(repair, UNKNOWN_OUTLOOK, clock.wallMs()).at(-1) ?? '';
          return last === before ? [] : last;
        },
        share: ({ repair }) => {
          const {
            groupsDone = 0,
            groupsTotal = 1,
            finishedMs = 0,
          } = repair?.report?.verification ?? {};
          return finishedMs === null ? groupsDone / groupsTotal : 0;
        },
        text: () =>
          wait
            ? []
            : 'the verification is requested; `azimuth cluster repair status` shows its progress',
        exitCode: (result) => ((result.shardsMissing ?? 0) > 0 ? 2 : 0),
      });
      if (wait && shardsMissing === null)
        throw new StoreError('TIMEOUT', {
          reason: `the verification has not ended: ${last}`,
          hint: 'it continues; `azimuth cluster repair status` shows its progress',
        });
    });
  return command.summary('show the progress of repair, or check every shard');
}
