import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { counted, seededRandom, StoreError, systemNetwork } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { Provisioner } from '@azimuth/s3-protocol';

import { ClusterUnderTest } from './cluster-under-test';
import type { ClusterInspector, GameDayContext, GameDayPlan } from './game-day-context';
import { hasPassed, problemsOf, renderMarkdown, renderTimeline, seconds } from './report';
import type { GameDayReport } from './report';
import { abortedResult, runScenario } from './run-scenario';
import type { Scenario } from './scenario';
import { chooseScenarios, missingFlags } from './scenario-choice';
import type { RunOptions, ScenarioResult } from './scenario-result';
import { rounds } from './scenarios';
import type { Progress } from './scenarios';
import type { TestedCluster } from './tested-cluster';

const SETUP_TIMEOUT_MS = 10_000;

/**
 * Runs the fault scenarios one after another and prints each result. Returns true if all pass.
 *
 * @throws StoreError INVALID_ARGUMENT for an unknown scenario, UNAVAILABLE for a named scenario
 *   that the cluster does not support.
 */
export function runGameDay(plan: GameDayPlan, context: GameDayContext): Promise<boolean> {
  return runScenarios(plan, context, (random) => {
    const cluster = new ClusterUnderTest({ ...context, directory: plan.data, random });
    return { cluster, scenarios: supportedScenarios(plan, cluster, context) };
  });
}

/** Runs the fault scenarios that `open` returns against its cluster. True if all pass. */
export async function runScenarios<Cluster extends TestedCluster>(
  plan: GameDayPlan,
  context: GameDayContext,
  open: (random: Random) => { cluster: Cluster; scenarios: readonly Scenario<Cluster>[] },
): Promise<boolean> {
  const { inspector, clock, show } = context;
  const seed = plan.seed ?? context.random.below(2 ** 31);
  const random = seededRandom(seed);
  const { cluster, scenarios } = open(random);
  const startedAt = new Date(clock.wallMs()).toISOString();
  const results = [...earlierResults(plan)];
  const progress: Progress = {
    checked: () => results.reduce((sum, { operations }) => sum + operations, 0),
    hasRun: (wanted) => results.some(({ name }) => name === wanted),
  };
  show({ seed, scenarios: scenarios.map(({ name }) => name), earlierResults: results.length }, [
    `${counted(scenarios.length, 'scenario')}, seed ${seed}; the report already has ` +
      counted(results.length, 'result'),
  ]);
  for (const scenario of rounds(scenarios, plan.operations ?? null, progress)) {
    const bucket = `game-day-${seed}-${results.length}`;
    const buckets = { bucket, versionedBucket: `${bucket}-versions` };
    const options = { ...plan, ...context, ...buckets, cluster, random };
    const result = await runOne(scenario, options).catch((error: unknown) =>
      abortedResult(scenario, error),
    );
    results.push(result);
    show({ ...result, hasPassed: hasPassed(result) }, renderResult(result));
    // Write the report after each scenario, so that an interrupted run keeps its results.
    const report = { startedAt, cluster: await describe(inspector), seed, results };
    if (plan.report !== undefined) writeReport(plan.report, report);
  }
  return results.every(hasPassed);
}

function supportedScenarios(
  { scenarios }: GameDayPlan,
  cluster: ClusterUnderTest,
  { show }: GameDayContext,
): readonly Scenario[] {
  const abilities = { ...cluster.region(), hasRegions: cluster.regions().length > 1 };
  return chooseScenarios(scenarios).filter((scenario) => {
    const { name } = scenario;
    if (scenarios === null && scenario.isOptIn === true) {
      show({ skipped: name }, [`skipped ${name}: it runs only with --scenario`]);
      return false;
    }
    const flags = missingFlags(scenario, abilities).join(' ');
    if (flags === '') return true;
    if (scenarios !== null) {
      throw new StoreError('UNAVAILABLE', {
        reason: `the cluster does not support the scenario ${name}`,
        hint: `start it with ${flags}`,
      });
    }
    show({ skipped: name, flags }, [`skipped ${name}: the cluster must run with ${flags}`]);
    return false;
  });
}

async function runOne<Cluster extends TestedCluster>(
  scenario: Scenario<Cluster>,
  options: RunOptions<Cluster>,
): Promise<ScenarioResult> {
  const { bucket, versionedBucket } = options;
  await options.cluster.waitUntilProtected();
  if (scenario.run !== undefined) return scenario.run(options);
  const store = new Provisioner(options.cluster.endpoint(), {
    network: systemNetwork,
    clock: options.clock,
  });
  try {
    await store.createBucket(bucket);
    await store.createBucket(versionedBucket, { isVersioned: true });
  } finally {
    store.close();
  }
  return runScenario(scenario, options);
}

async function describe(inspector: ClusterInspector): Promise<string> {
  const map = await inspector.map(SETUP_TIMEOUT_MS);
  if (map === null) return 'a cluster that no longer responds';
  const { zones, erasureProfile } = map.settings;
  return (
    `${counted(zones.length, 'zone')}, ${counted(map.nodes.size, 'storage node')}, ` +
    `${erasureProfile.k}+${erasureProfile.m}`
  );
}

function renderResult(result: ScenarioResult): string[] {
  const { name, operations, witnessed, outageMs, protectedAfterMs } = result;
  const verdict = `${hasPassed(result) ? 'PASS' : 'FAIL'} ${name}: ${operations} operations checked`;
  const problems = problemsOf(result).map((problem) => `  ${problem}`);
  // This scenario recorded no timeline, so there are no outage durations to print.
  if (result.timeline.endAt === 0) return [verdict, ...problems];
  return [
    `${verdict}, ` +
      `${witnessed} also in log order; reads failed for ${seconds(outageMs.read)}, writes for ` +
      `${seconds(outageMs.write)}; no shard missing ${seconds(protectedAfterMs)} after the repair`,
    ...problems,
  ];
}

function earlierResults({ report, resume }: GameDayPlan): readonly ScenarioResult[] {
  if (!resume || report === undefined) return [];
  const path = join(report, 'report.json');
  if (!existsSync(path)) return [];
  return (JSON.parse(readFileSync(path, 'utf8')) as GameDayReport).results;
}

function writeReport(directory: string, report: GameDayReport): void {
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'report.md'), renderMarkdown(report));
  writeFileSync(join(directory, 'report.json'), `${JSON.stringify(report, null, 2)}\n`);
  writeFileSync(join(directory, 'timeline.svg'), renderTimeline(report.results));
}
