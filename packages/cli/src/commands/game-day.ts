import { callOperation, ClusterRegion, collectStatus } from '@azimuth/admin';
import type { InputOf, OperationName, StepOf } from '@azimuth/admin';
import { runDeployedGameDay, runGameDay, scenarioNames } from '@azimuth/game-day';
import type {
  ClusterInspector,
  DeployedCluster,
  GameDayContext,
  GameDayPlan,
  RegionSwitch,
} from '@azimuth/game-day';
import { podApi, PodFaults } from '@azimuth/kubernetes';
import { rootCredentialsOf } from '@azimuth/server';
import { InvalidArgumentError } from 'commander';

import { AdminSession } from '../admin-session';
import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { regionLocations } from '../open-cluster';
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
        'objects. Then it checks that the answers are linearizable, that every body matches its ' +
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
    .action((flags: GameDayFlags) => {
      const release = flags.kubernetes ? releaseOf(context) : null;
      const data = flags.kubernetes ? context.env['AZIMUTH_DATA'] : flags.data;
      return new AdminSession(context, [{ data }], flags.json).use(async (admin) => {
        const plan = { ...flags, scenarios: flags.all ? null : (flags.scenario ?? ['zone-kill']) };
        const tools = gameDayContext(admin, flags.data, context);
        const hasPassed = await (release === null
          ? runGameDay(plan, tools)
          : runDeployedGameDay(release, plan, tools));
        if (!hasPassed) context.setExitCode(1);
      });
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

export function gameDayContext(
  admin: AdminSession,
  data: string,
  context: CliContext,
): GameDayContext {
  const { cluster } = admin;
  const inspector: ClusterInspector = {
    status: () => collectStatus(cluster),
    explain: ({ bucket, key }) => admin.call('ExplainObject', { bucket, key }),
    map: (timeoutMs) => cluster.map(timeoutMs),
    health: async () => (await admin.call('GetStatus', {})).health,
    acceptLoss: async () => {
      const lost: StepOf<'AcceptLoss'>[] = [];
      await callOperation(
        cluster,
        'AcceptLoss',
        { yes: true },
        { onProgress: (steps) => void lost.push(...steps) },
      );
      return lost;
    },
    removeDisk: (name) => admin.call('RemoveFromTopology', { scope: 'disk', name }),
    split: (order) => admin.call('SplitIndexGroups', order),
  };
  const inRegions = <Name extends OperationName>(name: Name, input: InputOf<Name>) =>
    new AdminSession(context, regionLocations({ data })).use((all) => all.call(name, input));
  const regions: RegionSwitch = {
    bucket: PAIRED_BUCKET,
    backlog: (from, to) =>
      new AdminSession(context, [{ data, region: from }]).use(
        async (source) => (await new ClusterRegion(source.cluster).backlog(to)).versions,
      ),
    failOver: async (to) => {
      const { former } = await inRegions('FailOver', { to });
      return former.reduce((sum, { backlog }) => sum + (backlog?.versions ?? NaN), 0);
    },
    failBack: async (to) => {
      await inRegions('SwitchOver', { to, timeLimitSeconds: FAIL_BACK_SECONDS_MAX });
    },
  };
  const show: GameDayContext['show'] = (document, lines) =>
    void admin.show([document], () => lines);
  return { ...context, inspector, regions, show };
}

function clientCount(text: string): number {
  const value = positive(text);
  if (value <= CLIENTS_MAX) return value;
  throw new InvalidArgumentError(`write at most ${CLIENTS_MAX}`);
}
