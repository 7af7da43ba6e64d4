/**
 * Turns the events of a bucket into the messages of S3 and EventBridge. Pure.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/notification-content-structure.html
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/ev-events.html
 */
import { createHash } from 'node:crypto';

import { formatUuid, lookUp } from '@azimuth/common';
import type { BucketRecord, EventDetails, VersionEvent, VersionEventKind } from '@azimuth/records';
import {
  EVENT_BRIDGE,
  hasEvent,
  isArchived,
  isoSeconds,
  matchesEvent,
  notificationOf,
  retainUntilMs,
  targetOfArn,
} from '@azimuth/s3-protocol';

import type { Message } from './brokers/broker';
import type { TargetRecord } from './targets';

/** The principal and source IP to report for events without a request, such as expirations. */
const SERVICE = 's3.amazonaws.com';
const NOBODY = { operation: '', requestId: '', principalId: '', sourceIp: '' };
/** Event names that depend on the request's operation. They override `PLAIN_NAMES`. */
const NAMES_BY_OPERATION: Readonly<Partial<Record<VersionEventKind, Record<string, string>>>> = {
  created: {
    PostObject: 'ObjectCreated:Post',
    CopyObject: 'ObjectCreated:Copy',
    CompleteMultipartUpload: 'ObjectCreated:CompleteMultipartUpload',
  },
  'tags-changed': { DeleteObjectTagging: 'ObjectTagging:Delete' },
  'lock-changed': { PutObjectRetention: 'ObjectRetention:Put' },
  'part-stored': { UploadPartCopy: 'MultipartUpload:PartCopied' },
  'absent-key-deleted': { DeleteObjects: 'ObjectRemoved:Delete' },
};
/**
 * Operations that record their name with each change, because the notification's event name depends
 * on it. DeleteObjects is left out to save space: it makes up to 1,000 changes.
 */
const NAMING_OPERATIONS: ReadonlySet<string> = new Set(
  Object.values(NAMES_BY_OPERATION)
    .flatMap((names) => Object.keys(names))
    .filter((operation) => operation !== 'DeleteObjects'),
);
const PLAIN_NAMES: Readonly<Partial<Record<VersionEventKind, string>>> = {
  created: 'ObjectCreated:Put',
  'tags-changed': 'ObjectTagging:Put',
  'part-stored': 'MultipartUpload:PartUploaded',
  'acl-changed': 'ObjectAcl:Put',
  'upload-aborted': 'MultipartUpload:Aborted',
  'restore-requested': 'ObjectRestore:Post',
  'restore-completed': 'ObjectRestore:Completed',
  'restore-expired': 'ObjectRestore:Delete',
  'copy-failed': 'Replication:OperationFailedReplication',
  'copy-overdue': 'Replication:OperationMissedThreshold',
  'copy-arrived-late': 'Replication:OperationReplicatedAfterThreshold',
};
/** EventBridge detail types by event name or family. Other events are not sent there. */
const DETAIL_TYPES: Readonly<Record<string, string>> = {
  ObjectCreated: 'Object Created',
  ObjectRemoved: 'Object Deleted',
  LifecycleExpiration: 'Object Deleted',
  LifecycleTransition: 'Object Storage Class Changed',
  IntelligentTiering: 'Object Access Tier Changed',
  ObjectAcl: 'Object ACL Updated',
  ObjectRetention: 'Object Retention Updated',
  'ObjectRestore:Post': 'Object Restore Initiated',
  'ObjectRestore:Completed': 'Object Restore Completed',
  'ObjectRestore:Delete': 'Object Restore Expired',
  'ObjectTagging:Put': 'Object Tags Added',
  'ObjectTagging:Delete': 'Object Tags Deleted',
};

export interface EventSource {
  readonly bucket: BucketRecord;
  readonly accountId: string;
  readonly region: string;
}

type Occurrence = EventSource &
  VersionEvent &
  EventDetails & { readonly name: string; readonly id: string };

