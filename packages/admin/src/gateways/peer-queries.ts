/** Queries between gateways about their requests. Each worker process has its own request log. */
import { groupBy, sumOf } from '@azimuth/common';
import type { Siblings } from '@azimuth/common';

import type { ActivitySlot, RequestLog, TraceFilter } from './request-log';

/** The read position in each worker's request log; null to read only future requests. */
export type TraceCursor = readonly (number | null)[];

export type PeerQuery =
  | { readonly kind: 'activity'; readonly fromSlot: number }
  | { readonly kind: 'trace'; readonly from: TraceCursor; readonly filter: TraceFilter };

type Trace = ReturnType<RequestLog['readTrace']>;

export interface PeerResponses {
  readonly activity: readonly ActivitySlot[];
  readonly trace: Omit<Trace, 'next'> & { readonly next: TraceCursor };
}

export type QueryWorkers = (query: PeerQuery) => Promise<PeerResponses[keyof PeerResponses]>;

/** Lets sibling workers read `log`. Returns a function that queries all workers' logs. */
export function shareRequestLog(log: RequestLog, siblings: Siblings): QueryWorkers {
  const activity = siblings.topic('activity', (fromSlot: number) => log.slotsFrom(fromSlot));
  const trace = siblings.topic('trace', ({ from, filter }: PeerQuery & { kind: 'trace' }) =>
    log.readTrace(from[siblings.index] ?? null, filter),
  );
  return async (query) => {
    if (query.kind === 'activity')
      return addSlots((await activity.askAll(query.fromSlot)).flatMap((slots) => slots ?? []));
    const traces = await trace.askAll(query);
    return {
      requests: traces.flatMap((each) => each?.requests ?? []),
      skipped: sumOf(traces.map((each) => each?.skipped ?? 0)),
      next: traces.map((each, index) => each?.next ?? query.from[index] ?? null),
    };
  };
}

/** Merges the time slots that have the same start, and sorts them oldest first. */
function addSlots(slots: readonly ActivitySlot[]): ActivitySlot[] {
  const add = (a: ActivitySlot, b: ActivitySlot): ActivitySlot => ({
    slot: a.slot,
    requests: a.requests + b.requests,
    errors: a.errors + b.errors,
    receivedBytes: a.receivedBytes + b.receivedBytes,
    sentBytes: a.sentBytes + b.sentBytes,
    latencies: a.latencies.map((count, latencyClass) => count + (b.latencies[latencyClass] ?? 0)),
    limitsReached: [...new Set([a, b].flatMap(({ limitsReached = [] }) => limitsReached))],
  });
  const ofEachTime = [...groupBy(slots, ({ slot }) => slot).values()];
  return ofEachTime.map((same) => same.reduce(add)).sort((a, b) => a.slot - b.slot);
}
