import { invalidArgument } from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';
import {
  listBackupsIn,
  openBackupLocation,
  planRestore,
  serveBackups,
  verifyBackupIn,
} from '@azimuth/server';

import type { AdminSession } from '../admin-session';
import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { numberWhere, positive, TIME_LIMIT } from '../option-parsers';
import {
  isIntact,
  renderBackups,
  renderBackupStatus,
  renderCreated,
  renderFaults,
  renderSettings,
  renderVerified,
} from '../output/backup-text';
import type { Verified } from '../output/backup-text';
import { renderColumns, renderTime } from '../output/table';
import { runServiceProcess } from '../service-process';

export const FROM = [
  '--from <locations...>',
  'storage disks, directories, s3://BUCKET/PREFIX, or azimuth://HOST[:PORT] of `backup serve`',
] as const;
export const ID = ['--id <backup>', 'the backup (default: the newest)'] as const;
const nonNegative = numberWhere(
  (value) => Number.isSafeInteger(value) && value >= 0,
  'write 0 or more',
);
export const ABOVE_EPOCH = [
  '--above-epoch <epoch>',
  'the epoch of an earlier recovery or restore that this server has missed',
  nonNegative,
] as const;

const REPLICA_WARNING =
  'WARNING: this server still has a replica, which is probably newer than the backup; ' +
  'unless it is corrupt, a restart or `azimuth metadata recover` loses less';

export interface Choice {
  readonly from?: readonly string[];
  readonly id?: string;
}

interface RestoreFlags extends Choice {
  readonly aboveEpoch?: number;
  readonly yes: boolean;
}

interface CreateFlags {
  readonly to?: string;
  readonly keep?: number;
  readonly retain?: number;
  readonly thorough: boolean;
  readonly timeLimit: number;
}

export function backupCommand(context: CliContext): CliCommand {
  const command = new CliCommand('backup', context)
    .summary('back up the metadata, and restore it')
    .description(
      'A backup has all metadata and the keyring, encrypted under the root key. It has no shards. ' +
        'By default, the cluster takes one every hour onto its storage disks, in each zone. A ' +
        'bucket uses the AWS credential chain, AWS_REGION and AWS_ENDPOINT_URL.',
    );
  addCreate(command.command('create'));
  addList(command.command('list'));
  addVerify(command.command('verify'));
  addRestore(command.command('restore'));
  withServerOptions(command.command('serve'))
    .summary('let a restore on another machine read the backups on these disks')
    .option('--listen-host <address>', 'address to listen on (default: --host, or all addresses)')
    .action((_, self: CliCommand) =>
      runServiceProcess(context, () => serveBackups(serverOf(self), context)),
    );
  command
    .command('configure')
    .summary('show or change the schedule, and the bound for deleted shards')
    .option('--every <minutes>', 'time between two backups; 0 for none', nonNegative)
    .option('--keep <minutes>', 'age at which a backup is removed', nonNegative)
    .option(
      '--deleted-max <percent>',
      'share of the capacity for deleted shards',
      numberWhere(Number.isFinite, 'write a number'),
    )
    .calls('ConfigureBackups', {
      fields: { every: 'everyMinutes', keep: 'keepMinutes', deletedMax: 'deletedPercentMax' },
      text: renderSettings,
    });
  return command;
}

function addCreate(command: CliCommand): void {
  const { env } = command.context;
  command
    .summary('take a backup now, and verify it')
    .option('--to <location>', 'a directory or s3://BUCKET/PREFIX (default: the storage disks)')
    .option(
      '--keep <minutes>',
      'with --to: keep its deleted shards this long (default: 1500)',
      nonNegative,
    )
    .option('--retain <count>', 'with --to: then remove all but this many backups there', positive)
    .option('--thorough', 'also read back what it shares with the last backup', false)
    .option(...TIME_LIMIT)
    .json()
    .runs(async (admin, { to, keep, retain, thorough, timeLimit }: CreateFlags) => {
      if (to !== undefined) {
        const callerStore = openBackupLocation(to, { env }, command.context);
        const input = { place: callerStore.name, keepMinutes: keep, retain, thorough };
        const backup = await admin.api.call('ExportBackup', input, { callerStore });
        return admin.show([{ backup }], () => renderCreated(backup));
      }
      if ((keep ?? retain) !== undefined)
        throw invalidArgument('--keep and --retain need --to', 'see `azimuth backup configure`');
      return admin.call(
        'CreateBackup',
        { thorough, timeLimitSeconds: timeLimit },
        {
          text: ({ backup, isNew, ...faults }) => [
            isNew ? renderCreated(backup) : `nothing has changed since the backup ${backup.id}`,
            ...renderFaults(faults),
          ],
          exitCode: (result) => (renderFaults(result).length === 0 ? 0 : 2),
        },
      );
    });
}

