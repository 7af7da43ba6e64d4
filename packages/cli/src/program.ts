import { ownProcess } from '@azimuth/clients';
import { StoreError } from '@azimuth/common';
import { checkSettingNames, ROLES, startRole } from '@azimuth/server';
import type { NodeRole } from '@azimuth/server';
import { Command } from 'commander';

import { bucketCommand } from './commands/bucket';
import { devCommand } from './commands/dev';
import type { CliContext } from './cli-context';
import { explainCommand } from './commands/explain';
import { gameDayCommand } from './commands/game-day';
import { addGatewayOptions, settingsOf } from './commands/gateway-options';
import type { RoleFlags } from './commands/gateway-options';
import { encryptCommand, kmsCommand } from './commands/kms';
import { cosiCommand, rolloutCommand } from './commands/kubernetes';
import { lifecycleCommand } from './commands/lifecycle';
import { addMetadataCommands } from './commands/metadata';
import { planCommand } from './commands/plan';
import { regionCommand } from './commands/region';
import { repairCommand } from './commands/repair';
import { addReplicationCommands } from './commands/replication';
import { serverCommand } from './commands/server';
import { statusCommand } from './commands/status';
import { storageClassCommand } from './commands/storage-class';
import { topologyCommand } from './commands/topology';
import { runRoleProcess } from './role-process';

const ROLE_SUMMARY: Readonly<Record<NodeRole, string>> = {
  gateway: 'run a gateway, which serves S3 over HTTP',
  metadata: 'run a metadata node, which keeps the cluster map and object metadata with Raft',
  storage: 'run a storage node, which keeps shards on disks',
  curator: 'run a curator, which repairs, re-stripes and deletes blobs in the background',
  replication: 'run a replication worker, which copies versions to buckets in other regions',
};

/** Creates the command line program. It has at least the command `wanted`. */
export async function createProgram(context: CliContext, wanted?: string): Promise<Command> {
  const program = new Command('azimuth')
    .description(
      'Azimuth is an S3-compatible object store that loses no data when a whole zone fails.',
    )
    .showHelpAfterError('(see --help)')
    .configureHelp({ showGlobalOptions: true });
  program.addCommand(serverCommand(context));
  program.addCommand(devCommand(context));
  program.addCommand(statusCommand(context));
  program.addCommand(explainCommand(context));
  program.addCommand(planCommand(context));
  program.addCommand(gameDayCommand(context));
  for (const scope of ['zone', 'node', 'disk'] as const) {
    program.addCommand(topologyCommand(scope, context));
  }
  program.addCommand(rolloutCommand(context));
  program.addCommand(cosiCommand(context));
  program.addCommand(bucketCommand(context));
  program.addCommand(repairCommand(context));
  program.addCommand(regionCommand(context));
  program.addCommand(kmsCommand(context));
  program.addCommand(encryptCommand(context));
  program.addCommand(lifecycleCommand(context));
  program.addCommand(storageClassCommand(context));
  for (const role of ROLES) program.addCommand(roleCommand(role, context));
  if (program.commands.some((command) => command.name() === wanted)) return program;
  // These load the gateway, which would add a third to the start of every other command.
  program.addCommand((await import('./commands/audit.js')).auditCommand(context));
  program.addCommand((await import('./commands/inventory.js')).inventoryCommand(context));
  program.addCommand((await import('./commands/notification.js')).notificationCommand(context));
  program.addCommand((await import('./commands/quota.js')).quotaCommand(context));
  program.addCommand((await import('./commands/rate-limit.js')).rateLimitCommand(context));
  return program;
}

function roleCommand(role: NodeRole, context: CliContext): Command {
  const command = new Command(role)
    .description(ROLE_SUMMARY[role])
    .option('--config <file>', 'JSON file with the settings; AZIMUTH_* variables override it')
    .option('--exit-with-parent', 'stop when standard input ends', false);
  if (role === 'gateway') addGatewayOptions(command);
  // Do not make `--config` a required option: the subcommands of the role would then require it
  // too.
  if (role === 'metadata') addMetadataCommands(command, context);
  if (role === 'replication') addReplicationCommands(command, context);
  return command.action(({ config, exitWithParent, ...flags }: RoleFlags) => {
    if (config === undefined)
      throw new StoreError('INVALID_ARGUMENT', {
        reason: `a ${role} needs its settings`,
        hint: 'pass them with --config FILE',
      });
    return runRoleProcess({
      async start() {
        await checkSettingNames({ file: config });
        const sources = { file: config, flags: settingsOf(flags), env: context.env };
        return startRole(role, sources, ownProcess());
      },
      exitWithParent,
      schedule: (delayMs, callback) => context.clock.schedule(delayMs, callback),
    });
  });
}
