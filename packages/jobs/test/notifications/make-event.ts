import type { BucketRecord, VersionEvent } from '@azimuth/records';

import type { EventSource } from '../../src/notifications/messages';

/** A bucket that sends these events to the target `queue`, and all events to EventBridge. */
export function makeSource(...events: string[]): EventSource {
  const rules = [{ id: 'r', kind: 'Queue', arn: 'arn:aws:sqs:::queue', events }];
  const configurations = { notification: JSON.stringify({ rules, hasEventBridge: true }) };
  const bucket = { name: 'photos', bucketId: 'b', versioning: 'enabled', configurations };
  return { bucket: bucket as unknown as BucketRecord, accountId: '111122223333', region: 'here' };
}

export function makeEvent(more: Partial<VersionEvent> = {}, details: object = {}): VersionEvent {
  const facts = { logIndex: 255, sizeBytes: 5, etag: 'e', storageClass: 'STANDARD', ...details };
  const version = { key: 'k', versionId: 'v', sequence: 1 };
  return { position: 0, event: 'created', timeMs: 0, ...version, details: facts, ...more };
}
