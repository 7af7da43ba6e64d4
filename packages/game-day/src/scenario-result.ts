import type { HistoryVerdict } from './checkers/history';
import type { ClusterUnderTest } from './cluster-under-test';
import type { GameDayContext, GameDayPlan } from './game-day-context';
import type { Outage } from './outage';
import type { RequestKind } from './workload/workload';

export interface RunOptions<Cluster = ClusterUnderTest> extends GameDayContext, GameDayPlan {
  readonly cluster: Cluster;
  readonly bucket: string;
  readonly versionedBucket: string;
}

export interface ScenarioResult extends HistoryVerdict {
  readonly name: string;
  readonly story: string;
  readonly seconds: number;
  readonly requests: { readonly read: number; readonly write: number };
  readonly failures: { readonly read: number; readonly write: number };
  /** Number of failed requests, by response or error. */
  readonly failureReasons: Readonly<Record<string, number>>;
  /** How long after a fault requests still failed, at worst, for reads and for writes. */
  readonly outageMs: Outage;
  /** The longest outages that the availability guarantee (P3) allows; null for no limit. */
  readonly outageMsMax: Outage | null;
  /** Time from the end of the fault until no shard is missing. */
  readonly protectedAfterMs: number;
  readonly shardsVerified: number;
  /** Data for the chart, in seconds from the start. */
  readonly timeline: Timeline;
}

export interface Timeline {
  readonly faultAt: number;
  readonly healedAt: number;
  readonly endAt: number;
  readonly failuresAt: readonly { readonly kind: RequestKind; readonly at: number }[];
}

/** A result without measurements. */
export function plainResult({
  name,
  story,
  outageMsMax,
}: Pick<ScenarioResult, 'name' | 'story' | 'outageMsMax'>): ScenarioResult {
  const none = { read: 0, write: 0 };
  return {
    name,
    story,
    outageMsMax,
    seconds: 0,
    operations: 0,
    witnessed: 0,
    keys: 0,
    requests: none,
    failures: none,
    failureReasons: {},
    outageMs: none,
    protectedAfterMs: 0,
    shardsVerified: 0,
    undecidedKeys: [],
    violations: [],
    timeline: { faultAt: 0, healedAt: 0, endAt: 0, failuresAt: [] },
  };
}
