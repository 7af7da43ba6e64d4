import type { EventLogFilter, EventLogSummary } from '@azimuth/records';

import type { MetadataClient } from '../metadata/metadata-client';

const LOGS_LIMIT = 1_000;

/** Reads the bounds and consumer offsets of each bucket's event log in an index group. */
export async function readEventLogs(
  metadata: Pick<MetadataClient, 'queryIndex'>,
  group: string,
  signal: AbortSignal,
  filter: EventLogFilter = {},
): Promise<readonly EventLogSummary[]> {
  const all: EventLogSummary[] = [];
  for (;;) {
    const query = { after: all.at(-1)?.bucketId ?? null, limit: LOGS_LIMIT, ...filter };
    const logs = await metadata.queryIndex(group, 'ListEventLogs', query, { signal });
    all.push(...logs);
    if (logs.length < LOGS_LIMIT) return all;
  }
}
