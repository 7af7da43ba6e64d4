import { counted } from '@azimuth/common';

import { CliCommand } from '../../cli-command';
import type { CliContext } from '../../cli-context';
import { renderTable } from '../../output/table';

export function inventoryCommand(context: CliContext): CliCommand {
  const inventory = new CliCommand('inventory', context);
  inventory
    .command('status')
    .summary('show the last result of every inventory')
    .calls('ListInventories', {
      text: (inventories) =>
        renderTable(
          ['BUCKET', 'ID', 'ROWS', 'LAST MANIFEST', 'PROBLEM'],
          inventories.map(({ bucket, id, isEnabled, written, failure }) => [
            bucket,
            id,
            written?.rows ?? '-',
            written?.manifest ?? '-',
            isEnabled ? (failure?.reason ?? '-') : 'disabled',
          ]),
        ),
    });
  inventory
    .command('run <bucket> <id>')
    .summary('let a gateway write an inventory now, and wait for it')
    .calls('RunInventory', {
      text: ({ rows, durationMs, manifest }) =>
        `${counted(rows, 'row')} in ${Math.round(durationMs)} ms: ${manifest}`,
    });
  return inventory.summary('watch inventories, or write one now');
}
