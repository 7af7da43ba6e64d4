import { planRecovery } from '@azimuth/server';

import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { renderRecoveryPlan, renderRecoveryReport } from '../output/recovery-text';
import { ABOVE_EPOCH } from './backup';
import { lossCommand } from './loss';

interface RecoverFlags {
  readonly data?: string;
  readonly join?: string;
  readonly config?: string;
  readonly from?: readonly string[];
  readonly aboveEpoch?: number;
  readonly yes: boolean;
}

export function addRecoverCommand(role: CliCommand): void {
  const { context } = role;
  const command = role
    .command('recover')
    .summary('go on from the replica of one stopped server, when most metadata nodes are lost')
    .description(
      'Makes the replica of this stopped server the only voter. Changes that only the lost nodes ' +
        'had are lost. Without --yes, it shows the plan and exits with 2. It refuses while a ' +
        'metadata node responds. See docs/operations/recovery.md.',
    )
    .option('--data <dir>', 'data directory of the server')
    .option('--join <servers>', 'more servers to probe, as HOST[:PORT],…')
    .option(
      '--from <dirs...>',
      'metadata directories of other stopped servers, for the index groups that this one lacks',
    )
    .option(...ABOVE_EPOCH)
    .option('--yes', 'carry the plan out', false)
    .json();
  command.action(async () => {
    const {
      data,
      join,
      config: file,
      aboveEpoch,
      from,
      yes,
    } = command.optsWithGlobals<RecoverFlags>();
    const plan = await planRecovery({ file, flags: { data, join }, env: context.env }, context, {
      aboveEpoch,
      from,
    });
    const lines = yes ? await plan.confirm() : ['nothing has changed; to recover, add --yes'];
    const text = (): string[] => [...renderRecoveryPlan(plan), '', ...lines];
    await command.show([{ plan, isDone: yes, lines }], text, true);
    context.setExitCode(yes ? 0 : 2);
  });
}

export function recoveryCommand(context: CliContext): CliCommand {
  const command = new CliCommand('recovery', context);
  command
    .command('report')
    .summary('show what the latest recovery or restore has lost')
    .json()
    .calls('ReportRecovery', { text: renderRecoveryReport });
  command
    .command('finish')
    .summary('accept the loss, and let the cluster delete shards again')
    .description(
      'Ends the hold on deletions. The shards of the objects that were lost are then deleted, so ' +
        'a newer replica or backup that turns up later cannot bring these objects back.',
    )
    .option('--resume-import', 'confirm that the import in the metadata had not ended', false)
    .calls('FinishRecovery', {
      text: ({ wasHeld }) => (wasHeld ? 'the cluster deletes shards again' : 'there was no hold'),
    });
  command.addCommand(lossCommand(context));
  return command.summary('see what a recovery, a restore or failed disks have lost, and accept it');
}
