/** A pod that does not have the newest template of its StatefulSet. */
export interface OutdatedPod {
  readonly name: string;
  readonly uid: string;
  readonly isRunning: boolean;
}

export interface ZonePods {
  readonly name: string;
  /** True when all wanted pods exist and are ready. */
  readonly isReady: boolean;
  readonly outdated: readonly OutdatedPod[];
}

export interface StoreState {
  /** What the cluster is waiting for to regain full redundancy; null when it has it. */
  readonly gap: string | null;
  /** The zone in maintenance. The metadata allows only one, so it acts as the rollout lock. */
  readonly maintainedZone: string | null;
  /** True once the zone under maintenance has no Raft leaders and receives no writes. */
  readonly isVacated: boolean;
  /** Zones with a node that is down. Azimuth knows this long before Kubernetes does. */
  readonly hurtZones: readonly string[];
}

export interface RolloutState {
  readonly zones: readonly ZonePods[];
  readonly store: StoreState;
  /** The zone being upgraded. If another zone is in maintenance, an operator put it there. */
  readonly rollingZone: string | null;
}

export type RolloutStep =
  | { readonly kind: 'done' }
  | { readonly kind: 'wait'; readonly waitsFor: string }
  | { readonly kind: 'begin' | 'vacate' | 'resume' | 'finish'; readonly zone: string }
  | { readonly kind: 'replace'; readonly pods: readonly OutdatedPod[] };

/**
 * Decides the next step of an upgrade. Pure. Each zone takes the steps begin, vacate (move Raft
 * leaders and writes away), replace, resume and finish.
 *
 * U1 A zone is vacated only while all zones are healthy and all data has full redundancy.
 * U2 A running pod is replaced only in the vacated zone, while all other zones are healthy.
 * U3 An outdated pod that does not run is replaced at once, so that a broken upgrade can be undone.
 * U4 When another zone fails, the vacated zone resumes its service.
 */
export function nextStep(state: RolloutState): RolloutStep {
  const { zones, rollingZone } = state;
  const stopped = zones.flatMap(({ outdated }) => outdated).filter(({ isRunning }) => !isRunning);
  if (stopped.length > 0) return { kind: 'replace', pods: stopped };
  if (rollingZone !== null) return stepInZone(state, rollingZone);
  const next = zones.find(({ outdated }) => outdated.length > 0);
  return whenHealthy(
    state,
    next === undefined ? { kind: 'done' } : { kind: 'begin', zone: next.name },
  );
}

function stepInZone(state: RolloutState, zone: string): RolloutStep {
  const { maintainedZone, isVacated } = state.store;
  const pods = state.zones.find(({ name }) => name === zone)?.outdated ?? [];
  if (maintainedZone !== zone)
    return whenHealthy(state, { kind: pods.length > 0 ? 'vacate' : 'finish', zone });
  const unhealthy = unhealthyZones(state);
  const isHealthy = !unhealthy.includes(zone);
  const mayReplace = pods.length > 0 && unhealthy.every((name) => name === zone);
  if (mayReplace) return isVacated ? { kind: 'replace', pods } : { kind: 'vacate', zone };
  return isHealthy ? { kind: 'resume', zone } : waitForPods(unhealthy);
}

function whenHealthy(state: RolloutState, step: RolloutStep): RolloutStep {
  const { gap, maintainedZone } = state.store;
  const unhealthy = unhealthyZones(state);
  if (unhealthy.length > 0) return waitForPods(unhealthy);
  const waitsFor =
    maintainedZone === null ? gap : `the end of the maintenance of ${maintainedZone}`;
  return waitsFor === null ? step : { kind: 'wait', waitsFor };
}

function waitForPods(zones: readonly string[]): RolloutStep {
  return { kind: 'wait', waitsFor: `the servers of ${zones.join(', ')}` };
}

function unhealthyZones({ zones, store }: RolloutState): readonly string[] {
  const unready = zones.filter(({ isReady }) => !isReady).map(({ name }) => name);
  return [...new Set([...unready, ...store.hurtZones])];
}

/**
 * Returns the safe evictions: all pods in `openZone`, which is in maintenance and has no Raft
 * leaders or writes, and `maxUnavailable` pods elsewhere.
 */
export function allowedDisruption(state: RolloutState): {
  readonly openZone: string | null;
  readonly maxUnavailable: number;
} {
  const { maintainedZone, isVacated } = state.store;
  const isOpen = isVacated && unhealthyZones(state).every((name) => name === maintainedZone);
  return {
    openZone: isOpen ? maintainedZone : null,
    maxUnavailable: nextStep(state).kind === 'done' ? 1 : 0,
  };
}

export function describeStep(step: RolloutStep): string {
  switch (step.kind) {
    case 'done':
      return 'all pods are up to date, and protection is full';
    case 'wait':
      return `waiting for ${step.waitsFor}`;
    case 'begin':
      return `upgrading ${step.zone}`;
    case 'vacate':
      return `moving leaders and writes out of ${step.zone}`;
    case 'replace':
      return `replacing ${step.pods.map(({ name }) => name).join(', ')}`;
    case 'resume':
      return `returning ${step.zone} to service`;
    case 'finish':
      return `upgraded ${step.zone}`;
  }
}
