import { describeRegions, failOver, switchOver } from '@azimuth/admin';
import type { InputOf, RecoveryPoint } from '@azimuth/admin';
import { Argument } from 'commander';

import type { AdminSession } from '../../admin-session';
import { CliCommand } from '../../cli-command';
import type { CliContext } from '../../cli-context';
import { numberWhere } from '../../option-parsers';
import { describeBacklog, renderRegions, renderSwitch } from '../../output/region-text';
import { renderTime } from '../../output/table';

interface SwitchValues {
  readonly to: string;
  /** Whether to drain the replication backlog first. Absent for `failback`, which always does. */
  readonly drain?: boolean;
  readonly timeLimit: number;
}

const seconds = numberWhere((value) => value > 0 && value < Infinity, 'write a number of seconds');

export function regionCommand(context: CliContext): CliCommand {
  const region = new CliCommand('region', context)
    .summary('choose the region that takes writes')
    .description(
      'Shows which regions take writes, and moves the writes to another region. A region that ' +
        'takes no writes is passive: it still serves reads and receives copies.',
    );
  region
    .command('status')
    .summary('show which regions take writes, and what has not been copied')
    .forAllRegions()
    .runs(async (admin) => {
      const regions = await describeRegions(await admin.regions());
      await admin.show([regions], () => renderRegions(regions));
    });
  switchCommand(region, 'failover')
    .summary('move the writes to another region')
    .description(
      'Moves the writes to another region at once. The other regions that respond take only copies ' +
        'from then on. The command reports which versions had not arrived. --drain first waits ' +
        'for them, so that nothing is missing; it needs all regions.',
    )
    .option('--drain', 'wait until everything has been copied', false);
  switchCommand(region, 'failback')
    .summary('move the writes back to a region that has returned')
    .description(
      'Waits until the region has received what it missed, then moves the writes to it, so that ' +
        'nothing is missing. The same as `failover --drain`.',
    );
  region
    .command('set')
    .summary('make one region active or passive, without access to the others')
    .addArgument(new Argument('<mode>').choices(['active', 'passive']))
    .option('--from <region>', 'also print the recovery points of the copies from this region')
    .runs(async (admin, { mode, from }: InputOf<'SetRegionMode'> & { from?: string }) => {
      await admin.call(
        'SetRegionMode',
        { mode },
        {
          text: (changed) => `${changed.region} is ${mode}; no other region has changed`,
        },
      );
      if (from === undefined) return;
      await admin.call('ListRecoveryPoints', { from }, { text: (all) => all.map(describePoint) });
    });
  return region;
}

function switchCommand(region: CliCommand, verb: string): CliCommand {
  return region
    .command(verb)
    .forAllRegions()
    .requiredOption('--to <region>', 'region that is to take the writes')
    .option('--time-limit <seconds>', 'give up waiting for copies after this time', seconds, 3_600)
    .runs(switchRegions);
}

async function switchRegions(admin: AdminSession, { to, drain = true, timeLimit }: SwitchValues) {
  const regions = await admin.regions();
  const result = await (drain
    ? switchOver(
        regions,
        { to, timeLimitMs: 1_000 * timeLimit },
        {
          clock: admin.context.clock,
          report(progress) {
            const steps = [progress].flat();
            return admin.show(steps, () =>
              steps.flatMap(({ waitsFor, backlog }) =>
                describeBacklog(waitsFor, to, backlog).slice(0, 1),
              ),
            );
          },
        },
      )
    : failOver(regions, to));
  await admin.show([result], () => renderSwitch(result));
}

function describePoint({ bucket, completeMs }: RecoveryPoint): string {
  if (completeMs === 0) return `${bucket}: no recovery point`;
  return `${bucket}: complete until ${renderTime(completeMs)}`;
}
