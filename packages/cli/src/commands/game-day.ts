import { collectStatus, failOver, PrivilegedSession, switchOver } from '@azimuth/admin';
import type { ClusterAccess, RegionAccess, StepOf } from '@azimuth/admin';
import { silentLogger } from '@azimuth/common';
import { runDeployedGameDay, runGameDay, scenarioNames } from '@azimuth/game-day';
import type {
  ClusterInspector,
  DeployedCluster,
  GameDayContext,
  GameDayPlan,
  RegionSwitch,
} from '@azimuth/game-day';
import { openCluster, rootCredentialsOf } from '@azimuth/server';
import { InvalidArgumentError } from 'commander';

import { AdminSession } from '../admin-session';
import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { regionsIn, settingsAt } from '../cluster-location';
import { podApi } from '../kubernetes/kubernetes-api';
import { PodFaults } from '../kubernetes/pod-faults';
import { positive } from '../option-parsers';
import { PAIRED_BUCKET } from '../region-pair';

const CLIENTS = 16;
const CLIENTS_MAX = 256;
const FAIL_BACK_SECONDS_MAX = 300;

interface GameDayFlags extends Omit<GameDayPlan, 'scenarios'> {
  readonly scenario?: readonly string[];
  readonly all: boolean;
  readonly kubernetes: boolean;
  readonly json: boolean;
}

export function gameDayCommand(context: CliContext): CliCommand {
  return new CliCommand('gameday', context)
    .summary('inject faults into a test cluster and check its guarantees')
    .description(
      'Injects faults into a development cluster while clients write, read, delete and list ' +
        'objects. Then it checks that the responses are linearizable, that every body matches its ' +
        'ETag, that no shard is missing, and that requests failed no longer than a zone loss ' +
        'allows. Exits with 1 when a check fails. ' +
        `Scenarios: ${scenarioNames().join(', ')}.`,
    )
    .option('--data <dir>', 'directory of a running development cluster', '.azimuth')
    .option(
      '--kubernetes',
      'test the Helm release of this controller pod: calm, zone-kill, zone-freeze',
      false,
    )
    .option('--scenario <name...>', 'scenarios to run; a+b runs two at the same time')
    .option('--all', 'run every scenario and pair, except those that fill or destroy disks', false)
    .option(
      '--seconds <count>',
      'duration of the workload before, during and after each fault',
      positive,
      15,
    )
    .option(
      '--clients <count>',
      `number of parallel clients, at most ${CLIENTS_MAX}`,
      clientCount,
      CLIENTS,
    )
    .option(
      '--operations <count>',
      'repeat the scenarios until this many operations are checked',
      positive,
    )
    .option('--seed <number>', 'seed of all random choices (default: random)', positive)
    .option('--report <dir>', 'directory for report.md, report.json and timeline.svg')
    .option('--resume', 'run only the scenarios that the report in --report lacks', false)
    .json('print a JSON document for the start and for each scenario')
    .action(async (flags: GameDayFlags) => {
      const release = flags.kubernetes ? releaseOf(context) : null;
      const data = (flags.kubernetes ? context.env['AZIMUTH_DATA'] : undefined) ?? flags.data;
      const plan = { ...flags, scenarios: flags.all ? null : (flags.scenario ?? ['zone-kill']) };
      const hasPassed = await withGameDayContext({ data, json: flags.json }, context, (tools) =>
        release === null ? runGameDay(plan, tools) : runDeployedGameDay(release, plan, tools),
      );
      if (!hasPassed) context.setExitCode(1);
    });
}

function releaseOf(context: CliContext): DeployedCluster {
  const { env, clock } = context;
  const { POD_NAME: pod = '', AZIMUTH_ENDPOINT: url = '' } = env;
  return {
    faults: new PodFaults(podApi(env), pod, clock),
    endpoint: { ...rootCredentialsOf({ env }, context), url },
  };
}

/**
 * Runs `work` with the tools for a game day (a fault injection exercise). Admin operations run in
 * this process, because any server may be killed, frozen or cut off.
 */
export async function withGameDayContext<Result>(
  { data, json }: { readonly data: string; readonly json: boolean },
  context: CliContext,
  work: (tools: GameDayContext) => Promise<Result>,
): Promise<Result> {
  const cluster = await openCluster(settingsAt({ data }, context), context);
  const admin = new PrivilegedSession(cluster, { logger: silentLogger });
  const output = new AdminSession(context, [], json);
  return work({
    ...context,
    inspector: inspectorOf(cluster, admin),
    regions: regionSwitchOf(data, context),
    show: (document, lines) => void output.show([document], () => lines),
  }).finally(() => admin.close());
}

function inspectorOf(cluster: ClusterAccess, admin: PrivilegedSession): ClusterInspector {
  return {
    status: () => collectStatus(cluster),
    explain: ({ bucket, key }) => admin.call('ExplainObject', { bucket, key }),
    map: (timeoutMs) => cluster.map(timeoutMs),
    health: async () => (await admin.call('GetStatus', {})).health,
    acceptLoss: async () => {
      const lost: StepOf<'AcceptLoss'>[] = [];
      await admin.call(
        'AcceptLoss',
        { yes: true },
        { onProgress: (steps) => void lost.push(...steps) },
      );
      return lost;
    },
    removeDisk: (name) => admin.call('RemoveFromTopology', { scope: 'disk', name }),
    split: (order) => admin.call('SplitIndexGroups', order),
  };
}

function regionSwitchOf(data: string, context: CliContext): RegionSwitch {
  const inRegions = <Result>(work: (regions: readonly RegionAccess[]) => Promise<Result>) =>
    new AdminSession(context, regionsIn(data, context), true).use(async (all) =>
      work(await all.regions()),
    );
  return {
    bucket: PAIRED_BUCKET,
    backlog: (from, to) =>
      new AdminSession(context, [{ data, region: from }]).use(
        async (source) => (await source.call('GetRegionBacklog', { to })).versions,
      ),
    failOver: async (to) => {
      const { former } = await inRegions((regions) => failOver(regions, to));
      return former.reduce((sum, { backlog }) => sum + (backlog?.versions ?? NaN), 0);
    },
    failBack: async (to) => {
      const order = { to, timeLimitMs: 1_000 * FAIL_BACK_SECONDS_MAX };
      const tools = { clock: context.clock, report: () => Promise.resolve() };
      await inRegions((regions) => switchOver(regions, order, tools));
    },
  };
}

function clientCount(text: string): number {
  const value = positive(text);
  if (value <= CLIENTS_MAX) return value;
  throw new InvalidArgumentError(`write at most ${CLIENTS_MAX}`);
}
