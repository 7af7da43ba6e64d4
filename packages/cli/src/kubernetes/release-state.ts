/** Pure functions that derive the rollout state from a Helm release's Kubernetes objects. */
import { isPodReady, ZONE_LABEL } from './kubernetes-objects';
import type { Claim, Pod, Workload } from './kubernetes-objects';
import type { ZonePods } from './rollout-plan';

const SIZE_ANNOTATION = 'size.azimuth/';

/** Summarizes the readiness and outdated pods of the StatefulSets by zone. */
export function podsByZone(sets: readonly Workload[], pods: readonly Pod[]): ZonePods[] {
  const zoneOf = ({ metadata }: Workload): string => metadata.labels[ZONE_LABEL] ?? '';
  return [...new Set(sets.map(zoneOf))].sort().map((name) => {
    const parts = sets.filter((set) => zoneOf(set) === name).map((set) => podsOfSet(set, pods));
    return {
      name,
      isReady: parts.every(({ isReady }) => isReady),
      outdated: parts.flatMap(({ outdated }) => outdated),
    };
  });
}

function podsOfSet(set: Workload, all: readonly Pod[]): Omit<ZonePods, 'name'> {
  // Until Kubernetes has seen a new template, `updateRevision` still names the old one.
  if (!isObserved(set)) return { isReady: false, outdated: [] };
  const pods = all.filter(
    ({ metadata }) => metadata.ownerReferences?.[0]?.uid === set.metadata.uid,
  );
  const isOutdated = ({ metadata: { labels, deletionTimestamp } }: Pod): boolean =>
    deletionTimestamp === undefined &&
    labels['controller-revision-hash'] !== set.status.updateRevision;
  return {
    isReady: pods.length === set.spec.replicas && pods.every(isPodReady),
    outdated: pods.filter(isOutdated).map(({ metadata: { name, uid }, status }) => ({
      name,
      uid,
      isRunning: (status.containerStatuses ?? []).some(({ state }) => state.running !== undefined),
    })),
  };
}

function isObserved({ metadata, status }: Workload): boolean {
  return status.observedGeneration === metadata.generation;
}

export function isRolledOut(deployment: Workload): boolean {
  const { replicas = 0, readyReplicas = 0, updatedReplicas = 0 } = deployment.status;
  return (
    isObserved(deployment) &&
    [replicas, readyReplicas, updatedReplicas].every((count) => count === deployment.spec.replicas)
  );
}

/** The volume claims that are smaller than their StatefulSet requests, with the target size. */
export function claimsToExpand(
  sets: readonly Workload[],
  claims: readonly Claim[],
): { readonly name: string; readonly storage: string }[] {
  const sizes = new Map<string, string>(
    sets.flatMap(({ metadata: { name, annotations = {} } }) =>
      Object.entries(annotations).map(([key, size]) => [`${key}-${name}`, size] as const),
    ),
  );
  return claims.flatMap(({ metadata: { name }, spec, status }) => {
    const storage = sizes.get(SIZE_ANNOTATION + name.replace(/-\d+$/, '')) ?? '';
    const isSmaller = bytesOf(spec.resources.requests.storage) < bytesOf(storage);
    return isSmaller && status.phase === 'Bound' ? [{ name, storage }] : [];
  });
}

/** Parses a Kubernetes quantity with a binary suffix, such as `10Gi`. Other forms give NaN. */
function bytesOf(quantity: string): number {
  const [, count, unit = ''] = /^(\d+)([KMGTP])i$/.exec(quantity) ?? [];
  return Number(count) * 1024 ** ('KMGTP'.indexOf(unit) + 1);
}
