import { EventConsumer, overIndexGroups } from '@azimuth/cluster-client';
import { formatUuid } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { notificationConsumer, testMessage } from '@azimuth/jobs';
import type { BucketRecord } from '@azimuth/records';
import {
  element,
  elementsAt,
  EVENT_NAMES,
  invalidArgument,
  invalidRequest,
  notificationOf,
  notificationTargetsOf,
  rulesOverlap,
  S3Error,
  targetOfArn,
  textAt,
  textElement,
  xmlDocument,
} from '@azimuth/s3-protocol';
import type {
  NotificationConfiguration,
  NotificationRule,
  XmlElement,
  XmlFragment,
} from '@azimuth/s3-protocol';

import { nonEmpty } from '../../headers/object-headers';
import type { OperationContext } from '../../operation';
import type { S3Request } from '../../request';
import { configurationOperations } from '../configuration-operation';
import {
  ANY_TEXT,
  elements,
  parseDocument,
  repeated,
  required,
  unimplemented,
} from '../element-shape';

const KINDS = ['Topic', 'Queue', 'CloudFunction'] as const;
const RULES_MAX = 100;
/**
 * Limit on notification targets per bucket. Each reads the bucket's event log, which allows a fixed
 * number of consumers. Half of them are left for replication.
 */
const TARGETS_MAX = 15;

const READ_EVENTS = /^s3:ObjectAccessed:(?:\*|Get|Head|GetRetention|GetLegalHold|Attributes)$/;
const UNSUPPORTED_EVENT = 'The event is not supported for notifications';
const OVERLAP =
  'Configurations overlap. Configurations on the same bucket cannot share a common event type.';
/** MinIO's error text for overlapping rules, which `mc event add --ignore-existing` matches. */
const OVERLAP_OF_MINIO =
  'An object key name filtering rule defined with overlapping prefixes, overlapping suffixes, or ' +
  'overlapping combinations of prefixes and suffixes for the same event types.';

const FILTER = elements({
  S3Key: elements({
    FilterRule: repeated(elements({ Name: required(ANY_TEXT), Value: required(ANY_TEXT) }), 10),
  }),
});
const SHAPE = elements({
  EventBridgeConfiguration: elements({}),
  ...Object.fromEntries(
    KINDS.map((kind) => [
      `${kind}Configuration`,
      repeated(
        elements({
          Id: ANY_TEXT,
          [kind]: required(ANY_TEXT),
          Event: required(ANY_TEXT, EVENT_NAMES.length),
          Filter: FILTER,
          InvocationRole: unimplemented('An operator gives each target its credentials.'),
        }),
        RULES_MAX,
      ),
    ]),
  ),
});

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketNotificationConfiguration.html */
export const NOTIFICATION_OPERATIONS = configurationOperations({
  name: 'BucketNotificationConfiguration',
  configuration: 'notification',
  absent: () => xmlDocument('NotificationConfiguration', []),
  render: ({ rules, hasEventBridge }) =>
    xmlDocument('NotificationConfiguration', [
      ...rules.map(renderRule),
      hasEventBridge ? element('EventBridgeConfiguration', []) : null,
    ]),
  parse: (document, _bucket, _request, { random }) => parseNotification(document, random),
  authorize: openTargets,

  async onStored(before, _request, context) {
    const after = context.view.knownBucket(before.name) ?? before;
    const kept = notificationTargetsOf(notificationOf(after));
    for (const name of notificationTargetsOf(notificationOf(before))) {
      if (kept.includes(name)) continue;
      // Best effort: if this fails, the event delivery job unsubscribes the removed target later.
      await withConsumer(before, name, context, (consumer) => consumer.remove()).catch(
        () => undefined,
      );
    }
  },
});

function parseNotification(document: Buffer, random: Random): NotificationConfiguration | null {
  const root = parseDocument(document, 'NotificationConfiguration', SHAPE);
  if (root.children.length === 0) return null;
  const rules = KINDS.flatMap((kind) =>
    elementsAt(root, `${kind}Configuration`).map((rule) => parseRule(rule, kind, random)),
  );
  const configuration = { rules, hasEventBridge: rules.length < root.children.length };
  if (rules.length > RULES_MAX || notificationTargetsOf(configuration).length > TARGETS_MAX) {
    throw invalidRequest(
      `A bucket may have ${RULES_MAX} configurations with ${TARGETS_MAX} destinations.`,
    );
  }
  for (const [index, rule] of rules.entries()) {
    const earlier = rules.slice(0, index);
    if (earlier.some(({ id }) => id === rule.id))
      throw invalidArgument(
        'Same ID used for multiple configurations. IDs must be unique.',
        'Id',
        rule.id,
      );
    if (earlier.some((other) => rulesOverlap(rule, other)))
      throw invalidArgument(
        rule.arn.startsWith('arn:minio:') ? OVERLAP_OF_MINIO : OVERLAP,
        'Event',
        rule.events.join(', '),
      );
  }
  return configuration;
}