/** The message of an event for a target; null when the rules of the bucket send none there. */
export function messageOf(
  source: EventSource,
  event: VersionEvent,
  target: string,
  format: TargetRecord['format'],
): Message | null {
  const { bucket } = source;
  const { details, key } = event;
  const [name, configuration] = [details && eventNameOf(event, details), notificationOf(bucket)];
  if (details === undefined || name === undefined || configuration === null) return null;
  const rule = configuration.rules.find(
    (each) => targetOfArn(each.arn) === target && matchesEvent(each, name, key),
  );
  if (rule === undefined && !(configuration.hasEventBridge && target === EVENT_BRIDGE)) return null;
  const id = formatUuid(
    createHash('sha256')
      .update(JSON.stringify([bucket.bucketId, key, details.logIndex, name, target]))
      .digest(),
  );
  const occurrence = { ...source, ...event, ...details, name, id };
  const body =
    rule !== undefined && format === 's3'
      ? { Records: [s3Record(occurrence, rule.id)] }
      : bridgeEvent(occurrence);
  return body && { id, key: `${bucket.name}/${key}`, body: JSON.stringify(body) };
}

/** The event filter of a ListenBucketNotification call. `prefix` and `suffix` are not encoded. */
interface ListenerFilter {
  readonly events: readonly string[];
  readonly prefix: string;
  readonly suffix: string;
}

/**
 * Formats an event for MinIO's ListenBucketNotification; empty if `filter` excludes it. As in
 * MinIO, the event name starts with `s3:` and the key is not encoded. The requester is omitted.
 */
export function listenerLine(
  source: EventSource,
  event: VersionEvent,
  filter: ListenerFilter,
): string {
  const { details, key } = event;
  if (details === undefined || !key.startsWith(filter.prefix) || !key.endsWith(filter.suffix))
    return '';
  // As in MinIO, a lifecycle expiry also matches a filter for ordinary deletes.
  const name = [eventNameOf(event, details), eventNameOf({ event: event.event }, details)].find(
    (each) => each !== undefined && hasEvent(filter, each),
  );
  if (name === undefined) return '';
  const record = s3Record({ ...source, ...event, ...details, name, id: '', request: NOBODY }, '');
  const s3 = { ...record.s3, object: { ...record.s3.object, key } };
  return `${JSON.stringify({ Records: [{ ...record, eventName: `s3:${name}`, s3 }] })}\n`;
}

/** True if an S3 operation has its own event name, such as `ObjectCreated:Copy` for CopyObject. */
export function namesItsEvents(operation: string): boolean {
  return NAMING_OPERATIONS.has(operation);
}

/** Builds the `s3:TestEvent` message that checks a target (N-4). */
export function testMessage(bucket: string, requestId: string, nowMs: number): Message {
  const body = {
    Service: 'Amazon S3',
    Event: 's3:TestEvent',
    Time: new Date(nowMs),
    Bucket: bucket,
    RequestId: requestId,
    HostId: '',
  };
  return { id: requestId, key: bucket, body: JSON.stringify(body) };
}

/** The S3 event name, such as `ObjectCreated:Put`; undefined if there is none (N-1, N-2, N-8). */
function eventNameOf(
  { event, cause }: Pick<VersionEvent, 'event' | 'cause'>,
  details: EventDetails,
): string | undefined {
  const removal = cause === 'lifecycle' ? 'LifecycleExpiration' : 'ObjectRemoved';
  switch (event) {
    case 'deleted':
      return `${removal}:Delete`;
    case 'marker-created':
      return `${removal}:DeleteMarkerCreated`;
    case 'transitioned':
      if (details.accessTier === undefined) return 'LifecycleTransition';
      return isArchived(details) ? 'IntelligentTiering' : undefined;
    default:
      return (
        lookUp(NAMES_BY_OPERATION[event], details.request?.operation ?? '') ?? PLAIN_NAMES[event]
      );
  }
}

function objectOf({ bucket, event, versionId, sizeBytes, etag, logIndex }: Occurrence) {
  const hasBytes = etag !== '' && event !== 'deleted';
  return {
    size: hasBytes ? sizeBytes : undefined,
    eTag: hasBytes ? etag : undefined,
    versionId: bucket.versioning === 'unversioned' || versionId === '' ? undefined : versionId,
    sequencer: logIndex.toString(16).toUpperCase().padStart(18, '0'),
  };
}

function retentionOf({ retention, timeMs }: Occurrence): readonly [mode?: string, until?: Date] {
  if (retention === undefined) return [];
  return [retention.mode, new Date(retainUntilMs(retention, timeMs))];
}

