import { lookUp } from '@azimuth/common';
import { indexSlotOfKey, REPLICATION_CONSUMER } from '@azimuth/records';
import type { CopyBacklog, PendingCopy } from '@azimuth/records';

import { addressOf } from '../index-state';
import type { IndexState } from '../index-state';

const READ_EVENTS = 500;
/**
 * Most change log events to search for the oldest unreplicated version. The search starts at the
 * replication workers' checkpoint, which lags, so it must skip versions that are already copied.
 */
const ARRIVED_EVENTS_MAX = 10_000;

/** Returns a bucket's replication backlog: counts per rule, oldest copy per destination. */
export async function copyBacklog(state: IndexState, bucketId: string): Promise<CopyBacklog> {
  const rules = await state.versions.copies.read(bucketId);
  const destinations = new Set(
    rules.filter(({ pendingVersions }) => pendingVersions > 0).map((rule) => rule.destination),
  );
  const oldest: PendingCopy[] = [];
  for (const destination of destinations) {
    const found = await oldestPending(state, bucketId, destination);
    if (found !== null) oldest.push(found);
  }
  return { rules, oldest };
}

/** Finds the oldest version in the bucket's change log that awaits replication to `destination`. */
async function oldestPending(
  { events, versions, slots }: IndexState,
  bucketId: string,
  destination: string,
): Promise<PendingCopy | null> {
  const log = events.find(bucketId);
  const consumer = log?.consumers.find(({ name }) => name === REPLICATION_CONSUMER + destination);
  // Give up if the log dropped events before replication read them: the oldest may be among them.
  if (log === null || consumer === undefined || consumer.position < log.first) return null;
  let { position } = consumer;
  for (let read = 0; read < ARRIVED_EVENTS_MAX; read += READ_EVENTS) {
    const page = await events.read(bucketId, position, READ_EVENTS);
    for (const { key, versionId, sequence, timeMs: sinceMs } of page) {
      if (!slots.owns(indexSlotOfKey(bucketId, key))) continue;
      const head = versions.find(addressOf({ bucketId, key }), versionId)?.head;
      if (head?.sequence !== sequence) continue;
      const isPending = lookUp(head.replication, destination)?.status === 'PENDING';
      if (isPending) return { destination, key, versionId, sinceMs };
    }
    const last = page.at(-1);
    if (last === undefined) return null;
    position = last.position + 1;
  }
  return null;
}
