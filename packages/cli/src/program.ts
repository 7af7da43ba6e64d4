import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { invalidArgument } from '@azimuth/common';
import { ROLES } from '@azimuth/server';
import type { NodeRole } from '@azimuth/server';
import { Command } from 'commander';

import { CliCommand, REMOTE_OPTIONS } from './cli-command';
import type { CliContext } from './cli-context';
import { accessCommand } from './commands/access';
import { auditCommand } from './commands/audit/audit';
import { backupCommand } from './commands/backup';
import { benchCommand } from './commands/bench';
import { bucketCommand, lifecycleCommand } from './commands/buckets/bucket';
import { inventoryCommand } from './commands/buckets/inventory';
import { quotaCommand, rateLimitCommand } from './commands/buckets/limits';
import { recoveryWindowCommand } from './commands/buckets/rewind';
import { notificationCommand } from './commands/buckets/notification';
import { clockCommand } from './commands/clock';
import { completionCommand } from './commands/completion';
import { configCommand } from './commands/config';
import { devCommand } from './commands/dev/dev';
import { explainCommand } from './commands/explain';
import { gameDayCommand } from './commands/game-day';
import { addGatewayOptions, settingsOf } from './commands/gateway-options';
import type { RoleFlags } from './commands/gateway-options';
import { importCommand } from './commands/import';
import { jobsCommand } from './commands/jobs';
import { encryptCommand, kmsCommand } from './commands/kms';
import { cosiCommand, rolloutCommand } from './commands/kubernetes';
import { addMetadataCommands } from './commands/metadata';
import { planCommand } from './commands/plan';
import { lossCommand } from './commands/loss';
import { addRecoverCommand, recoveryCommand } from './commands/recovery';
import { profileCommand } from './commands/profile';
import { repairCommand } from './commands/repair';
import { regionCommand } from './commands/replication/region';
import { addReplicationCommands } from './commands/replication/replication';
import { runServerProcess, serverCommand } from './commands/server';
import { statusCommand } from './commands/status';
import { storageClassCommand } from './commands/storage-class';
import { topologyCommand } from './commands/topology';
import { traceCommand } from './commands/trace';

const BUCKETS = 'Buckets and accounts:';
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
    // Some commands have options of these names for something else.
    .enablePositionalOptions()
    .hook('preAction', refuseIgnoredEndpoint)
    .showHelpAfterError('(see --help)')
    .configureHelp({ showGlobalOptions: true });
  const add = (heading: string, ...commands: readonly Command[]): void => {
    for (const command of commands) program.addCommand(command.helpGroup(heading));
  };
  const scopes = ['zone', 'node', 'disk'] as const;
  add('Run a cluster:', serverCommand(context), devCommand(context));
  add('Run a cluster:', configCommand(context));
  add('Look and test:', statusCommand(context), explainCommand(context), repairCommand(context));
  add('Look and test:', traceCommand(context), benchCommand(context));
  add('Look and test:', planCommand(context), gameDayCommand(context));
  add('Change the cluster:', ...scopes.map((scope) => topologyCommand(scope, context)));
  add(
    'Change the cluster:',
    regionCommand(context),
    profileCommand(context),
    storageClassCommand(context),
    jobsCommand(context),
    clockCommand(context),
    recoveryCommand(context),
    lossCommand(context),
  );
  add('Change the cluster:', backupCommand(context));
  add('Change the cluster:', importCommand(context));
  add(BUCKETS, bucketCommand(context), lifecycleCommand(context));
  add(BUCKETS, quotaCommand(context), rateLimitCommand(context), recoveryWindowCommand(context));
  add(BUCKETS, notificationCommand(context), inventoryCommand(context), auditCommand(context));
  add('Access:', accessCommand(context));
  add('Encryption:', kmsCommand(context), encryptCommand(context));
  add('Kubernetes:', rolloutCommand(context), cosiCommand(context));
  for (const role of ROLES) {
    const command = roleCommand(role, context);
    if (command.commands.length > 0) add('Change the cluster:', command);
    else program.addCommand(command, { hidden: true });
  }
  add('Shell:', completionCommand(program, context));
  return program;
}

/** A command that would act on this machine must not look as if it acted on another. */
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
  // Do not make `--config` a required option: the subcommands of the role would then require it
  // too.
  if (role === 'metadata') {
    addMetadataCommands(command);
    addRecoverCommand(command);
  }
  if (role === 'replication') addReplicationCommands(command);
  return command.action(({ config, exitWithParent, ...flags }: RoleFlags) => {
    if (config === undefined)
      throw invalidArgument(`a ${role} needs its settings`, 'pass them with --config FILE');
    // Null hides AZIMUTH_DATA, which these commands have never read.
    const settings = { ...settingsOf(flags), roles: [role], data: null };
    const sources = { file: config, flags: settings, env: context.env };
    return runServerProcess(context, sources, exitWithParent);
  });
}
