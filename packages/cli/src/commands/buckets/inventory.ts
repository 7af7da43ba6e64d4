import { counted } from '@azimuth/common';

import { CliCommand } from '../../cli-command';
import type { CliContext } from '../../cli-context';
import { renderColumns } from '../../output/table';

export function inventoryCommand(context: CliContext): CliCommand {
  const inventory = new CliCommand('inventory', context);
  inventory
    .command('status')
    .summary('show the last result of every inventory')
    .calls('ListInventories', {
      text: (inventories) =>
        renderColumns(inventories, {
          BUCKET: ({ bucket }) => bucket,
          ID: ({ id }) => id,
          ROWS: ({ written }) => written?.rows ?? '-',
          'LAST MANIFEST': ({ written }) => written?.manifest ?? '-',
          PROBLEM: ({ isEnabled, failure }) => (isEnabled ? (failure?.reason ?? '-') : 'disabled'),
        }),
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
