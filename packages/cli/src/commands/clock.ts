import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { renderTime } from '../output/table';

const WARNING = [
  'if it is ahead, locks (COMPLIANCE too), recovery windows and lifecycle rules expire early',
  'if it is behind, new writes and deletions are backdated: their default retention, recovery ' +
    'windows and lifecycle end early after the correction',
  'nothing has changed; if the time is right, run `azimuth cluster clock accept --yes`',
];

export function clockCommand(context: CliContext): CliCommand {
  const command = new CliCommand('clock', context);
  command
    .command('accept')
    .summary('declare the present time correct; whatever is due by it then expires')
    .option('--yes', 'accept the time; without it, nothing changes and the exit code is 2', false)
    .calls('AcceptClock', {
      text: ({ wallMs, isAccepted }) =>
        isAccepted
          ? `accepted the time ${renderTime(wallMs)}`
          : [
              `the clock shows ${renderTime(wallMs)}; compare it with an independent clock`,
              ...WARNING,
            ],
      exitCode: ({ isAccepted }) => (isAccepted ? 0 : 2),
    });
  return command.summary('accept a jump of the clock');
}
