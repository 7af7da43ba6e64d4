import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { invalidArgument } from '@azimuth/common';
import type { NodeRole } from '@azimuth/server';
import { Command } from 'commander';

import { CliCommand, REMOTE_OPTIONS } from './cli-command';
import type { CliContext } from './cli-context';
import { accessCommand } from './commands/access';
import { auditCommand } from './commands/audit/audit';
import { backupCommand } from './commands/backup';
import { bucketCommand } from './commands/buckets/bucket';
import { clusterCommand } from './commands/cluster';
import { completionCommand } from './commands/completion';
import { configCommand } from './commands/config';
import { devCommand } from './commands/dev/dev';
import { addGatewayOptions, settingsOf } from './commands/gateway-options';
import type { RoleFlags } from './commands/gateway-options';
import { importCommand } from './commands/import';
import { jobsCommand } from './commands/jobs';
import { kmsCommand } from './commands/kms';
import { cosiCommand } from './commands/kubernetes';
import { addMetadataCommands } from './commands/metadata';
import { addRecoverCommand, recoveryCommand } from './commands/recovery';
import { regionCommand } from './commands/replication/region';
import { addReplicationCommands } from './commands/replication/replication';
import { runServerProcess, serverCommand } from './commands/server';
import { statusCommand } from './commands/status';
import { topologyCommand } from './commands/topology';

const ROLE_SUMMARY: Readonly<Record<NodeRole, string>> = {
  gateway: 'run a gateway, which serves S3 over HTTP',
  metadata: 'list, change and recover the metadata nodes',
  storage: 'run a storage node, which keeps shards on disks',
  curator: 'run a curator, which repairs, re-stripes and deletes blobs in the background',
  replication: 'set up, watch and verify the copies in other regions',
};

/** Creates the command line program. */
export function createProgram(context: CliContext): Command {
  const program = new Command('azimuth')
    .description(
      'Azimuth is an S3-compatible object store that loses no data when a whole zone fails.',
    )
    .version(ownVersion(), '--version', 'print the version')
    .option(...REMOTE_OPTIONS.endpoint)
    .option(...REMOTE_OPTIONS.profile)
    // Parse global options only before the command name, as commands have their own `--endpoint`.
    .enablePositionalOptions()
    .hook('preAction', refuseIgnoredEndpoint)
    .showHelpAfterError('(see --help)')
    .configureHelp({ showGlobalOptions: true });
  const add = (heading: string, ...commands: readonly Command[]): void => {
    for (const command of commands) program.addCommand(command.helpGroup(heading));
  };
  const scopes = ['zone', 'node', 'disk'] as const;
  add('Run a cluster:', serverCommand(context), devCommand(context), configCommand(context));
  add('Operate:', statusCommand(context), clusterCommand(context), jobsCommand(context));
  add('Topology:', ...scopes.map((scope) => topologyCommand(scope, context)));
  add('Topology:', roleCommand('metadata', context));
  add('Data:', bucketCommand(context), importCommand(context));
  add('Disaster recovery:', backupCommand(context), recoveryCommand(context));
  add('Disaster recovery:', roleCommand('replication', context), regionCommand(context));
  add('Security:', accessCommand(context), auditCommand(context), kmsCommand(context));
  add('Shell:', completionCommand(program, context));
  for (const role of ['gateway', 'storage', 'curator'] as const)
    program.addCommand(roleCommand(role, context), { hidden: true });
  program.addCommand(cosiCommand(context), { hidden: true });
  return program;
}

/** Rejects a global `--endpoint` or `--profile` on a command that only acts locally. */
function refuseIgnoredEndpoint(program: Command, command: Command): void {
  if (Object.keys(program.opts()).length === 0) return;
  if (command instanceof CliCommand && command.takesEndpoint) return;
  throw invalidArgument(`${command.name()} does not work through an endpoint`, 'see its --help');
}

function ownVersion(): string {
  const manifest = readFileSync(join(__dirname, '../../../package.json'), 'utf8');
  return (JSON.parse(manifest) as { version: string }).version;
}

/** `azimuth ROLE --config FILE` is an alias of `azimuth server --roles ROLE --config FILE`. */
function roleCommand(role: NodeRole, context: CliContext): Command {
  const command = new CliCommand(role, context)
    .description(ROLE_SUMMARY[role])
    .option('--config <file>', 'JSON file with the settings; AZIMUTH_* variables override it')
    .option('--exit-with-parent', 'stop when standard input ends', false);
  if (role === 'gateway') addGatewayOptions(command);
  // `--config` is not a required option, because the role's subcommands would inherit that.
  if (role === 'metadata') {
    addMetadataCommands(command);
    addRecoverCommand(command);
  }
  if (role === 'replication') addReplicationCommands(command);
  return command.action(({ config, exitWithParent, ...flags }: RoleFlags) => {
    if (config === undefined)
      throw invalidArgument(`a ${role} needs its settings`, 'pass them with --config FILE');
    // `data: null` overrides AZIMUTH_DATA: a single role runs without a server data directory.
    const settings = { ...settingsOf(flags), roles: [role], data: null };
    const sources = { file: config, flags: settings, env: context.env };
    return runServerProcess(context, sources, exitWithParent);
  });
}
