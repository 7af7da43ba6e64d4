import type { Clock, Random } from '@azimuth/common';

import type { ClusterInspector } from './cluster-inspector';
import type { ClusterUnderTest } from './cluster-under-test';
import type { Outage } from './outage';
import type { RegionSwitch } from './region-switch';
import type { RequestKind } from './workload/workload';

export interface RunOptions<Cluster = ClusterUnderTest> {
  readonly cluster: Cluster;
  readonly inspector: ClusterInspector;
  readonly regions: RegionSwitch;
  readonly bucket: string;
  /** A bucket with versioning. */
  readonly versionedBucket: string;
  readonly clientCount: number;
  /** Duration of the workload in each phase: before the fault, during it and after the repair. */
  readonly phaseSeconds: number;
  readonly clock: Clock;
  readonly random: Random;
}

export interface ScenarioResult {
  readonly name: string;
  readonly story: string;
  readonly seconds: number;
  readonly operations: number;
  /** Number of operations that were also replayed in the order of the Raft logs. */
  readonly witnessed: number;
  readonly keys: number;
  readonly requests: { readonly read: number; readonly write: number };
  readonly failures: { readonly read: number; readonly write: number };
  /** Number of failures by answer or error. */
  readonly failureReasons: Readonly<Record<string, number>>;
  /** See `outageOf`. */
  readonly outageMs: Outage;
  /** Longest outages that P3 allows. */
  readonly outageMsMax: Outage | null;
  /** Time from the end of the fault until no shard is missing. */
  readonly protectedAfterMs: number;
  readonly shardsVerified: number;
  /** Broken promises, one sentence each; empty when the scenario passed. */
  readonly violations: readonly string[];
  readonly undecidedKeys: readonly string[];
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
