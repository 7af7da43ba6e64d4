import { join, resolve } from 'node:path';

import {
  ACCESS_KEY_LENGTH_MIN,
  hasCode,
  invalidArgument,
  parseJson,
  SECRET_KEY_LENGTH_MIN,
  StoreError,
  systemNetwork,
} from '@azimuth/common';
import {
  DevCluster,
  LINK_KINDS,
  readClusterDocument,
  REGION_PORT_STEP,
  runTool,
  STORAGE_PER_ZONE_MAX,
  ZONES_MAX,
} from '@azimuth/game-day';
import type { DevClusterOptions, DevGatewaySettings, DevRole, DevShape } from '@azimuth/game-day';
import { requireBucketNames, ROLES, sharedWorkerCount, WORKERS_MAX } from '@azimuth/server';
import { InvalidArgumentError, Option } from 'commander';

import { AdminSession } from '../../admin-session';
import { CliCommand } from '../../cli-command';
import type { CliContext } from '../../cli-context';
import { numberWhere } from '../../option-parsers';
import { renderError } from '../../output/error-text';
import { PAIRED_BUCKET, pairRegions } from '../../region-pair';
import { controlCommands } from './dev-control';

const INDEX_GROUPS_MAX = 64;
const BULK_MODES = ['crc', 'secure'];
const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'silent'];

interface DevFlags
  extends
    Pick<DevClusterOptions, 'port' | 'regions' | 'bulkMode' | 'logLevel' | 'links'>,
    Required<Pick<DevGatewaySettings, 'allowSignatureV2' | 'refusePresignedV2'>>,
    Partial<DevShape> {
  readonly data: string;
  readonly accessKey?: string;
  readonly secretKey?: string;
  readonly exitWithParent: boolean;
  readonly consolePort?: number;
  readonly httpsPort?: number;
  readonly websitePort?: number;
  readonly httpsCertificate?: string;
  readonly httpsKey?: string;
  readonly identities?: string;
  readonly buckets?: string;
  readonly allowLockWithoutDigest?: boolean;
  readonly minioCompatibility?: boolean;
  readonly faults: boolean;
  readonly separateRoles: boolean;
  readonly workers?: number;
  readonly lifecycleDaySeconds?: string;
  readonly configOverride?: DevClusterOptions['overrides'];
}

export function devCommand(context: CliContext): CliCommand {
  const command = addTestOptions(
    addEndpointOptions(addLayoutOptions(new CliCommand('dev', context))),
  )
    .summary('run a development cluster on this machine')
    .description(
      'Runs a whole cluster on this machine. Each zone has a metadata node, storage nodes, a ' +
        'gateway and a curator, in one server process. A load balancer forwards requests to the ' +
        'gateways that respond. The data stays in --data, and the next startup uses it again. ' +
        'DIR/cluster.json lists all processes and addresses for scripts. Killed processes stay ' +
        'stopped until you start them: see `azimuth dev zone --help`.',
    )
    .option('--data <dir>', 'directory for all data of the cluster', '.azimuth')
    .option(
      '--port <port>',
      `port of the S3 endpoint; the second region adds ${REGION_PORT_STEP}`,
      integer(1, 65_000),
      9000,
    )
    .option(
      '--access-key <key>',
      `root access key, at least ${ACCESS_KEY_LENGTH_MIN} characters (default: generated at the first ` +
        'start)',
    )
    .option(
      '--secret-key <key>',
      `root secret key, at least ${SECRET_KEY_LENGTH_MIN} characters (default: generated at the first ` +
        'start)',
    )
    .addOption(
      new Option(
        '--regions <count>',
        'number of regions; 2 adds a second region and a replicated bucket',
      )
        .choices(['1', '2'])
        .argParser(integer(1, 2))
        .default(1),
    )
    .choice('--bulk-mode <mode>', 'protection of shard bytes between nodes', BULK_MODES, 'crc')
    .choice('--log-level <level>', 'log level of all processes', LOG_LEVELS, 'info')
    .addOption(
      new Option('--exit-with-parent', 'stop when standard input ends').default(false).hideHelp(),
    )
    .action((flags: DevFlags) => runDevCluster(flags, context));
  for (const control of controlCommands(context)) command.addCommand(control);
  return command;
}

function addLayoutOptions(command: CliCommand): CliCommand {
  return command
    .option(
      '--zones <count>',
      'number of zones; fixed at the first startup (default: 3)',
      integer(1, ZONES_MAX),
    )
    .option(
      '--storage-per-zone <count>',
      'storage nodes in each zone; fixed at the first startup ' + '(default: 2)',
      integer(1, STORAGE_PER_ZONE_MAX),
    )
    .option(
      '--index-groups <count>',
      'Raft groups for object metadata; fixed at the first startup (default: 1, or one per zone ' +
        'with nine or more storage nodes)',
      integer(1, INDEX_GROUPS_MAX),
    )
    .option(
      '--workers <count>',
      'workers of each server; 1 is a single process (default: for its share of the cores)',
      integer(1, WORKERS_MAX),
    )
    .option(
      '--separate-roles',
      'run each node in a server of its own; storage nodes only if given at the first startup',
      false,
    );
}

