import { hasCode, invalidArgument, StoreError } from '@azimuth/common';
import {
  forecastTopology,
  intentKey,
  isDiskReadable,
  isLostInZone,
  kindOfProfile,
} from '@azimuth/placement';
import type {
  ClusterMap,
  DiskEntry,
  DiskId,
  PlacementGroup,
  TopologyChange,
  TopologyForecast,
} from '@azimuth/placement';
import { serverNameOf } from '@azimuth/records';

import { IN_TIME, requireMap } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';
import { rootLeaderOf } from '../metadata-status';
import type { KnownMetadataNode } from '../metadata-status';

const POLL_MS = 500;
/** Maximum attempts when other operators change the topology at the same time. */
const ATTEMPTS_MAX = 5;

export type TopologyProgress = ReturnType<typeof progressOf>;
type FailureDomain = Pick<TopologyChange, 'scope' | 'name'>;

/**
 * Returns the full name. A disk may be given by the first characters of its id.
 *
 * @throws StoreError NOT_FOUND; INVALID_ARGUMENT when several disks match.
 */
export function resolveName(map: ClusterMap, { scope, name }: FailureDomain): string {
  if (scope === 'zone') {
    if (map.settings.zones.includes(name)) return name;
  } else if (scope === 'node') {
    if (map.nodes.has(name)) return name;
  } else {
    const found = [...map.disks.keys()].filter((diskId) => diskId.startsWith(name));
    if (found.length > 1)
      throw invalidArgument(
        `${found.length} disks start with ${name}`,
        `give more characters of one of these ids: ${found.join(', ')}`,
      );
    if (found[0] !== undefined) return found[0];
  }
  throw new StoreError('NOT_FOUND', {
    [scope]: name,
    hint: `run \`azimuth status --verbose\` to see every ${scope}`,
  });
}

/** The predicted effects of a topology change. A 1.0.0 server sends no `warnings`. */
type ChangeForecast = TopologyForecast & { readonly warnings?: readonly string[] };

/** Forecasts the effects of the change, based on the current map and disk usage. */
export async function forecastChange(
  cluster: ClusterAccess,
  change: TopologyChange,
): Promise<ChangeForecast> {
  const statuses = await cluster.metadata.status(IN_TIME).catch(() => []);
  const disks = statuses.flatMap(({ storage }) => storage).flatMap((node) => node.disks);
  const used = new Map(disks.map(({ diskId, usedBytes }) => [diskId, usedBytes]));
  const warnings = warningsOf(rootLeaderOf(statuses)?.metadataNodes ?? [], change);
  return { ...forecastTopology(await requireMap(cluster), change, used), warnings };
}

/**
 * Commits a topology change if a dry run (`forecastChange`) finds no problems. If another change
 * commits in between, it repeats the dry run, because the two together may be unsafe.
 *
 * @throws StoreError INVALID_ARGUMENT with `detail.reason` when the change is refused.
 */
export async function commitChange(
  cluster: ClusterAccess,
  change: TopologyChange,
): Promise<ChangeForecast> {
  const own = intentKey(change.scope, change.name);
  for (let attempt = 1; ; attempt += 1) {
    const map = await requireMap(cluster);
    const forecast = await forecastChange(cluster, change);
    if (forecast.problems.length > 0) {
      throw invalidArgument(forecast.problems.join('; '));
    }
    const others = [...(map.intents?.keys() ?? [])].filter((key) => key !== own).sort();
    try {
      await cluster.metadata.root('SetIntent', { ...change, others });
    } catch (error) {
      if (!hasCode(error, 'PRECONDITION_FAILED') || attempt === ATTEMPTS_MAX) throw error;
      await cluster.view.waitForChange(POLL_MS);
      continue;
    }
    return forecast;
  }
}

/** Warns that a drain leaves metadata nodes in place, so a shutdown could break a quorum. Pure. */
export function warningsOf(
  metadataNodes: readonly Pick<KnownMetadataNode, 'nodeId' | 'zone'>[],
  { scope, name, kind }: TopologyChange,
): string[] {
  if (kind !== 'drain' || scope === 'disk') return [];
  return metadataNodes
    .filter(({ nodeId, zone }) => (scope === 'zone' ? zone : serverNameOf(nodeId)) === name)
    .map(
      ({ nodeId }) =>
        `a drain does not move the metadata of ${nodeId}; before you switch that off permanently, ` +
        `run \`azimuth metadata remove ${nodeId}\`, and wait until it has left \`azimuth metadata list\``,
    );
}

export function disksOfScope(
  map: ClusterMap,
  { scope, name }: FailureDomain,
): readonly DiskEntry[] {
  const isMeant = ({ diskId, nodeId, zone }: DiskEntry): boolean =>
    ({ disk: diskId, node: nodeId, zone })[scope] === name;
  return [...map.disks.values()].filter(isMeant);
}

/**
 * Computes the progress of a change from the cluster map only, so a command can resume at any time.
 * Once the result has `isDone`, drained disks may be removed, or a zone in maintenance powered off.
 */
export function progressOf(map: ClusterMap, change: TopologyChange) {
  const isSeen =
    (map.intents?.get(intentKey(change.scope, change.name))?.kind ?? null) === change.kind;
  const disks = disksOfScope(map, change);
  const ids = new Set(disks.map(({ diskId }) => diskId));
  const groups = [...map.groups.values()];
  const slotsMoving = groups.filter(({ backfill }) => backfill !== null).length;
  const leaves = change.kind !== null && change.kind !== 'maintenance';
  const slotsLeft = leaves
    ? groups
        // Skip single-zone placement groups that have lost too many disks to be rebuilt.
        .filter((group) => !isLostInZone(map, group))
        .flatMap(({ slots }) => slots)
        .filter((diskId) => ids.has(diskId)).length
    : 0;
  const toProve = leaves ? disks.filter(({ diskId }) => isDiskReadable(map, diskId)) : [];
  const disksProven = toProve.filter(({ drainedMs }) => drainedMs !== undefined).length;
  const isAtRest = leaves ? slotsLeft === 0 && disksProven === toProve.length : slotsMoving === 0;
  return {
    slotsLeft,
    slotsMoving,
    disksProven,
    disksToProve: toProve.length,
    isDone: isSeen && (change.kind === 'maintenance' ? writesElsewhere(groups, ids) : isAtRest),
  };
}

/** True if an active replicated placement group, which takes objects of any size, avoids `ids`. */
function writesElsewhere(groups: readonly PlacementGroup[], ids: ReadonlySet<DiskId>): boolean {
  const isElsewhere = ({ state, slots, zone }: PlacementGroup): boolean =>
    state === 'active' && zone === undefined && !slots.some((diskId) => ids.has(diskId));
  return groups.some((group) => kindOfProfile(group.profile) === 'replica' && isElsewhere(group));
}

/** Reports the progress until the topology change is complete. */
export async function followChange(
  cluster: ClusterAccess,
  change: TopologyChange,
  report: (progress: TopologyProgress) => Promise<void>,
): Promise<void> {
  for (;;) {
    const progress = progressOf(await requireMap(cluster), change);
    await report(progress);
    if (progress.isDone) return;
    await cluster.clock.sleep(POLL_MS);
  }
}
