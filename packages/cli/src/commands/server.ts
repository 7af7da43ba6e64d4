import { selectRootKeys } from '@azimuth/cluster-client';
import { formatRootKey } from '@azimuth/common';
import type { ConfigSources, Service } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';
import {
  clusterSecretOf,
  declareLost,
  provenCredentialsOf,
  ROLES,
  runServer,
  runWorker,
} from '@azimuth/server';
import type { RunningServer } from '@azimuth/server';
import { Command } from 'commander';

import { AdminSession } from '../admin-session';
import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { untilExit } from '../exit';
import { prepareServiceProcess, runServiceProcess } from '../service-process';
import { addGatewayOptions, settingsOf } from './gateway-options';
import type { RoleFlags } from './gateway-options';

export function serverCommand(context: CliContext): Command {
  const command = new CliCommand('server', context)
    .summary('run all that one machine needs')
    .description(
      'Runs storage, gateway, metadata and background work. One server is a ' +
        'complete store. Three servers in three zones survive the loss of a zone. All servers of ' +
        'a cluster need the same cluster secret, in AZIMUTH_CLUSTER_SECRET or in the file ' +
        'DIR/cluster-secret. The first server creates that file.',
    )
    .option('--data <dir>', 'directory for the data of this server')
    .option('--zone <zone>', 'availability zone of this machine (default: a)')
    .option('--join <servers>', 'servers of the cluster, as HOST[:PORT],…')
    .option('--port <port>', 'S3 port; the server also uses the next five (default: 9000)')
    .option('--host <host>', 'address under which the others reach this server (default: detected)')
    .option('--listen-host <address>', 'address to listen on (default: --host, or all addresses)')
    .option('--disks <dirs>', 'one directory for each disk: /a,/b (default: DIR/disk)')
    .option('--name <name>', 'name of this server in the cluster (default: from zone and address)')
    .option('--roles <roles>', `roles of this server (default: ${ROLES.join(',')})`)
    .option(
      '--workers <count>',
      'processes for requests and disks (default: one for each core; 1 up to two cores)',
    )
    .option(
      '--erasure-profile <k+m>',
      'erasure code of a new cluster (default: 2+1; 4+2 with more disks)',
    )
    .option('--region <name>', 'region of a new cluster (default: us-east-1)')
    .option('--access-key <key>', 'root access key (default: derived from the cluster secret)')
    .option('--secret-key <key>', 'root secret key; safer in AZIMUTH_SECRET_KEY')
    .option('--log-level <level>', 'debug, info, warn, error or silent (default: info)')
    .option('--config <file>', 'JSON file with settings; AZIMUTH_* variables and flags override it')
    .option('--exit-with-parent', 'stop when standard input ends', false);
  const sources = (): ConfigSources => {
    const flags = command.opts<RoleFlags>();
    return { file: flags.config, flags: settingsOf(flags), env: context.env };
  };
  addSubcommands(command, sources);
  command.addCommand(workerCommand(), { hidden: true });
  return addGatewayOptions(command).action(({ exitWithParent }: RoleFlags) =>
    runServerProcess(context, sources(), exitWithParent),
  );
}

function addSubcommands(command: CliCommand, sources: () => ConfigSources): void {
  command
    .command('credentials')
    .description('print the root credentials as variables for the AWS tools')
    .json()
    .action((_, self: CliCommand) => {
      const credentials = provenCredentialsOf(sources(), command.context);
      return self.show([credentials], () => exportLine(credentials));
    });
  command
    .command('root-key')
    .description(
      'print the key that encrypts the secrets in the metadata; needs the running cluster',
    )
    .json()
    .action((_, self: CliCommand) =>
      // The root key comes from the local settings. No admin operation ever returns it.
      new AdminSession(self.context, [{ server: sources() }]).use(async (admin) => {
        const needed = await admin.call('ListRootKeys', {});
        const rootKey = formatRootKey(selectRootKeys(admin.rootKeys(), needed));
        await self.show([{ rootKey }], () => rootKey);
      }),
    );
  command
    .command('cluster-secret')
    .description('print the secret that admits a server to the cluster')
    .json()
    .action((_, self: CliCommand) => {
      const clusterSecret = clusterSecretOf(sources(), command.context);
      return self.show([{ clusterSecret }], () => clusterSecret);
    });
  command
    .command('declare-lost')
    .summary('let a stopped server start without a directory that it once had')
    .description(
      'Lets a stopped server start without a disk, its metadata or its whole data directory. ' +
        'Deletes no data. With the word `history`, the server accepts older metadata than it has seen.',
    )
    .argument('<directory>', 'the directory that the server has named, or `history`')
    .json()
    .action(async (lost: string, _, self: CliCommand) => {
      const lines = await declareLost(sources(), command.context, lost);
      await self.show([{ lines }], () => lines);
    });
}

function workerCommand(): Command {
  return new Command('worker').argument('<name>', 'only for the list of processes').action(() => {
    prepareServiceProcess();
    runWorker();
    return untilExit();
  });
}

/** Runs a server as this process, until a signal stops it. */
export function runServerProcess(
  context: CliContext,
  sources: ConfigSources,
  exitWithParent: boolean,
): Promise<void> {
  return runServiceProcess(context, () => start(context, sources), exitWithParent);
}

async function start({ main }: CliContext, sources: ConfigSources): Promise<Service> {
  const server = await runServer(sources, systemHost, [main, 'server', 'worker']);
  if (server.endpoint === '') return server;
  // Print the credentials only to a terminal, so that they never end up in a log file.
  const credentials = process.stderr.isTTY
    ? exportLine(server)
    : '`azimuth server credentials --data DIR` prints the root credentials';
  process.stderr.write(
    `S3 endpoint ${server.endpoint}; a browser gets the console\n${credentials}\n`,
  );
  return server;
}

function exportLine({
  accessKey,
  secretKey,
  region,
}: Pick<RunningServer, 'accessKey' | 'secretKey' | 'region'>): string {
  const quoted = `'${secretKey.replaceAll("'", "'\\''")}'`;
  return `export AWS_ACCESS_KEY_ID=${accessKey} AWS_SECRET_ACCESS_KEY=${quoted} AWS_DEFAULT_REGION=${region}`;
}