/** Options for fault tests that do more than kill processes. */
function addTestOptions(command: CliCommand): CliCommand {
  return command
    .addOption(
      new Option(
        '--links [kind]',
        'make links that `azimuth dev link` and game days can cut or slow. netns uses network ' +
          'namespaces and needs root, ip, nft and tc. proxy puts a proxy on every link between ' +
          'zones. auto prefers netns if it can also delay packets',
      )
        .choices(LINK_KINDS)
        .preset('auto'),
    )
    .option(
      '--faults',
      'let `azimuth dev fault` and game days inject faults into the processes',
      false,
    )
    .option(
      '--lifecycle-day-seconds <seconds>',
      'length of a day for lifecycle rules and restores; fixed at the first startup',
    )
    .option(
      '--config-override <role.key=value>',
      'for tests: change a setting of a role; the value is JSON; repeat the option for more',
      collectOverride,
    );
}

function addEndpointOptions(command: CliCommand): CliCommand {
  return command
    .option(
      '--console-port <port>',
      'port of the console (default: --port + 5)',
      integer(1, 65_000),
    )
    .option(
      '--https-port <port>',
      'also serve HTTPS on this port (default: none)',
      integer(1, 65_000),
    )
    .option(
      '--https-certificate <file>',
      'PEM file with the certificate chain (default: issued by DIR/<region>/authority/ca.pem)',
    )
    .option('--https-key <file>', 'PEM file with the private key')
    .option(
      '--website-port <port>',
      'serve buckets as websites on this port (default: none)',
      integer(1, 65_000),
    )
    .option('--identities <file>', 'JSON file with accounts and users; SIGHUP reloads it')
    .option(
      '--buckets <names>',
      'create these buckets at startup, unless they exist: a,b (env: AZIMUTH_BUCKETS)',
    )
    .option('--minio-compatibility', 'accept requests that MinIO accepts and AWS rejects')
    .option('--allow-lock-without-digest', 'take locked uploads without a digest, as MinIO does')
    .option('--allow-signature-v2', 'accept Signature Version 2 in headers', false)
    .option('--refuse-presigned-v2', 'refuse Signature Version 2 in URLs and POST forms', false);
}

async function runDevCluster(flags: DevFlags, context: CliContext): Promise<void> {
  const buckets = await requireBucketNames(context.files, {
    flags: { buckets: flags.buckets },
    env: context.env,
  });
  const machine = context.process.usableMachine();
  const cluster = new DevCluster({
    ...context,
    ...flags,
    directory: flags.data,
    shape: flags,
    credentials: flags,
    gateway: { ...gatewaySettings(flags), buckets },
    overrides: overridesOf(flags),
    workersOf: (count) => flags.workers ?? sharedWorkerCount(machine, count),
    runTool,
    withFaults: flags.faults,
    separatesRoles: flags.separateRoles,
    env: childEnvironment(context.env),
  });
  const stopped = new Promise<void>((resolve) => {
    const stop = (): void => {
      context.print('stopping');
      void cluster.stop().then(resolve);
    };
    process.on('SIGHUP', () => cluster.reload());
    process.once('SIGTERM', stop);
    process.once('SIGINT', stop);
    if (flags.exitWithParent) process.stdin.once('end', stop).resume();
  });
  const startedMs = context.clock.monotonicMs();
  context.print(`starting ${flags.regions === 1 ? 'a cluster' : 'two clusters'} in ${flags.data}`);
  try {
    await cluster.start();
    if (flags.regions === 2) await pair(flags.data, context);
    printWelcome(cluster, flags.data, context.clock.monotonicMs() - startedMs, context);
  } catch (error) {
    if (!hasCode(error, 'CANCELLED')) throw error;
  }
  await stopped;
  context.print(`stopped; the data stays in ${flags.data}`);
  process.exit(0);
}

/**
 * Converts the flags of `azimuth dev` to gateway settings.
 * @throws StoreError INVALID_ARGUMENT when only one of HTTPS certificate and key is given
 */
function gatewaySettings(flags: DevFlags): DevGatewaySettings {
  // Use absolute paths, because the settings may be read from another directory.
  const paths = [flags.httpsCertificate, flags.httpsKey, flags.identities];
  const [httpsCertificate, httpsKey, identitiesFile] = paths.map((path) => path && resolve(path));
  if ((httpsCertificate === undefined) !== (httpsKey === undefined))
    throw invalidArgument(
      '--https-certificate and --https-key need each other',
      'pass both or neither',
    );
  const { allowLockWithoutDigest = false, allowSignatureV2, refusePresignedV2 } = flags;
  const { minioCompatibility = false } = flags;
  const checks = {
    minioCompatibility,
    allowLockWithoutDigest,
    allowSignatureV2,
    refusePresignedV2,
  };
  return { httpsCertificate, httpsKey, identitiesFile, ...checks };
}