function addList(command: CliCommand): void {
  command
    .summary('show the backups that the cluster knows, or those in some locations')
    .option(...FROM)
    .json()
    .runs(async (admin, { from }: Choice) => {
      if (from === undefined) {
        const nowMs = command.context.clock.wallMs();
        return admin.call(
          'ListBackups',
          {},
          {
            text: (list) => [
              ...renderBackups(list.backups),
              '',
              ...renderBackupStatus(list, nowMs),
            ],
          },
        );
      }
      const backups = await listBackupsIn(from, keysOf(command), command.context);
      return admin.show([{ backups }], () =>
        renderColumns(backups, {
          BACKUP: ({ id }) => id,
          CLUSTER: ({ clusterId }) => clusterId,
          'ROOT KEY': ({ fingerprint }) => fingerprint,
          LOCATION: ({ places }) => places.join(' '),
        }),
      );
    });
}

function addVerify(command: CliCommand): void {
  const verify = async (admin: AdminSession, { from, id }: Choice): Promise<Verified> => {
    if (from === undefined) return admin.call('VerifyBackup', { id });
    return {
      ...(await verifyBackupIn({ from, id }, keysOf(command), command.context)),
      missingCopies: [],
    };
  };
  command
    .summary('read every copy of a backup; exit with 2 when one is missing or corrupt')
    .option(...FROM)
    .option(...ID)
    .json()
    .runs(async (admin, choice: Choice) => {
      const result = await verify(admin, choice);
      await admin.show([result], () => renderVerified(result));
      command.context.setExitCode(isIntact(result) ? 0 : 2);
    });
}

function addRestore(command: CliCommand): void {
  withServerOptions(command)
    .summary('give a stopped server the metadata of a backup')
    .description(
      'Reads and verifies a backup, and makes this server the only metadata node, with the ' +
        'content of the backup. Use it when no replica is left. Give it the settings of the ' +
        'server. It reads the disks of this server, unless --from names other locations. It deletes ' +
        'nothing, and without --yes it changes nothing and exits with 2.',
    )
    .option('--zone <zone>', 'zone of this server (default: from its data directory or disks)')
    .option('--name <name>', 'name of this server (default: from its data directory or disks)')
    .option('--join <servers>', 'other servers, to check that none of them has metadata running')
    .option(...FROM)
    .option(...ID)
    .option(...ABOVE_EPOCH)
    .option('--yes', 'do it', false)
    .json()
    .action(async ({ from, id, aboveEpoch, yes }: RestoreFlags) => {
      const plan = await planRestore(serverOf(command), command.context, { from, id, aboveEpoch });
      await command.show([], () => renderRestorePlan(plan));
      const lines = yes ? await plan.run() : ['nothing was changed; to restore it, add --yes'];
      await command.show([{ plan, isDone: yes, lines }], () => lines);
      command.context.setExitCode(yes ? 0 : 2);
    });
}

function renderRestorePlan(plan: Awaited<ReturnType<typeof planRestore>>): string[] {
  const { name, zone, disks, asked, hasReplica } = plan.server;
  return [
    `the backup ${plan.id} of the cluster ${plan.clusterId} is intact`,
    `changes after ${renderTime(plan.asOfMs)} may be lost`,
    `this is the server ${name} in zone ${zone}, with ${disks.join(', ') || 'NO STORAGE DISK'}`,
    `no metadata node responds at ${asked.join(', ')}`,
    'a server of this cluster that this one reaches later gives up its newer metadata',
    ...(plan.newerBackup === null
      ? []
      : [
          `WARNING: the backup ${plan.newerBackup} is newer; it is in the same locations, or on these disks`,
        ]),
    ...(hasReplica ? [REPLICA_WARNING] : []),
  ];
}

/** Where an offline command looks for the root key: the environment, `--data` and `--config`. */
export function keysOf(command: CliCommand): ConfigSources {
  const { data, config } = command.opts<{ data: string; config?: string }>();
  return { flags: { data }, file: config, env: command.context.env };
}

function withServerOptions(command: CliCommand): CliCommand {
  return command
    .option('--data <dir>', 'data directory of this server; it may be empty')
    .option('--disks <dirs>', 'one directory for each disk: /a,/b (default: DIR/disk)')
    .option('--host <host>', 'address under which the others reach this server (default: detected)')
    .option('--port <port>', 'S3 port of this server (default: 9000)')
    .option('--config <file>', 'JSON file with the settings of the server');
}

function serverOf(command: CliCommand): ConfigSources {
  const { config, ...flags } = command.opts<{ config?: string }>();
  return { file: config, flags, env: command.context.env };
}
