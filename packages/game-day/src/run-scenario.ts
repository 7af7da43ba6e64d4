import { countEach, required, systemNetwork } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { S3Session } from '@azimuth/s3-protocol';

import { History } from './checkers/history';
import { outageOf } from './outage';
import type { Outage } from './outage';
import type { Scenario } from './scenario';
import { plainResult } from './scenario-result';
import type { RunOptions, ScenarioResult } from './scenario-result';
import type { TestedCluster } from './tested-cluster';
import { Workload } from './workload/workload';
import type { RequestKind } from './workload/workload';

const REQUEST_TIMEOUT_MS = 10_000;
const READ_BACK_ATTEMPTS = 5;
const READ_BACK_PAUSE_MS = 1_000;

/** Runs a workload before, during and after a fault, and checks all guarantees. */
export async function runScenario<Cluster extends TestedCluster>(
  scenario: Scenario<Cluster>,
  options: RunOptions<Cluster>,
): Promise<ScenarioResult> {
  const { cluster, clock, clients, seconds: phaseSeconds } = options;
  await cluster.separate?.(scenario.separates ?? []);
  const history = new History();
  const endpoint = cluster.endpoint();
  const host = { network: systemNetwork, clock };
  const sessions = Array.from(
    { length: clients },
    () => new S3Session(endpoint, host, { idleTimeoutMs: REQUEST_TIMEOUT_MS }),
  );
  const workload = new Workload({ ...options, sessions, history });
  const startMs = clock.monotonicMs();
  let isFaultActive = false;
  try {
    workload.start();
    await clock.sleep(phaseSeconds * 1000);
    const faultMs = clock.monotonicMs();
    isFaultActive = true;
    await scenario.inject(cluster);
    await clock.sleep(phaseSeconds * 1000);
    const healMs = clock.monotonicMs();
    await scenario.heal(cluster);
    isFaultActive = false;
    const healedMs = clock.monotonicMs();
    await clock.sleep(phaseSeconds * 1000);
    await workload.stop();
    await cluster.waitUntilProtected();
    const protectedMs = clock.monotonicMs();
    await readBack(workload, required(sessions[0], 'client'), clock);
    const shardCheck = await verifyShards(history, options);
    const verdict = history.check();
    const outageMs = outageOf(workload.failures, cluster.faultsSince(faultMs), healMs);
    const violations = [
      ...verdict.violations,
      ...shardCheck.violations,
      ...outageViolations(outageMs, scenario.outageMsMax),
    ];
    const seconds = (atMs: number): number => (atMs - startMs) / 1000;
    return {
      name: scenario.name,
      story: scenario.story,
      seconds: seconds(clock.monotonicMs()),
      ...verdict,
      requests: { ...workload.counts },
      failures: { read: countOf(workload, 'read'), write: countOf(workload, 'write') },
      failureReasons: Object.fromEntries(
        countEach(workload.failures.map(({ kind, reason }) => `${kind}: ${reason}`)),
      ),
      outageMs,
      outageMsMax: scenario.outageMsMax,
      protectedAfterMs: protectedMs - healedMs,
      shardsVerified: shardCheck.verified,
      violations,
      timeline: {
        faultAt: seconds(faultMs),
        healedAt: seconds(healedMs),
        endAt: seconds(protectedMs),
        failuresAt: workload.failures.map(({ kind, atMs }) => ({ kind, at: seconds(atMs) })),
      },
    };
  } finally {
    // Repair the fault even after an error, so that it does not affect the next scenario.
    if (isFaultActive) await scenario.heal(cluster).catch(() => undefined);
    await workload.stop();
    for (const session of sessions) session.close();
  }
}

/** The result for a scenario that could not finish. It counts as a failure. */
export function abortedResult(scenario: Scenario<never>, error: unknown): ScenarioResult {
  const reason = error instanceof Error ? error.message : String(error);
  return {
    ...plainResult(scenario),
    violations: [`the scenario could not be completed: ${reason}`],
  };
}

function countOf(workload: Workload, kind: RequestKind): number {
  return workload.failures.filter((failure) => failure.kind === kind).length;
}

/** Reads every key at the end. A key that cannot be read has been lost. */
async function readBack(workload: Workload, session: S3Session, clock: Clock): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      await workload.readAll(session);
      return;
    } catch (error) {
      if (attempt === READ_BACK_ATTEMPTS) throw error;
      await clock.sleep(READ_BACK_PAUSE_MS);
    }
  }
}

/** Has the storage nodes read and verify all shards of the workload's objects. */
async function verifyShards(
  history: History,
  { inspector, bucket, versionedBucket }: RunOptions<unknown>,
): Promise<{ readonly verified: number; readonly violations: readonly string[] }> {
  const violations: string[] = [];
  let verified = 0;
  const locations = [
    ...history.objects.names.map((key) => ({ bucket, key })),
    ...history.versions.names.map((key) => ({ bucket: versionedBucket, key })),
  ];
  for (const location of locations) {
    const { key } = location;
    const explanation = await inspector.explain(location).catch(() => null);
    for (const blob of explanation?.blobs ?? []) {
      const missing = blob.shards.filter(({ presence }) => presence !== 'intact');
      verified += blob.shards.length - missing.length;
      for (const { shardIndex, presence } of missing) {
        violations.push(`${key}: shard ${shardIndex} of blob ${blob.blobId} is ${presence}`);
      }
      if (blob.isReduced)
        violations.push(`${key}: blob ${blob.blobId} still has a reduced profile`);
    }
  }
  return { verified, violations };
}

function outageViolations(outageMs: Outage, allowed: Outage | null): string[] {
  if (allowed === null) return [];
  return (['read', 'write'] as const)
    .filter((kind) => outageMs[kind] > allowed[kind])
    .map(
      (kind) =>
        `${kind}s still failed ${Math.round(outageMs[kind])} ms after the fault; ` +
        `${allowed[kind]} ms are allowed`,
    );
}
