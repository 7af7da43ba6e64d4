import { servesAllData } from '@azimuth/admin';
import type { ResultOf } from '@azimuth/admin';

import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { HOLD_LINE } from '../output/recovery-text';
import { renderStatus } from '../output/status-text';

export function statusCommand(context: CliContext): CliCommand {
  return new CliCommand('status', context)
    .summary('show zones, nodes, disks, Raft leaders and missing shards')
    .description(
      'Shows zones, nodes, disks, Raft leaders, placement groups and the repair work, which ' +
        'failures the cluster can survive now, and which data is at risk and why. The last line ' +
        'is "<N> shards missing". It counts shards to rebuild, corrupt shards that are still ' +
        'referenced, and shards on disks that cannot be read now. Exits with 2 when the ' +
        'cluster cannot serve all data, or when a part of it does not answer.',
    )
    .json()
    .calls('GetStatus', {
      text: (status) => [
        ...faultsOf(status),
        ...(status.isDeletionHeld ? [HOLD_LINE] : []),
        ...status.pausedJobs.map((name) => `the job ${name} is paused; see \`azimuth jobs\``),
        ...renderStatus(status, context.clock.wallMs(), status.lifecycle ?? [], status.backup),
      ],
      exitCode: (status) => (servesAllData(status) && faultsOf(status).length === 0 ? 0 : 2),
    });
}

function faultsOf({ keyFaults, serverFaults }: ResultOf<'GetStatus'>): string[] {
  return [...keyFaults, ...serverFaults];
}
