import { PROTOCOLS } from '@azimuth/jobs';
import { Option } from 'commander';

import { CliCommand } from '../../cli-command';
import type { CliContext } from '../../cli-context';
import { positive } from '../../option-parsers';
import { renderColumns } from '../../output/table';

export function notificationCommand(context: CliContext): CliCommand {
  const command = new CliCommand('notification', context);
  const target = command.command('target').summary('webhooks, Kafka, NATS, AMQP and Redis');
  target
    .command('set <name>')
    .summary('create or replace a target')
    .addOption(
      new Option('--url <url>', `with credentials; begins with ${PROTOCOLS.join(' ')}`)
        .env('AZIMUTH_TARGET_URL')
        .makeOptionMandatory(),
    )
    .option('--topic <name>', 'topic, subject, routing key or stream (default: the name)')
    .choice('--format <shape>', 'shape of the messages', ['s3', 'eventbridge'], 's3')
    .option('--account <id...>', 'accounts that may use it, or * (default: the root account)')
    .option('--dead-letters <bucket>', 'takes the events that cannot be delivered')
    .option('--dead-after <seconds>', 'age at which an event goes there', positive, 86_400)
    .calls('SetNotificationTarget', {
      fields: { account: 'accounts', deadAfter: 'deadAfterSeconds' },
      text: ({ arn }) => arn,
    });
  target
    .command('test <name>')
    .summary('send a test event from this machine')
    .calls('TestNotificationTarget', {
      text: ({ shownUrl }) => `${shownUrl} has confirmed a test event`,
    });
  target
    .command('list')
    .summary('list the targets and the events that wait for them')
    .calls('ListNotificationTargets', {
      text: (targets) =>
        renderColumns(targets, {
          TARGET: ({ name }) => name,
          URL: ({ shownUrl }) => shownUrl,
          TOPIC: ({ topic }) => topic,
          'DEAD LETTERS': ({ deadLetters }) => deadLetters ?? '-',
          BUCKETS: ({ buckets }) => buckets.length,
          WAITING: ({ waitingEvents }) => waitingEvents,
        }),
    });
  target
    .command('remove <name>')
    .summary('remove a target')
    .calls('RemoveNotificationTarget', {
      text: ({ buckets }, { name }) => [
        `removed ${name}`,
        ...buckets.map((bucket) => `${bucket} still names it, so its events wait`),
      ],
    });
  return command.summary('manage the receivers of event notifications');
}
