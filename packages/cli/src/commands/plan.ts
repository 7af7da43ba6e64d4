import { DEFAULT_CONDITIONS, planLayouts, planRequest } from '@azimuth/admin';
import type { PlanInput } from '@azimuth/admin';
import { liveNodes } from '@azimuth/game-day';

import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { devRegionsIn } from '../cluster-location';
import type { ClusterLocation } from '../cluster-location';
import { bytesOf, numberWhere, positive } from '../option-parsers';
import { renderPlan } from '../output/plan-text';

interface PlanValues extends Omit<PlanInput, 'profiles' | 'conditions'> {
  readonly diskSize?: number;
  readonly erasureProfile: string[];
  readonly set: string[];
  readonly repairSpeed?: number;
}

const part = numberWhere(
  (value) => value > 0 && value <= 1,
  'write a number above 0 and at most 1',
);
const bytes = numberWhere(
  (value) => value > 0,
  'write a size such as 16TB, 8TiB or 100000000',
  bytesOf,
);

export function planCommand(context: CliContext): CliCommand {
  const command = new CliCommand('plan', context);
  return command
    .summary('compare profiles: durability, availability, overhead and repair time')
    .description(
      'Compares profiles for the machines that you describe, or for those of a running cluster. ' +
        'For each profile it computes the annual durability with and without the loss of a zone, ' +
        'the availability, the overhead, repair times and the bytes between zones. ' +
        'docs/durability-model.md has the formulas and the sources of the assumptions.',
    )
    .option('--data <dir>', 'use the machines of this server or development cluster')
    .option('--region <name>', 'region of the development cluster (default: the first)')
    .option('--config <file>', 'use the machines of the cluster that these admin settings name')
    .option('--zones <count>', 'zones (default: 3)', positive)
    .option('--nodes-per-zone <count>', 'storage nodes in each zone (default: 3)', positive)
    .option('--disks-per-node <count>', 'disks in each node (default: 4)', positive)
    .option(
      '--disk-size <size>',
      'size of one disk: 16TB, 8TiB or a number of bytes (default: 16TB)',
      bytes,
    )
    .option('--fill <part>', 'used fraction of the disks (default: 0.7)', part)
    .option('--voters <count>', 'metadata voters (default: 3)', positive)
    .option(
      '--erasure-profile <k+m...>',
      'profiles to compare (default: common profiles that fit)',
      [],
    )
    .option('--repair-speed <size>', 'bytes that the cluster rebuilds per second: 200MB', bytes)
    .option(
      '--measure-seconds <count>',
      'with --data: time to measure the speed of running repairs; 0 does not measure',
      (text) => (text === '0' ? 0 : positive(text)),
      5,
    )
    .option(
      '--set <name=value...>',
      `other conditions: ${Object.keys(DEFAULT_CONDITIONS).join(', ')}`,
      [],
    )
    .json()
    .runs(async (admin, { diskSize, erasureProfile, set, repairSpeed, ...rest }: PlanValues) => {
      const sizes = { diskBytes: diskSize, repairBytesPerSecond: repairSpeed };
      const input = { ...rest, ...sizes, profiles: erasureProfile, conditions: set };
      const { data, config } = command.opts<ClusterLocation>();
      // Query a cluster only for an explicit flag, never because of an environment variable.
      const isRemote = ['endpoint', 'profile'].some(
        (name) => command.getOptionValueSourceWithGlobals(name) === 'cli',
      );
      const plan =
        (data ?? config) === undefined && !isRemote
          ? planLayouts(planRequest(input))
          : planLayouts(
              await admin.call('GetPlanRequest', { ...input, ...curatorsIn(data, context) }),
            );
      await admin.show([plan], () => renderPlan(plan));
    });
}

/** The admin URLs of a development cluster's curators. Other clusters do not list them. */
function curatorsIn(data: string | undefined, context: CliContext): Pick<PlanInput, 'curatorUrls'> {
  if (data === undefined) return {};
  const nodes = devRegionsIn(data, context).flatMap(liveNodes);
  return { curatorUrls: nodes.filter(({ role }) => role === 'curator').map(({ admin }) => admin) };
}
