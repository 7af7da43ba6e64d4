import { NO_FAULTS } from '@azimuth/common';
import type { Faults } from '@azimuth/common';
import {
  ADDABLE_ROLES,
  CONTROL_ACTIONS,
  readClusterDocument,
  sendControl,
} from '@azimuth/game-day';
import type { AddableRole, ControlAction } from '@azimuth/game-day';
import { InvalidArgumentError, Option } from 'commander';

import { CliCommand } from '../../cli-command';
import type { CliContext } from '../../cli-context';
import { numberWhere } from '../../option-parsers';

const ACTION_SUMMARY: Readonly<Record<ControlAction, string>> = {
  kill: 'kill its processes with SIGKILL; they stay stopped until you start them',
  freeze: 'stop its processes with SIGSTOP; they keep their connections but do not respond',
  thaw: 'continue its frozen processes with SIGCONT',
  start: 'start its stopped processes and wait until they are ready',
  separate: 'move its gateway, curator or replication worker into a server of its own',
};
const NODE_NAMES = 'names from cluster.json: a-storage-1, …';

const amount = numberWhere(
  (value) => value >= 0 && value < Infinity,
  'write a number of 0 or more',
);
const offset = numberWhere(Number.isSafeInteger, 'write an integer');

interface Target {
  readonly data: string;
  readonly region: string | null;
}

interface LinkValues {
  readonly from: string;
  readonly to: string;
  readonly cut: boolean;
  readonly delay: number;
  readonly limit?: number;
  readonly loss: number;
  readonly oneWay: boolean;
}

interface FaultValues {
  readonly node: string[];
  readonly diskDelay: number;
  readonly diskFull: boolean;
  readonly diskErrors: Faults['diskErrors'];
  readonly clock: number;
}

/** Returns `azimuth dev zone|node|link|fault`. */
export function controlCommands(context: CliContext): readonly CliCommand[] {
  const [zone, node] = [actionCommands('zone', context), actionCommands('node', context)];
  addNodeCommands(node);
  return [zone, node, linkCommand(context), faultCommand(context)];
}

function actionCommands(scope: 'zone' | 'node', context: CliContext): CliCommand {
  const group = new CliCommand(scope, context)
    .summary(`kill, freeze, thaw or start a ${scope}`)
    .description(`Kills, freezes, thaws or starts a ${scope} of a running development cluster.`);
  for (const action of CONTROL_ACTIONS) {
    const command = group
      .command(action)
      .description(`${action} a ${scope}: ${ACTION_SUMMARY[action]}`)
      .argument(`<${scope}...>`, scope === 'zone' ? 'a, b, c, …' : NODE_NAMES);
    controls(command, async ({ data, region }, values: Record<typeof scope, string[]>) => {
      const nodes = await sendControl(data, { action, scope, names: values[scope], region });
      return [`${action}: ${nodes.join(', ')}`];
    });
  }
  return group;
}

function addNodeCommands(group: CliCommand): void {
  const add = group
    .command('add')
    .description(
      'Starts one more node with a new name. A storage node joins the cluster by itself. A ' +
        'metadata node joins with `azimuth metadata add` or `azimuth metadata replace`.',
    )
    .addOption(
      new Option('--role <role>', 'role of the new node')
        .choices(ADDABLE_ROLES)
        .makeOptionMandatory(),
    )
    .requiredOption('--zone <zone>', 'zone of the new node', parseZone);
  controls(add, async ({ data, region }, { role, zone }: { role: AddableRole; zone: string }) =>
    describe({ data, region }, await sendControl(data, { action: 'add-node', role, zone, region })),
  );
  const remove = group
    .command('remove')
    .description(
      'Kills a node forever; it never starts again. First remove it from the cluster, with ' +
        '`azimuth metadata remove`, or with `azimuth node drain` and `azimuth node remove`.',
    )
    .argument('<node>', 'name from cluster.json');
  controls(remove, async ({ data, region }, { node: name }: { node: string }) => {
    await sendControl(data, { action: 'remove-node', name, region });
    return [`removed: ${name}`];
  });
}