/** The `eventVersion` of a record, which depends on the event name (N-2). */
function eventVersionOf(name: string): string {
  if (/^Object(Created|Removed|Restore:(Post|Completed))/.test(name)) return '2.1';
  if (/^(ObjectRetention|MultipartUpload):/.test(name)) return '2.6';
  return name.startsWith('Replication') ? '2.2' : '2.3';
}

function s3Record(occurrence: Occurrence, configurationId: string) {
  const { name, bucket, request, storageClass, accessTier, restoredUntilMs = 0 } = occurrence;
  const { uploadId, partNumber } = occurrence;
  const [mode, retainUntilDate] = retentionOf(occurrence);
  const extras: Readonly<Record<string, object>> = {
    'ObjectRetention:Put': { objectRetentionEventData: { mode, retainUntilDate } },
    'ObjectRestore:Completed': {
      glacierEventData: {
        restoreEventData: {
          lifecycleRestorationExpiryTime: new Date(restoredUntilMs),
          lifecycleRestoreStorageClass: storageClass,
        },
      },
    },
    LifecycleTransition: {
      lifecycleEventData: { transitionEventData: { destinationStorageClass: storageClass } },
    },
    IntelligentTiering: { intelligentTieringEventData: { destinationAccessTier: accessTier } },
  };
  // Keys are form-encoded, except for slashes (N-6).
  const key = new URLSearchParams({ '': occurrence.key })
    .toString()
    .slice(1)
    .replaceAll('%2F', '/');
  return {
    eventVersion: eventVersionOf(name),
    eventSource: 'aws:s3',
    awsRegion: occurrence.region,
    eventTime: new Date(occurrence.timeMs),
    eventName: name,
    userIdentity: { principalId: request?.principalId ?? SERVICE },
    requestParameters: { sourceIPAddress: request?.sourceIp ?? SERVICE },
    responseElements: { 'x-amz-request-id': request?.requestId ?? '', 'x-amz-id-2': '' },
    s3: {
      s3SchemaVersion: '1.0',
      configurationId,
      bucket: {
        name: bucket.name,
        ownerIdentity: { principalId: occurrence.accountId },
        arn: `arn:aws:s3:::${bucket.name}`,
      },
      object: { key, ...objectOf(occurrence) },
    },
    ...lookUp(extras, name),
    ...(uploadId !== undefined && { multipartUploadEventData: { uploadId, partNumber } }),
  };
}

function bridgeEvent(occurrence: Occurrence): object | null {
  const { name, bucket, key, request, storageClass, restoredUntilMs = 0 } = occurrence;
  const [family = '', verb] = name.split(':');
  const type = lookUp(DETAIL_TYPES, name) ?? lookUp(DETAIL_TYPES, family);
  if (type === undefined) return null;
  const { size, eTag, versionId, sequencer } = objectOf(occurrence);
  const deletion = {
    'deletion-type': verb === 'Delete' ? 'Permanently Deleted' : 'Delete Marker Created',
  };
  const [mode, until] = retentionOf(occurrence);
  const extras: Readonly<Record<string, object>> = {
    ObjectRetention: { 'object-retention-event-data': { mode, 'retain-until-date': until } },
    ObjectCreated: {
      reason: verb === 'Post' ? 'POST Object' : (request?.operation ?? 'PutObject'),
    },
    ObjectRemoved: { reason: 'DeleteObject', ...deletion },
    LifecycleExpiration: { reason: 'Lifecycle Expiration', ...deletion },
    LifecycleTransition: { 'destination-storage-class': storageClass },
    IntelligentTiering: { 'destination-access-tier': occurrence.accessTier },
    ObjectRestore: {
      'source-storage-class': storageClass,
      ...(verb === 'Completed' && { 'restore-expiry-time': new Date(restoredUntilMs) }),
    },
  };
  const { requestId, principalId = SERVICE, sourceIp } = request ?? {};
  return {
    version: '0',
    id: occurrence.id,
    'detail-type': type,
    source: 'aws.s3',
    account: occurrence.accountId,
    time: isoSeconds(occurrence.timeMs),
    region: occurrence.region,
    resources: [`arn:aws:s3:::${bucket.name}`],
    detail: {
      version: '0',
      bucket: { name: bucket.name },
      object: { key, size, etag: eTag, 'version-id': versionId, sequencer },
      'request-id': requestId,
      requester: principalId,
      'source-ip-address': sourceIp,
      ...lookUp(extras, family),
    },
  };
}
