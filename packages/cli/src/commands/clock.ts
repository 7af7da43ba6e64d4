import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { renderTime } from '../output/table';

export function clockCommand(context: CliContext): CliCommand {
  const command = new CliCommand('clock', context);
  command
    .command('accept')
    .summary('declare the present time correct; whatever is due by it then expires')
    .calls('AcceptClock', { text: ({ wallMs }) => `accepted the time ${renderTime(wallMs)}` });
  return command.summary('accept a jump of the clock');
}
