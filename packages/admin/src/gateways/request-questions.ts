/** What one gateway asks another about its requests. Each worker of a gateway has its own log. */
import { groupBy, sumOf } from '@azimuth/common';
import type { Siblings } from '@azimuth/common';

import type { ActivitySlot, RequestLog, TraceFilter } from './request-log';

/** For each worker: the number of its next request, or null to begin with the next to come. */
export type TraceCursor = readonly (number | null)[];

export type Question =
  | { readonly kind: 'activity'; readonly fromSlot: number }
  | { readonly kind: 'trace'; readonly from: TraceCursor; readonly filter: TraceFilter };

type Trace = ReturnType<RequestLog['readTrace']>;

export interface Answers {
  readonly activity: readonly ActivitySlot[];
  readonly trace: Omit<Trace, 'next'> & { readonly next: TraceCursor };
}

export type AskWorkers = (question: Question) => Promise<Answers[keyof Answers]>;

/** Lets the siblings read `log`. Returns a function that answers for all of them. */
export function shareRequestLog(log: RequestLog, siblings: Siblings): AskWorkers {
  const activity = siblings.topic('activity', (fromSlot: number) => log.slotsFrom(fromSlot));
  const trace = siblings.topic('trace', ({ from, filter }: Question & { kind: 'trace' }) =>
    log.readTrace(from[siblings.index] ?? null, filter),
  );
  return async (question) => {
    if (question.kind === 'activity')
      return addSlots((await activity.askAll(question.fromSlot)).flatMap((slots) => slots ?? []));
    const traces = await trace.askAll(question);
    return {
      requests: traces.flatMap((each) => each?.requests ?? []),
      skipped: sumOf(traces.map((each) => each?.skipped ?? 0)),
      next: traces.map((each, index) => each?.next ?? question.from[index] ?? null),
    };
  };
}

/** Returns one slot for each time, the oldest first. */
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
