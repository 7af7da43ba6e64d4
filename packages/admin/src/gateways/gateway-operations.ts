/** Operations that show gateway traffic, and that control a development cluster's zones. */
import { getOrAdd, groupBy, invalidArgument, sendHttp, sumOf } from '@azimuth/common';
import * as z from 'zod';

import { requireRootKey, RESPONSE_TIMEOUT_MS } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';
import { reads, timeLimitSeconds, withoutQuorum, writes } from '../operation';
import type { Call } from '../operation';
import { queryGateways } from './gateway-peers';
import type { TraceCursor } from './peer-queries';
import { latencyOfClass, SLOT_MS, SLOTS_KEPT, TRACE_FILTER } from './request-log';
import type { ActivitySlot, TracedRequest } from './request-log';

const TRACE_POLL_MS = 250;

/** Live trace output: a request, a gateway's new reachability, or a count of dropped records. */
export type TraceStep = { readonly gateway: string } & (
  TracedRequest | { readonly isAnswering: boolean } | { readonly skipped: number }
);

export const GATEWAY_OPERATIONS = {
  GetActivity: reads({}, readActivity),
  /** Streams a record of each request that finishes on any gateway. Records contain no secrets. */
  TraceRequests: reads(
    { ...TRACE_FILTER, timeLimitSeconds },
    async (call: Call<TraceStep>, input) => {
      const { timeLimitSeconds: seconds, ...filter } = input;
      await requireRootKey(call);
      const cursors = new Map<string, TraceCursor | null>();
      const endMs = call.clock.monotonicMs() + 1_000 * seconds;
      do {
        const responses = await queryGateways(call, (gateway) => {
          return { kind: 'trace', from: cursors.get(gateway) ?? [], filter } as const;
        });
        const steps: TraceStep[] = [];
        for (const [gateway, response] of responses) {
          const [before, isAnswering] = [cursors.get(gateway), response !== null];
          if (before === undefined || (before !== null) !== isAnswering)
            steps.push({ gateway, isAnswering });
          cursors.set(gateway, response?.next ?? null);
          if (response !== null && response.skipped > 0)
            steps.push({ gateway, skipped: response.skipped });
        }
        const requests = responses.flatMap(([gateway, response]) =>
          (response?.requests ?? []).map((request) => ({ gateway, ...request })),
        );
        await call.report([...steps, ...requests.sort((a, b) => a.timeMs - b.timeMs)]);
        await call.clock.sleep(TRACE_POLL_MS);
      } while (call.clock.monotonicMs() < endMs);
    },
  ),
  /** Asks the launcher of a development cluster to kill or start a zone. It does not wait. */
  ControlZone: withoutQuorum(
    writes(
      { action: z.enum(['kill', 'start']), zone: z.string().regex(/^[a-z0-9-]{1,31}$/) },
      async ({ gameDayUrl, network, clock }, { action, zone }) => {
        if (gameDayUrl === undefined)
          throw invalidArgument('only the gateways of a development cluster can kill a zone');
        const request = { method: 'POST', timeoutMs: RESPONSE_TIMEOUT_MS, network, clock };
        const { status, body } = await sendHttp(`${gameDayUrl}/${action}/${zone}`, request);
        if (status !== 202) throw invalidArgument(body.toString());
      },
    ),
  ),
};

/** Each gateway's last fetched request counters, so that the charts keep them after it crashes. */
const histories = new WeakMap<object, Map<string, readonly ActivitySlot[]>>();

/**
 * Returns the last hour's S3 traffic of all gateways, as time series in ten-second steps. A gateway
 * loses its history when it restarts.
 */
export async function readActivity(cluster: ClusterAccess) {
  const history = getOrAdd(histories, cluster.view, () => new Map());
  const current = Math.floor(cluster.clock.wallMs() / SLOT_MS);
  const first = current - SLOTS_KEPT;
  const responses = await queryGateways(cluster, (gateway) => {
    return { kind: 'activity', fromSlot: history.get(gateway)?.at(-1)?.slot ?? first } as const;
  });
  for (const [gateway, slots] of responses) {
    const older = history.get(gateway)?.filter(({ slot }) => slot < (slots?.[0]?.slot ?? Infinity));
    history.set(gateway, [...(older ?? []), ...(slots ?? [])]);
  }
  for (const [gateway, slots] of history) {
    const recent = slots.filter(({ slot }) => slot >= first);
    if (recent.length === 0) history.delete(gateway);
    else history.set(gateway, recent);
  }
  const silentGateways = responses.flatMap(([gateway, slots]) => (slots === null ? gateway : []));
  return { ...seriesOf([...history.values()].flat(), first), silentGateways };
}

/** Merges statistics per `SLOT_MS` interval into a one-hour series, from interval `first` on. */
export function seriesOf(slots: readonly ActivitySlot[], first: number) {
  const bySlot = groupBy(slots, ({ slot }) => slot);
  const steps = Array.from({ length: SLOTS_KEPT }, (_, at) => bySlot.get(first + at) ?? []);
  const perSecond = (name: Exclude<keyof ActivitySlot, 'latencies' | 'limitsReached'>): number[] =>
    steps.map((ofStep) => sumOf(ofStep.map((each) => each[name])) / (SLOT_MS / 1_000));
  return {
    startMs: first * SLOT_MS,
    stepMs: SLOT_MS,
    requestsPerSecond: perSecond('requests'),
    errorsPerSecond: perSecond('errors'),
    receivedBytesPerSecond: perSecond('receivedBytes'),
    sentBytesPerSecond: perSecond('sentBytes'),
    /** Median time to first byte, rounded up to a histogram bucket. Null without requests. */
    p50Ms: steps.map((ofStep) => percentileOf(ofStep, 0.5)),
    p99Ms: steps.map((ofStep) => percentileOf(ofStep, 0.99)),
  };
}

function percentileOf(slots: readonly ActivitySlot[], share: number): number | null {
  let left = share * sumOf(slots.map(({ requests }) => requests));
  const found = (slots[0]?.latencies ?? []).findIndex((_, latencyClass) => {
    left -= sumOf(slots.map(({ latencies }) => latencies[latencyClass] ?? 0));
    return left <= 0;
  });
  return found < 0 ? null : Math.round(100 * latencyOfClass(found)) / 100;
}
