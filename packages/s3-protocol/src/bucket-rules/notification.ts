import type { BucketRecord } from '@azimuth/records';

import { storedConfiguration } from './stored-configuration';

/** One event notification rule: its target ARN, event types and key filter. */
export interface NotificationRule {
  readonly id: string;
  readonly kind: 'Topic' | 'Queue' | 'CloudFunction';
  readonly arn: string;
  readonly events: readonly string[];
  readonly prefix?: string | undefined;
  readonly suffix?: string | undefined;
}

export interface NotificationConfiguration {
  readonly rules: readonly NotificationRule[];
  /** True sends all events to the target {@link EVENT_BRIDGE}. */
  readonly hasEventBridge: boolean;
}

export const EVENT_BRIDGE = 'eventbridge';

/** The event types that a notification rule may name, without the `s3:` prefix (N-1). */
export const EVENT_NAMES: readonly string[] = [
  ...['LifecycleTransition', 'IntelligentTiering', 'ObjectAcl:Put', 'ReducedRedundancyLostObject'],
  'ObjectRetention:Put',
  ...Object.entries({
    ObjectCreated: ['Put', 'Post', 'Copy', 'CompleteMultipartUpload'],
    ObjectRemoved: ['Delete', 'DeleteMarkerCreated'],
    LifecycleExpiration: ['Delete', 'DeleteMarkerCreated'],
    ObjectRestore: ['Post', 'Completed', 'Delete'],
    ObjectTagging: ['Put', 'Delete'],
    ObjectAnnotation: ['Put', 'Delete'],
    MultipartUpload: ['PartUploaded', 'PartCopied', 'Aborted'],
    Replication: [
      'OperationFailedReplication',
      'OperationNotTracked',
      'OperationMissedThreshold',
      'OperationReplicatedAfterThreshold',
    ],
  }).flatMap(([family, names]) => ['*', ...names].map((name) => `${family}:${name}`)),
];

export function notificationOf(bucket: BucketRecord): NotificationConfiguration | null {
  return storedConfiguration(bucket, 'notification') as NotificationConfiguration | null;
}

/** The name of the target in the ARN of a queue, topic or function, or in an ARN of MinIO. */
export function targetOfArn(arn: string): string | null {
  const [, ofAws, ofMinio] =
    /^arn:(?:aws:(?:sqs|sns|lambda):[\w-]*:\d*:(?:function:)?([\w.-]{1,80})|minio:sqs:[\w-]*:([\w.-]{1,80}):\w+)$/.exec(
      arn,
    ) ?? [];
  return ofAws ?? ofMinio ?? null;
}

export function notificationTargetsOf(
  configuration: NotificationConfiguration | null,
): readonly string[] {
  const names = configuration?.rules.flatMap(({ arn }) => targetOfArn(arn) ?? []) ?? [];
  return [...new Set(configuration?.hasEventBridge === true ? [...names, EVENT_BRIDGE] : names)];
}

export function matchesEvent(rule: NotificationRule, eventName: string, key: string): boolean {
  return (
    hasEvent(rule, eventName) &&
    key.startsWith(decoded(rule.prefix)) &&
    key.endsWith(decoded(rule.suffix))
  );
}

/** N-3: true when one event could match both rules. */
export function rulesOverlap(one: NotificationRule, other: NotificationRule): boolean {
  const [a, b, y, z] = [
    decoded(one.prefix),
    decoded(other.prefix),
    decoded(one.suffix),
    decoded(other.suffix),
  ];
  return (
    (a.startsWith(b) || b.startsWith(a)) &&
    (y.endsWith(z) || z.endsWith(y)) &&
    EVENT_NAMES.some((name) => hasEvent(one, name) && hasEvent(other, name))
  );
}

/** Whether a rule covers the event `name` (given without `s3:`), directly or by wildcard. */
export function hasEvent({ events }: Pick<NotificationRule, 'events'>, name: string): boolean {
  return events.includes(`s3:${name}`) || events.includes(`s3:${name.replace(/:.*/, ':*')}`);
}

/** Decodes a key filter value, which AWS expects form-encoded. Invalid input stays unchanged. */
function decoded(value = ''): string {
  try {
    return decodeURIComponent(value.replaceAll('+', ' '));
  } catch {
    return value;
  }
}
