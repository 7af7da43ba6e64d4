import type { InputOf, ResultOf } from '@azimuth/admin';
import { counted, isSystemError, StoreError } from '@azimuth/common';
import type { LifecycleProgress } from '@azimuth/records';
import { isMassExpiry } from '@azimuth/s3-protocol';
import { Argument } from 'commander';

import type { AdminSession } from '../../admin-session';
import { CliCommand } from '../../cli-command';
import type { CliContext } from '../../cli-context';
import { TIME_LIMIT } from '../../option-parsers';
import { describeMassExpiry, describePreview } from '../../output/lifecycle-text';
import { describeKept } from '../../output/rewind-text';
import { renderBytes, renderTable } from '../../output/table';
import { renderUsage } from '../../output/usage-text';
import { explainCommand } from '../explain';
import { encryptCommand } from '../kms';
import { inventoryCommand } from './inventory';
import { quotaCommand, rateLimitCommand } from './limits';
import { notificationCommand } from './notification';
import { addRewindCommands, recoveryWindowCommand } from './rewind';

const RECONNECT_MS = 2_000;

/** `azimuth bucket`: bucket administration for which S3 has no operation. */
export function bucketCommand(context: CliContext): CliCommand {
  const command = new CliCommand('bucket', context);
  command
    .command('outage-policy <bucket>')
    .summary('choose how writes behave while a zone or node is out')
    .description(
      'With `reduced`, writes use a reduced profile, with full redundancy over the remaining ' +
        'nodes. With `strict`, writes return 503 until a normal placement group is intact.',
    )
    .addArgument(new Argument('<policy>').choices(['strict', 'reduced']))
    .calls('SetOutagePolicy', {
      text: (_, { bucket, policy }) => `bucket ${bucket}: the outage policy is ${policy}`,
    });
  command
    .command('follow <bucket>')
    .summary('print each change to the versions of a bucket')
    .description(
      'Prints each change as a line of JSON. The first run of a consumer begins with the next ' +
        'change. Later runs continue where the consumer stopped, and may repeat the last lines. ' +
        'The cluster keeps the changes for the consumer until `azimuth bucket consumers --remove`.',
    )
    .argument('<consumer>', 'a name of your choice; run each consumer only once at a time')
    .option('--once', 'stop after the changes so far', false)
    .runs(follow);
  command
    .command('consumers <bucket>')
    .summary('list the consumers of the changes to a bucket, and how far each is behind')
    .option('--remove <consumer>', 'remove a consumer, and the changes that are kept for it')
    .json()
    .runs(async (admin, { bucket, remove: consumer }: { bucket: string; remove?: string }) => {
      if (consumer !== undefined) await admin.call('RemoveBucketConsumer', { bucket, consumer });
      await admin.call('ListBucketConsumers', { bucket }, { text: renderConsumers });
    });
  command
    .command('usage <bucket>')
    .summary('count the objects, versions and bytes of a bucket')
    .description(
      'The curator counts in the background, and this command waits for the result. The count ' +
        'continues when you stop the command; run it again to wait for the same count. The last ' +
        'line compares the result with the number of versions that the metadata keeps.',
    )
    .option(...TIME_LIMIT)
    .json()
    .calls('CountBucketUsage', {
      fields: { timeLimit: 'timeLimitSeconds' },
      text: (usage) => [...renderUsage(usage, usage.versionsStored), ...describeKept(usage.kept)],
    });
  addRewindCommands(command);
  return command
    .summary('explain, rewind, limit and encrypt buckets: what S3 has no operation for')
    .addCommand(explainCommand(context))
    .addCommand(encryptCommand(context))
    .addCommand(recoveryWindowCommand(context))
    .addCommand(quotaCommand(context))
    .addCommand(rateLimitCommand(context))
    .addCommand(lifecycleCommand(context))
    .addCommand(inventoryCommand(context))
    .addCommand(notificationCommand(context));
}

function lifecycleCommand(context: CliContext): CliCommand {
  const lifecycle = new CliCommand('lifecycle', context);
  const warningOf = (bucket: string, totals: LifecycleProgress): string[] =>
    isMassExpiry(totals) ? [describeMassExpiry(bucket, totals)] : [];
  lifecycle
    .command('preview <bucket>')
    .summary('list what the rules would do and when, without doing it')
    .description(
      'Lists the actions on every version and upload of a bucket. To try a rule safely, put it ' +
        'with the status Disabled and pass --with-disabled.',
    )
    .option('--with-disabled', 'treat disabled rules as enabled', false)
    .json('print a JSON document for each line')
    .calls('PreviewLifecycle', {
      progress: describePreview,
      text: (totals, { bucket }) => [
        `${counted(totals.versions, 'version')}, ${renderBytes(totals.bytes)}; ` +
          `${renderBytes(totals.expiringBytes)} would expire now`,
        ...warningOf(bucket, totals),
      ],
      json: (totals, { bucket }) => {
        const { versions, bytes, expiringBytes } = totals;
        return [{ versions, bytes, expiringBytes, warning: warningOf(bucket, totals)[0] ?? null }];
      },
      mustArrive: true,
    });
  return lifecycle.summary('see what the lifecycle rules of a bucket do');
}

async function follow(admin: AdminSession, input: InputOf<'FollowBucket'>): Promise<void> {
  const output = { progress: (change: object) => JSON.stringify(change), mustArrive: true };
  const { clock, warn } = admin.context;
  for (;;) {
    try {
      await admin.call('FollowBucket', input, output);
      return;
    } catch (error) {
      // The reader of standard output, such as `head`, has exited.
      if (isSystemError(error, 'EPIPE')) return;
      if (input.once === true || !(error instanceof StoreError && error.isRetryable)) throw error;
      // The cluster durably stores how far we have read, so reconnecting skips no change.
      warn(`${error.reason}; reconnecting`);
      await clock.sleep(RECONNECT_MS);
    }
  }
}

function renderConsumers(consumers: ResultOf<'ListBucketConsumers'>): string[] {
  return renderTable(
    ['CONSUMER', 'WAITING', 'MISSED CHANGES'],
    consumers.map((each) => [each.name, each.waiting, each.hasMissedEvents ? 'yes' : 'no']),
  );
}