function linkCommand(context: CliContext): CliCommand {
  const group = new CliCommand('link', context)
    .summary('cut, delay or limit links between zones or nodes')
    .description('Changes the links of a development cluster that runs with --links.');
  const set = group
    .command('set')
    .description(
      'set faults on the link between two zones or nodes; without options, repair the link',
    )
    .argument('<from>', 'a zone or a node')
    .argument('<to>', 'a zone or a node')
    .option('--cut', 'drop all packets; both sides keep their connections', false)
    .option('--delay <ms>', 'delay in each direction', amount, 0)
    .option('--limit <bytes>', 'bytes per second for each connection', amount)
    .option('--loss <rate>', 'fraction of lost packets, from 0 to 1', amount, 0)
    .option('--one-way', 'only in the direction from the first to the second', false);
  controls(set, async ({ data, region }, values: LinkValues) => {
    const { from, to, cut: isCut, delay: delayMs, limit = null, loss: lossRate } = values;
    const rule = { isCut, delayMs, bytesPerSecond: limit, lossRate };
    const there = { from, to, rule };
    const rules = values.oneWay ? [there] : [there, { from: to, to: from, rule }];
    await sendControl(data, { action: 'set-links', rules, region });
    return [`${from} -> ${to}: ${JSON.stringify(rule)}`];
  });
  controls(group.command('heal').description('repair all links'), async ({ data, region }) => {
    await sendControl(data, { action: 'heal-links', region });
    return ['all links are repaired'];
  });
  return group;
}

function faultCommand(context: CliContext): CliCommand {
  const errors = ['none', 'read', 'write', 'all'];
  const command = new CliCommand('fault', context)
    .summary('make disks slow, full or failing, or clocks wrong')
    .description(
      'Injects faults into nodes of a cluster that runs with --faults. Without options, ends them.',
    )
    .argument('<node...>', NODE_NAMES)
    .option('--disk-delay <ms>', 'delay of every disk access', amount, 0)
    .option('--disk-full', 'make writes fail with ENOSPC', false)
    .choice('--disk-errors <kind>', 'disk accesses that fail with EIO', errors, 'none')
    .option('--clock <ms>', 'offset of the wall clock', offset, 0);
  return controls(command, async ({ data, region }, { node: names, ...values }: FaultValues) => {
    const faults: Faults = {
      diskDelayMs: values.diskDelay,
      isDiskFull: values.diskFull,
      diskErrors: values.diskErrors,
      wallOffsetMs: values.clock,
    };
    await sendControl(data, { action: 'set-faults', names, faults, region });
    const isNone = JSON.stringify(faults) === JSON.stringify(NO_FAULTS);
    return [`${names.join(', ')}: ${isNone ? 'no faults' : JSON.stringify(faults)}`];
  });
}

/** Adds the shared options to an `azimuth dev` subcommand, which then prints `control`'s result. */
function controls(
  command: CliCommand,
  control: (target: Target, values: never) => Promise<readonly string[]>,
): CliCommand {
  return command
    .option('--data <dir>', 'directory of the running cluster')
    .option('--region <name>', 'region (default: the first)')
    .json()
    .action(async () => {
      // Include the parent's options: `azimuth dev` also defines `--data`, and consumes it.
      const { data, region = null } = command.optsWithGlobals<{ data: string; region?: string }>();
      const lines = await control({ data, region }, command.values() as never);
      const isJson = command.opts<{ json: boolean }>().json;
      for (const line of isJson ? [JSON.stringify({ lines })] : lines) command.context.print(line);
    });
}

/** Describes newly started nodes. For a metadata node, adds the command that makes it a member. */
function describe({ data, region }: Target, nodes: readonly string[]): string[] {
  const { regions } = readClusterDocument(data);
  const own = regions.find(({ name }) => name === region) ?? regions[0];
  return (own?.processes ?? [])
    .filter(({ node }) => nodes.includes(node))
    .map(({ node, id, zone, role, rpc = '' }) =>
      role === 'metadata'
        ? `${node} runs; add it to the cluster with ` +
          `azimuth metadata add --data ${data} --node ${id}=${zone}@${rpc}`
        : `${node} runs in zone ${zone}`,
    );
}

function parseZone(text: string): string {
  if (/^[a-z0-9][a-z0-9-]{0,30}$/.test(text)) return text;
  throw new InvalidArgumentError('write letters, digits and hyphens');
}
