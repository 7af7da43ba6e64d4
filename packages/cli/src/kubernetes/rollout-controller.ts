import { isDeepStrictEqual } from 'node:util';

import { StoreError } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';

import { deletePod } from './kubernetes-api';
import type { KubernetesApi } from './kubernetes-api';
import { COMPONENT_LABEL, ZONE_LABEL } from './kubernetes-objects';
import type { KubernetesObject, Workload } from './kubernetes-objects';
import { claimsToExpand, isRolledOut, podsByZone } from './release-state';
import { allowedDisruption, describeStep, nextStep } from './rollout-plan';
import type { RolloutState, RolloutStep, StoreState } from './rollout-plan';

const ROUND_MS = 1_000;
const IDLE_ROUND_MS = 2_000;
const ROLLING_ZONE = 'azimuth/rolling-zone';

/** The cluster operations that the rollout controller uses. All are idempotent. */
export interface StoreControl {
  /** Reads the cluster's state. If it is unreachable, the result's `gap` field says so. */
  state(): Promise<StoreState>;
  /** Starts the maintenance of a zone, and moves the Raft leaders out of it. */
  vacate(zone: string): Promise<void>;
  resume(zone: string): Promise<void>;
}

interface ControllerParts {
  readonly api: KubernetesApi;
  readonly store: StoreControl;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Observation extends RolloutState {
  readonly controller: Workload;
  /** The controller's PodDisruptionBudget, which also records the zone being upgraded. */
  readonly budget: KubernetesObject | undefined;
  readonly deployments: readonly Workload[];
  readonly smallClaims: ReturnType<typeof claimsToExpand>;
}

/**
 * Upgrades pods zone by zone, updates the PodDisruptionBudget and grows PersistentVolumeClaims,
 * until `signal` aborts. It is stateless, so it can be restarted at any step.
 */
export async function runController(parts: ControllerParts, signal: AbortSignal): Promise<void> {
  const { api, store, clock, logger } = parts;
  let lastText = '';
  while (!signal.aborted) {
    let pauseMs = IDLE_ROUND_MS;
    try {
      const seen = await observe(api, store);
      const step = nextStep(seen);
      const text = describeStep(step);
      if (text !== lastText) logger.info({ step: text }, 'rollout');
      lastText = text;
      await writeBudget(api, seen, step);
      await take(step, parts);
      for (const { name, storage } of seen.smallClaims) {
        await api.send('PATCH', 'persistentvolumeclaims', `/${name}`, {
          spec: { resources: { requests: { storage } } },
        });
        logger.info({ claim: name, storage }, 'expanded a claim');
      }
      if (step.kind !== 'done') pauseMs = ROUND_MS;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      logger.warn({ error }, 'rollout step failed; will retry');
    }
    await clock.sleep(pauseMs, signal).catch(() => undefined);
  }
}

/** Reports the release's rollout progress. Read-only. */
export async function planRelease(
  api: KubernetesApi,
  store: StoreControl,
): Promise<{ readonly isDone: boolean; readonly text: string }> {
  const seen = await observe(api, store);
  const [waitsFor] = [
    ...seen.deployments
      .filter((each) => !isRolledOut(each))
      .map(({ metadata }) => `the pods of ${metadata.name}`),
    ...seen.smallClaims.map(({ name }) => `the expansion of the claim ${name}`),
  ];
  let step = nextStep(seen);
  if (step.kind === 'done' && waitsFor !== undefined) step = { kind: 'wait', waitsFor };
  return { isDone: step.kind === 'done', text: describeStep(step) };
}

async function observe(api: KubernetesApi, control: StoreControl): Promise<Observation> {
  // Read the PodDisruptionBudget first. Each step does a compare-and-set on it, which then fails if
  // another controller has begun a step during the reads below.
  const budgets = await api.list('poddisruptionbudgets');
  const store = await control.state();
  const [sets, deployments, pods, claims] = await Promise.all([
    api.list('statefulsets'),
    api.list('deployments'),
    api.list('pods'),
    api.list('persistentvolumeclaims'),
  ]);
  const controller = deployments.find(
    ({ metadata }) => metadata.labels[COMPONENT_LABEL] === 'controller',
  );
  if (controller === undefined)
    throw new StoreError('NOT_FOUND', { reason: 'the release has no rollout controller' });
  const budget = budgets.find(({ metadata }) => metadata.name === controller.metadata.name);
  return {
    zones: podsByZone(sets, pods),
    store,
    rollingZone: budget?.metadata.annotations?.[ROLLING_ZONE] ?? null,
    controller,
    budget,
    deployments,
    smallClaims: claimsToExpand(sets, claims),
  };
}

/**
 * Writes the PodDisruptionBudget with compare-and-set before every step. Two controllers overlap
 * during their own upgrade, and the one with a stale observation fails here.
 */
async function writeBudget(
  api: KubernetesApi,
  seen: Observation,
  step: RolloutStep,
): Promise<void> {
  const { name, uid } = seen.controller.metadata;
  const { openZone, maxUnavailable } = allowedDisruption(seen);
  const rollingZone =
    step.kind === 'begin' ? step.zone : step.kind === 'finish' ? null : seen.rollingZone;
  const matchExpressions = [
    { key: COMPONENT_LABEL, operator: 'In', values: ['server', 'metadata'] },
    ...(openZone === null ? [] : [{ key: ZONE_LABEL, operator: 'NotIn', values: [openZone] }]),
  ];
  const spec = {
    maxUnavailable,
    unhealthyPodEvictionPolicy: 'AlwaysAllow',
    selector: { matchLabels: api.labels, matchExpressions },
  };
  const isIdle = step.kind === 'done' || step.kind === 'wait';
  if (isIdle && isDeepStrictEqual(spec, seen.budget?.spec)) return;
  const metadata = {
    name,
    resourceVersion: seen.budget?.metadata.resourceVersion,
    labels: api.labels,
    annotations: rollingZone === null ? {} : { [ROLLING_ZONE]: rollingZone },
    ownerReferences: [{ apiVersion: 'apps/v1', kind: 'Deployment', name, uid }],
  };
  if (seen.budget === undefined)
    await api.send('POST', 'poddisruptionbudgets', '', { metadata, spec });
  else await api.send('PUT', 'poddisruptionbudgets', `/${name}`, { metadata, spec });
}

async function take(step: RolloutStep, { api, store }: ControllerParts): Promise<void> {
  if (step.kind === 'vacate') await store.vacate(step.zone);
  if (step.kind === 'resume') await store.resume(step.zone);
  if (step.kind === 'replace') await Promise.all(step.pods.map((pod) => deletePod(api, pod)));
}
