import type { InputOf, ResultOf } from '@azimuth/admin';
import { formatAddress, parseAddress } from '@azimuth/common';
import type { MetadataNodeAddress } from '@azimuth/records';
import { InvalidArgumentError } from 'commander';

import type { Output } from '../admin-session';
import type { CliCommand } from '../cli-command';
import { positive } from '../option-parsers';
import { renderColumns } from '../output/table';

type Change = InputOf<'ChangeMetadataNodes'>;

interface ReplaceValues extends Pick<Change, 'dryRun' | 'wait'> {
  readonly node: string;
  readonly with: string;
  readonly zone: string;
  readonly address: ReturnType<typeof requireAddress>;
}

const CHANGE: Output<'ChangeMetadataNodes'> = {
  progress: (line) => line,
  text: ({ isDone }) => (isDone ? 'done' : []),
};

/** Adds `azimuth metadata list|add|remove|replace|transfer|split|skip`. */
export function addMetadataCommands(role: CliCommand): void {
  role
    .command('list')
    .description('list the metadata nodes and the Raft groups that they hold and lead')
    .calls('ListMetadataNodes', { text: renderNodes });
  changeCommand(role, 'add')
    .description(
      'add running nodes whose setting `whenEmpty` is `join`; all become voters in one step',
    )
    .requiredOption(
      '--node <name=zone@host:port>',
      'node to add; repeat the option for more nodes',
      collectNode,
    )
    .option(
      '--index-host',
      'the nodes take a share of the index groups, and do not vote in root',
      false,
    )
    .calls('ChangeMetadataNodes', { ...CHANGE, fields: { node: 'add' } });
  changeCommand(role, 'remove <node...>')
    .description('remove nodes: they stop voting, and the cluster forgets them')
    .calls('ChangeMetadataNodes', { ...CHANGE, fields: { node: 'remove' } });
  changeCommand(role, 'replace')
    .description('replace a lost node with a new node that has an empty directory')
    .argument('<node>', 'node to remove; it need not run')
    .requiredOption(
      '--with <name>',
      'name of the new node; no metadata node may have used it before',
    )
    .requiredOption('--zone <zone>', 'zone of the new node')
    .requiredOption(
      '--address <host:port>',
      'address of the new node, with its rpcPort',
      requireAddress,
    )
    .runs((admin, { node, with: nodeId, zone, address, ...switches }: ReplaceValues) => {
      const change = { add: [{ nodeId, zone, ...address }], remove: [node], ...switches };
      return admin.call('ChangeMetadataNodes', change, CHANGE);
    });
  role
    .command('transfer')
    .description(
      'move Raft leaders out of a zone or node before maintenance, or allow them there again',
    )
    .option('--dry-run', 'show what would happen; change nothing', false)
    .option('--out-of-zone <zone>', 'nodes of this zone may not lead')
    .option('--out-of-node <node>', 'this node may not lead')
    .option('--back-to-zone <zone>', 'nodes of this zone may lead again')
    .option('--back-to-node <node>', 'this node may lead again')
    .calls('TransferLeaders', { text: ({ lines }) => lines });
  role
    .command('split')
    .description('split index groups until there are this many; they never merge again')
    .requiredOption('--to <groups>', 'number of index groups, up to 64', positive)
    .option('--dry-run', 'show the next split, or what it waits for; change nothing', false)
    .option('--no-wait', 'do not wait until the cluster has all groups')
    .calls('SplitIndexGroups', CHANGE);
  role
    .command('skip')
    .description(
      'make all replicas of a halted Raft group skip the log entry that they cannot apply',
    )
    .argument('<group>', 'Raft group, as `azimuth status --verbose` names it')
    .argument('<index>', 'index of the entry', positive)
    .option('--all', 'also skip the entries after it that fail with the same error', false)
    .calls('SkipLogEntry', {
      progress: ({ index, group, command }) => `skipped entry ${index} of ${group}: ${command}`,
    });
}

function changeCommand(role: CliCommand, usage: string): CliCommand {
  return role
    .command(usage)
    .option(
      '--dry-run',
      'show what would happen, or why the change is refused; change nothing',
      false,
    )
    .option('--no-wait', 'do not wait until every group has its new voters');
}

function renderNodes(nodes: ResultOf<'ListMetadataNodes'>): string[] {
  return renderColumns(nodes, {
    NODE: ({ nodeId }) => nodeId,
    ZONE: ({ zone }) => zone,
    ADDRESS: formatAddress,
    STATE: ({ state }) => state,
    REACHABLE: ({ isReachable }) => (isReachable ? 'yes' : 'no'),
    'MAY LEAD': ({ mayLead }) => (mayLead ? 'yes' : 'no'),
    LEADS: ({ leads }) => leads.join(' ') || '-',
    ...(nodes.some(({ groups }) => groups !== undefined) && { HOLDS: renderGroups }),
  });
}

/** Lists a node's Raft groups. `+` marks a replica being added, and `-` one being removed. */
function renderGroups({ groups = [], votesIn }: ResultOf<'ListMetadataNodes'>[number]): string {
  const held = votesIn.map((group) =>
    group === 'root' || groups.includes(group) ? group : `-${group}`,
  );
  const arriving = groups.filter((group) => !votesIn.includes(group)).map((group) => `+${group}`);
  return [...held, ...arriving].join(' ') || '-';
}

function collectNode(
  text: string,
  previous: readonly MetadataNodeAddress[] = [],
): readonly MetadataNodeAddress[] {
  const [, nodeId = '', zone = '', address = ''] = /^([^=]+)=([^@]+)@(.+)$/.exec(text) ?? [];
  if (nodeId === '') throw new InvalidArgumentError('write name=zone@host:port');
  return [...previous, { nodeId, zone, ...requireAddress(address) }];
}

function requireAddress(text: string): { host: string; port: number } {
  const address = parseAddress(text);
  if (address === null) throw new InvalidArgumentError('write host:port or [IPv6]:port');
  return address;
}