/** Sets up replication between the two development regions. A StoreError is only printed. */
async function pair(data: string, context: CliContext): Promise<void> {
  const { clock, print } = context;
  const [one, two] = readClusterDocument(data).regions.map((document) => ({
    document,
    admin: new AdminSession(context, [{ data, region: document.name }]),
  }));
  if (one === undefined || two === undefined) return;
  try {
    await pairRegions([one, two], { network: systemNetwork, clock });
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    print(`the bucket ${PAIRED_BUCKET} is not copied between the regions:`);
    for (const line of renderError(error)) print(`  ${line}`);
  } finally {
    await Promise.all([one, two].map(({ admin }) => admin.close()));
  }
}

function printWelcome(
  cluster: DevCluster,
  directory: string,
  tookMs: number,
  { print }: CliContext,
): void {
  for (const region of cluster.regions) {
    const document = region.describe();
    const { accessKey, secretKey, endpoint, httpsEndpoint, websiteEndpoint } = document;
    print('');
    print(`${region.processCount} processes ready after ${(tookMs / 1000).toFixed(1)} s`);
    print(`  console      ${document.console}`);
    print(`  S3 endpoint  ${endpoint}`);
    if (httpsEndpoint !== undefined) {
      print(`  HTTPS        ${httpsEndpoint}`);
      print(`  CA file      ${join(directory, region.name, 'authority', 'ca.pem')}`);
    }
    if (websiteEndpoint !== undefined) print(`  websites     ${websiteEndpoint}/BUCKET/`);
    print(`  region       ${region.name}`);
    print(`  access key   ${accessKey}`);
    print(`  secret key   ${secretKey}`);
    print('');
    print('Try it:');
    print(`  export AWS_ACCESS_KEY_ID=${accessKey} AWS_SECRET_ACCESS_KEY=${secretKey}`);
    print(`  export AWS_DEFAULT_REGION=${region.name}`);
    print(`  aws --endpoint-url ${endpoint} s3 mb s3://photos`);
    print(`  aws --endpoint-url ${endpoint} s3 cp FILE s3://photos/`);
  }
  printPair(cluster, directory, print);
  print('');
  print('Kill a zone, check the cluster, and start the zone again:');
  print(`  ./azimuth dev zone kill a --data ${directory}`);
  print(`  ./azimuth status --data ${directory}`);
  print(`  ./azimuth dev zone start a --data ${directory}`);
  print('');
  print(`Stop with Ctrl-C or kill ${process.pid}. The data stays in ${directory}.`);
}

/** Prints example commands for the replicated bucket and for a region failover. */
function printPair(cluster: DevCluster, directory: string, print: CliContext['print']): void {
  const { regions, activeEndpoint } = cluster;
  const [one, two] = regions;
  if (one === undefined || two === undefined || activeEndpoint === null) return;
  print('');
  print(
    `The bucket ${PAIRED_BUCKET} is in both regions, and each copies its changes to the other:`,
  );
  print(`  aws --endpoint-url ${one.endpoint} s3 cp FILE s3://${PAIRED_BUCKET}/`);
  print(`  aws --endpoint-url ${two.endpoint} s3 ls s3://${PAIRED_BUCKET}/`);
  print('');
  print(`The endpoint ${activeEndpoint} leads to the region that takes writes.`);
  print('Move the writes to the other region:');
  print(`  ./azimuth region failover --to ${two.name} --data ${directory}`);
}

/** Drops AZIMUTH_* and AWS_* variables, so that child servers use only their settings files. */
function childEnvironment(env: CliContext['env']): Record<string, string | undefined> {
  const kept = Object.entries(env).filter(([name]) => !/^(AZIMUTH_|AWS_)/.test(name));
  return Object.fromEntries(kept);
}

function integer(min: number, max: number): (text: string) => number {
  const isValid = (value: number) => Number.isInteger(value) && value >= min && value <= max;
  return numberWhere(isValid, `write an integer from ${min} to ${max}`);
}

type Overrides = Partial<Record<DevRole, Record<string, unknown>>>;

function overridesOf({ configOverride, lifecycleDaySeconds }: DevFlags): Overrides {
  return { ...configOverride, metadata: { lifecycleDaySeconds, ...configOverride?.metadata } };
}

function collectOverride(text: string, previous: Overrides = {}): Overrides {
  const match = /^([a-z]+)\.([A-Za-z]+)=(.*)$/s.exec(text);
  const role = ROLES.find((known) => known === match?.[1]);
  const [, , key, value] = match ?? [];
  if (role === undefined || key === undefined || value === undefined) {
    throw new InvalidArgumentError(`write role.key=value; the roles are ${ROLES.join(', ')}`);
  }
  return { ...previous, [role]: { ...previous[role], [key]: parseValue(value) } };
}

function parseValue(text: string): unknown {
  const value = parseJson(text);
  return value === undefined ? text : value;
}
