import type { MetadataClient } from '../metadata/metadata-client';
import { WATCH_AGE_MAX_MS } from '../view/cluster-view';
import type { ClusterView } from '../view/cluster-view';
import { indexGroupsOf } from '../view/index-groups';
import { EventConsumer } from './event-consumer';
import { readEventLogs } from './read-event-logs';

interface Consumer {
  readonly bucketId: string;
  readonly name: string;
}

/**
 * Returns a job that removes abandoned event log consumers, so that no events are kept for them. A
 * consumer must look abandoned in two consecutive runs, because a new one may be visible before the
 * notification or replication rule that it serves.
 */
export function abandonedConsumersJob(
  { metadata, view }: { readonly metadata: MetadataClient; readonly view: ClusterView },
  isAbandoned: (consumer: Consumer) => boolean,
  onRemoved?: (consumer: Consumer) => void,
): (signal: AbortSignal) => Promise<void> {
  let suspects = new Map<string, Consumer>();
  return async (signal) => {
    const indexGroups = indexGroupsOf(view.map());
    const found = new Map<string, Consumer>();
    for (const group of indexGroups) {
      for (const { bucketId, consumers } of await readEventLogs(metadata, group, signal)) {
        for (const { name } of consumers) {
          if (isAbandoned({ bucketId, name })) found.set(`${bucketId} ${name}`, { bucketId, name });
        }
      }
    }
    if (view.ageMs() > WATCH_AGE_MAX_MS) return;
    const confirmed = [...found].filter(([id]) => suspects.has(id));
    suspects = found;
    for (const [, consumer] of confirmed) {
      // Check again: the consumer may have come back into use while we read the event logs.
      if (!isAbandoned(consumer)) continue;
      await new EventConsumer(metadata, { indexGroups, ...consumer }).remove({ signal });
      onRemoved?.(consumer);
    }
  };
}