function parseRule(
  rule: XmlElement,
  kind: NotificationRule['kind'],
  random: Random,
): NotificationRule {
  const arn = textAt(rule, kind) ?? '';
  if (targetOfArn(arn) === null) throw invalidArgument('The ARN could not be parsed', kind, arn);
  const events = elementsAt(rule, 'Event').map(({ text }) => text);
  requireEvents(events);
  const filter: Record<string, string | undefined> = {};
  for (const each of elementsAt(rule, 'Filter', 'S3Key', 'FilterRule')) {
    const given = textAt(each, 'Name') ?? '';
    const name = given.toLowerCase();
    const refusal = (message: string): S3Error =>
      invalidArgument(message, 'FilterRule.Name', given);
    if (name !== 'prefix' && name !== 'suffix')
      throw refusal('filter rule name must be either prefix or suffix');
    if (name in filter) throw refusal(`Cannot specify more than one ${name} rule in a filter.`);
    filter[name] = textAt(each, 'Value');
  }
  return {
    id: nonEmpty(textAt(rule, 'Id')) ?? formatUuid(random.bytes(16)),
    kind,
    arn,
    events,
    ...filter,
  };
}

/**
 * Validates event names (N-9). MinIO's read events are never sent, but `mc` requests them by
 * default, so they are accepted alongside at least one event that is sent.
 *
 * @param alsoUnsent other event names that are accepted but never sent
 * @throws S3Error InvalidArgument
 */
export function requireEvents(events: readonly string[], alsoUnsent: readonly string[] = []): void {
  const sent = events.filter((event) => !READ_EVENTS.test(event) && !alsoUnsent.includes(event));
  const unknown = sent.find((event) => !EVENT_NAMES.some((name) => event === `s3:${name}`));
  if (unknown !== undefined) throw invalidArgument(UNSUPPORTED_EVENT, 'Event', unknown);
  if (sent.length > 0) return;
  const message = `${UNSUPPORTED_EVENT}. Only changes to objects make events; access logs have the reads.`;
  throw invalidArgument(message, 'Event', events[0] ?? '');
}

function renderRule({ id, kind, arn, events, prefix, suffix }: NotificationRule): XmlFragment {
  const filters = Object.entries({ Prefix: prefix, Suffix: suffix }).flatMap(([name, value]) =>
    value === undefined
      ? []
      : [element('FilterRule', [textElement('Name', name), textElement('Value', value)])],
  );
  return element(`${kind}Configuration`, [
    textElement('Id', id),
    textElement(kind, arn),
    ...events.map((event) => textElement('Event', event)),
    filters.length === 0 ? null : element('Filter', [element('S3Key', filters)]),
  ]);
}

/**
 * Tests each notification target (N-4), and subscribes it to the bucket's events. Call it before
 * storing the configuration, so that no event is missed.
 */
async function openTargets(
  configuration: NotificationConfiguration | null,
  bucket: BucketRecord,
  { headers, requestId, signal }: S3Request,
  context: OperationContext,
): Promise<void> {
  if (configuration === null) return;
  const { targets, accounts, clock } = context;
  const accountId = accounts.byCanonicalId(bucket.owner)?.accountId ?? '';
  const isSkipped = headers.get('x-amz-skip-destination-validation')?.toLowerCase() === 'true';
  await Promise.all(
    [...new Set(isSkipped ? [] : configuration.rules.map(({ arn }) => arn))].map(async (arn) => {
      const refusal = (reason: string): S3Error =>
        new S3Error(
          'InvalidArgument',
          { ArgumentName1: arn, ArgumentValue1: reason },
          { message: 'Unable to validate the following destination configurations' },
        );
      const name = targetOfArn(arn) ?? '';
      const target = targets.find(name, accountId);
      if (target === null)
        throw refusal('The destination does not exist, or is not for this account');
      // Hide the broker's error from the client: it may contain internal addresses.
      await targets
        .publish(name, target, testMessage(bucket.name, requestId, clock.wallMs()))
        .catch(() => {
          throw refusal('The destination did not accept the test event');
        });
    }),
  );
  for (const name of notificationTargetsOf(configuration))
    await withConsumer(bucket, name, context, (consumer) => consumer.register({ signal }));
}

function withConsumer(
  { bucketId, owner }: BucketRecord,
  target: string,
  { metadata, view }: OperationContext,
  use: (consumer: EventConsumer) => Promise<void>,
): Promise<void> {
  const source = { bucketId, owner, name: notificationConsumer(target) };
  return overIndexGroups(view, (indexGroups) =>
    use(new EventConsumer(metadata, { ...source, indexGroups })),
  );
}
