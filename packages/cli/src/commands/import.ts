import type { InputOf } from '@azimuth/admin';
import { counted, invalidArgument } from '@azimuth/common';

import type { AdminSession } from '../admin-session';
import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { readKeyList } from '../key-list';
import { bytesOf, numberWhere } from '../option-parsers';
import {
  describeNote,
  renderImportPlan,
  renderImportReport,
  renderImportStart,
  renderImportStatus,
} from '../output/import-text';
import { readSecretKey, SECRET_KEY_FILE } from '../secret-key';

const SECRET_KEY_VARIABLE = 'AZIMUTH_SOURCE_SECRET_KEY';
const BUCKETS = ['--bucket <name...>', 'only these buckets (default: all)', withNames] as const;
const KEYS_PER_CALL = 200;
const BYTES_PER_SECOND_MIN = 64 * 1024;

interface Chosen {
  readonly bucket?: string[];
}

interface SourceValues extends Chosen, Pick<InputOf<'PlanImport'>, 'endpoint' | 'accessKey'> {
  readonly sourceRegion: string;
  readonly secretKeyFile?: string;
}

export function importCommand(context: CliContext): CliCommand {
  const command = new CliCommand('import', context).summary(
    'move in from MinIO or another S3 store, while it is written to',
  );
  const sourceOf = ({ bucket, sourceRegion, secretKeyFile, ...rest }: SourceValues) => {
    const secretKey = readSecretKey(secretKeyFile, SECRET_KEY_VARIABLE, context);
    return { ...rest, buckets: bucket, region: sourceRegion, secretKey };
  };
  withSource(command.command('plan'))
    .summary('say how much there is, and what cannot come along; it changes nothing')
    .runs((admin, values: SourceValues) =>
      admin.call('PlanImport', sourceOf(values), {
        progress: describeNote,
        text: renderImportPlan,
      }),
    );
  withSource(command.command('start'))
    .summary('begin to copy, or change the keys or the limit of the running import')
    .option(
      '--bandwidth <size>',
      'bytes a second, such as 50MB; 0 removes the limit',
      numberWhere(
        (size) => size === 0 || size >= BYTES_PER_SECOND_MIN,
        'write a size such as 50MB, of 64KiB at least',
        bytesOf,
      ),
    )
    .option('--ignore-etags', 'for a source whose ETags look like an MD5, but are none')
    .option('--overwrite-identities', "take MinIO's users, and undo changes and revocations here")
    .option('--moved', 'the source of the running import has this endpoint now')
    .runs((admin, { bandwidth, ...values }: SourceValues & { bandwidth?: number }) => {
      const limit = bandwidth !== undefined && { bytesPerSecond: Math.round(bandwidth) || null };
      return admin.call(
        'StartImport',
        { ...sourceOf(values), ...limit },
        { text: renderImportStart },
      );
    });
  command
    .command('status')
    .summary('show how far each bucket is, and what has not come along')
    .calls('GetImportStatus', { text: renderImportStatus });
  addEndCommands(command);
  return command;
}

function addEndCommands(command: CliCommand): void {
  command
    .command('verify')
    .summary('compare each version on both sides; exits with 1 when they differ')
    .option(...BUCKETS)
    .option('--bytes', 'also read both sides, and compare them byte for byte')
    .option('--keys-from <file>', 'look for these too: each BUCKET/KEY ends with NUL or a line end')
    .option('--accept-deletions', 'follow a source that has lost much, or has gone back in time')
    .runs(async (admin, { bucket, keysFrom, ...input }: Chosen & { keysFrom?: string }) => {
      if (keysFrom !== undefined) await addKeys(admin, keysFrom);
      await admin.call(
        'VerifyImport',
        { ...input, buckets: bucket },
        {
          ...{ progress: describeNote, text: renderImportReport, mustArrive: true },
          exitCode: ({ differences }) => Number(differences > 0),
        },
      );
    });
  command
    .command('finish')
    .summary('verify, and then detach from the source permanently')
    .option(...BUCKETS)
    .option('--skip-verify', 'compare only the listings')
    .option('--force', 'also when the sides differ, or the source is gone')
    .calls('FinishImport', {
      ...{ progress: describeNote, text: renderImportReport, mustArrive: true },
      fields: { bucket: 'buckets' },
      exitCode: ({ isFinished }) => Number(!isFinished),
    });
}

function withSource(command: CliCommand): CliCommand {
  return command
    .description(
      `The secret key comes from ${SECRET_KEY_VARIABLE} or a file. The source is only read.`,
    )
    .requiredOption('--endpoint <url>', 'S3 endpoint of the source')
    .requiredOption('--access-key <key>', 'access key at the source')
    .option(...SECRET_KEY_FILE)
    .option('--source-region <name>', 'region of the source', 'us-east-1')
    .option(...BUCKETS)
    .option('--identities', "take MinIO's users and policies too (default: without --bucket)")
    .option('--no-identities', 'leave them out');
}

async function addKeys(admin: AdminSession, path: string): Promise<void> {
  let [bucket, keys, known, all] = ['', [] as string[], 0, 0];
  const send = async (): Promise<void> => {
    if (keys.length > 0 && (await admin.call('AddImportKeys', { bucket, keys })).isImported)
      known += keys.length;
    keys = [];
  };
  for await (const [name, key] of readKeyList(admin.context.files, path)) {
    if (name !== bucket || keys.length === KEYS_PER_CALL) await send();
    bucket = name;
    keys.push(key);
    all += 1;
  }
  await send();
  if (known === 0) throw invalidArgument(`${path} has no key of a bucket that is being imported`);
  const others = all > known ? `; ${all - known} are in no bucket that is being imported` : '';
  await admin.show([], () => `looking for ${counted(known, 'key')} of ${path}${others}`);
}

/** Parses a repeatable, comma-separated option. Bucket names cannot contain a comma. */
function withNames(text: string, before: readonly string[] = []): string[] {
  return [...before, ...(text.match(/[^,]+/g) ?? [text])];
}
