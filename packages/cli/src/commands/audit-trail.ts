import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { gunzipSync } from 'node:zlib';

import { counted, StoreError } from '@azimuth/common';
import { TRAIL_NAME, trailDocuments, verifyTrail } from '@azimuth/gateway';
import type { TrailSettings } from '@azimuth/gateway';
import { Targets } from '@azimuth/notifications';
import type { Command } from 'commander';
import { InvalidArgumentError, Option } from 'commander';

import type { CliContext } from '../cli-context';
import type { ClusterAccess } from '../cluster-access';
import { bucketNamed } from '../object-explanation';
import { onCluster } from './located';
import { targetNamed } from './notification';

const FILE_BYTES_MAX = 64 * 1024 * 1024;

interface TrailFlags extends Pick<TrailSettings, 'dataEvents'> {
  readonly bucket?: string;
  readonly directory?: string;
  readonly target?: string;
}

export function addAuditTrail(command: Command, context: CliContext): void {
  const trail = command
    .command('trail')
    .summary('record the requests to S3, IAM, STS and KMS, as CloudTrail does');
  onCluster(trail.command('set'), context, async (cluster, _none, flags: TrailFlags) => {
    const { dataEvents } = flags;
    const destination = await destinationOf(cluster, flags, context);
    await trailDocuments(cluster).settings.update(TRAIL_NAME, () => ({
      trailId: JSON.stringify(destination),
      destination,
      dataEvents,
    }));
    context.print(`the audit trail is on; data events: ${dataEvents}`);
  })
    .summary('turn the trail on, or change it')
    .addOption(
      new Option('--bucket <name>', 'deliver to this bucket').conflicts(['directory', 'target']),
    )
    .addOption(
      new Option('--directory <path>', 'write files on the machine of each gateway').conflicts(
        'target',
      ),
    )
    .option('--target <name>', 'send to a notification target, such as a webhook')
    .addOption(
      new Option('--data-events <which>', 'requests for objects')
        .choices(['none', 'writes', 'all'])
        .default('none'),
    );
  onCluster(trail.command('remove'), context, async (cluster) => {
    await trailDocuments(cluster).settings.update(TRAIL_NAME, () => null);
    context.print('the audit trail is off');
  }).summary('turn the trail off');
  onCluster(trail.command('verify <directory>'), context, (cluster, [directory = ''], flags) =>
    verify(cluster, directory, flags, context),
  )
    .summary('find the files that are missing or changed in a copy of the trail')
    .option('--since <time>', 'earlier files may have expired', parseTime)
    .option('--until <time>', 'later files are not in the copy', parseTime);
}

function parseTime(text: string): number {
  if (Number.isNaN(Date.parse(text)))
    throw new InvalidArgumentError('write a time such as 2026-12-01T08:00Z');
  return Date.parse(text);
}

async function destinationOf(
  cluster: ClusterAccess,
  { bucket, directory, target }: TrailFlags,
  { clock }: CliContext,
): Promise<TrailSettings['destination']> {
  if (bucket !== undefined)
    return { bucket: { name: bucket, bucketId: (await bucketNamed(cluster, bucket)).bucketId } };
  if (directory !== undefined) return { directory: resolve(directory) };
  if (target === undefined)
    throw new StoreError('INVALID_ARGUMENT', { reason: 'pass --bucket, --directory or --target' });
  await targetNamed(new Targets({ ...cluster, clock }), target);
  return { target };
}

function verify(
  cluster: ClusterAccess,
  directory: string,
  { since = 0, until = Infinity }: { readonly since?: number; readonly until?: number },
  { print }: CliContext,
): void {
  if (!existsSync(directory)) throw new StoreError('NOT_FOUND', { directory });
  const documents = trailDocuments(cluster);
  const [anchors, settings] = [documents.anchors.all(), documents.settings.all().get(TRAIL_NAME)];
  const chains = new Map(
    [...anchors].filter(([, { trailId }]) => trailId === (settings?.trailId ?? trailId)),
  );
  const { events, problems } = verifyTrail(
    readFiles(directory),
    chains,
    (timeMs) => timeMs >= since && timeMs <= until,
  );
  for (const [id, { length, timeMs, isClosed }] of chains) {
    const note = timeMs > until ? '; its end is after --until and was not checked' : '';
    if (timeMs >= since)
      print(
        `${id}: ${counted(length, 'file')} until ${new Date(timeMs).toISOString()}, ${isClosed ? 'closed' : 'open (its gateway runs, or has crashed)'}${note}`,
      );
  }
  for (const problem of problems) print(problem);
  print(`${counted(events, 'event')}, ${counted(problems.length, 'problem')}`);
  if (problems.length > 0) process.exitCode = 1;
}

function* readFiles(directory: string): Generator<readonly [string, string]> {
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    if (!/\.json(?:\.gz)?$/.test(name)) continue;
    let content: Buffer = readFileSync(join(directory, name));
    try {
      if (name.endsWith('.gz')) content = gunzipSync(content, { maxOutputLength: FILE_BYTES_MAX });
    } catch {
      // The check reports it as no file of the trail.
    }
    yield [name, content.toString()];
  }
}
