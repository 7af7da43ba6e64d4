import { servesAllData } from '@azimuth/admin';

import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { renderSummary } from '../output/status-text';

export function statusCommand(context: CliContext): CliCommand {
  return new CliCommand('status', context)
    .summary('say whether the cluster is healthy, what it survives, and what to do')
    .description(
      'The first line says whether the cluster is healthy, which failures it survives now, and ' +
        'what to do. The last line is "<N> shards missing". It counts shards to rebuild, corrupt ' +
        'shards that are still referenced, and shards on disks that cannot be read now. Exits ' +
        'with 2 when the cluster cannot serve all data, or when a part of it does not respond.',
    )
    .option('--verbose', 'also show zones, nodes, disks, Raft leaders and the data at risk', false)
    .runs((admin, { verbose }: { verbose: boolean }) =>
      admin.call(
        'GetStatus',
        {},
        {
          text: (status) => renderSummary(status, context.clock.wallMs(), verbose),
          exitCode: (status) =>
            servesAllData(status) && status.keyFaults.length + status.serverFaults.length === 0
              ? 0
              : 2,
        },
      ),
    );
}
