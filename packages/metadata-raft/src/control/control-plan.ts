import { DEFAULT_GROUP_PLAN_OPTIONS, isDiskWritable, planGroups } from '@azimuth/placement';
import type { ClusterMap, GroupPlanOptions, NodeState, StorageNodeEntry } from '@azimuth/placement';
import type { RootCommandName, RootCommands } from '@azimuth/records';
import { spreadOf, STORAGE_CLASSES } from '@azimuth/s3-protocol';

import { isStopping } from './node-monitor';
import type { NodeSighting } from './node-monitor';

/** A command for the root group, with a human-readable reason to log. */
export type PlannedCommand = {
  readonly [Name in RootCommandName]: {
    readonly name: Name;
    readonly args: RootCommands[Name]['args'];
    readonly reason: string;
  };
}[RootCommandName];

export interface ControlInput {
  readonly map: ClusterMap;
  readonly sightings: ReadonlyMap<string, NodeSighting>;
  /** The ids (`incarnation`) of the storage node processes that are known to have exited. */
  readonly ended?: ReadonlySet<string>;
  /** The result of probing a zone that seemed down: which storage processes did not respond. */
  readonly probed?:
    { readonly startedMs: number; readonly unresponsive: ReadonlySet<string> } | undefined;
  /** When the leader first saw each storage process. Its heartbeat timeout starts no earlier. */
  readonly registeredMs?: ReadonlyMap<string, number>;
  readonly nowMs: number;
  /** When this leader was elected or last resumed from a stall. Heartbeat timeouts start here. */
  readonly listeningSinceMs: number;
  readonly heartbeatTimeoutMs: number;
  /** How long a down node must send steady heartbeats to be marked up. Flapping extends it. */
  readonly steadyMs: number;
}

/** The logged reason when a node is marked down for a failed probe (C5). */
export const FAILED_PROBE = 'it failed a probe';

/** The longest that a flapping node must send uninterrupted heartbeats to be marked up again. */
const HOLD_DOWN_MAX_MS = 60_000;
/** Recent restarts of a node that are not flapping, so a manual restart causes no delay. */
const RESTARTS_FORGIVEN = 1;
/** A failed probe is evidence of a dead node for this long: enough to outlast a Raft election. */
const PROBE_VALID_MS = 1_500;
/** A node with this many recent outages is no longer marked down for a failed probe (C5). */
const QUICK_DOWNS_MAX = 2;
/** A write must survive the loss of a zone, so it needs writable disks in this many zones. */
const WRITE_ZONES_MIN = 2;

/**
 * Plans the commands that mark storage nodes and disks up or down. Pure.
 *
 * C1 The heartbeat timeout counts from when this leader began listening, so that after an election
 *    every node gets the whole timeout.
 * C2 Only heartbeats of a node's latest registered process count, not those of its predecessor.
 * C3 A down node must send uninterrupted heartbeats for a while (the hold-down) to be marked up.
 *    That time doubles with each outage, because every flap redirects writes. Restarts that are
 *    faster than the timeout count as flaps too, from the second one on.
 * C4 A node whose process has exited is down at once. Only later heartbeats bring it back.
 * C5 A node that fails a probe while its zone's metadata node is unresponsive is down at once, as
 *    that suggests a zone outage. It may only be overloaded, so its next heartbeat brings it back
 *    without a hold-down. This rule does not apply to a node that flaps.
 * C6 A node that announces its shutdown is down at once, so that traffic moves before it stops.
 * C7 C3, C5 and C6 take out a node that may be able to serve. They apply only while the cluster can
 *    spare it. A hold-down ends as soon as the node is needed.
 */
export function planNodes(input: ControlInput): PlannedCommand[] {
  const commands: PlannedCommand[] = [];
  // Track planned node states in a copy, so that one plan cannot take two zones out of service.
  const nodes = new Map(input.map.nodes);
  const planned = { ...input, map: { ...input.map, nodes } };
  const apply = (rule: NodeRule, state: NodeState): void => {
    for (const node of input.map.nodes.values()) {
      const { nodeId, incarnation } = node;
      if (node.state === state || nodes.get(nodeId) !== node) continue;
      const sighting = input.sightings.get(nodeId);
      const isCurrent = sighting?.heartbeat.incarnation === incarnation;
      const reason = rule(planned, node, isCurrent ? sighting : null);
      if (reason === null) continue;
      nodes.set(nodeId, { ...node, state });
      commands.push({ name: 'SetNodeState', args: { nodeId, incarnation, state }, reason });
    }
  };
  apply(reasonToDeclareFailed, 'down');
  apply(reasonToMarkUp, 'up');
  apply(reasonToAvoid, 'down');
  return [...commands, ...planDisks(input)];
}

/** Returns why the state of a node should change, or null. */
type NodeRule = (
  input: ControlInput,
  node: StorageNodeEntry,
  sighting: NodeSighting | null,
) => string | null;

/** Fails a node whose process has exited (C4) or whose heartbeats have timed out (C1). */
const reasonToDeclareFailed: NodeRule = (input, { incarnation }, sighting) => {
  if (input.ended?.has(incarnation) === true) return 'it refuses connections';
  const unresponsiveSinceMs = Math.max(
    sighting?.lastSeenMs ?? -Infinity,
    input.registeredMs?.get(incarnation) ?? -Infinity,
    input.listeningSinceMs,
  );
  return input.nowMs - unresponsiveSinceMs > input.heartbeatTimeoutMs ? 'no heartbeat' : null;
};

/** Marks a node up once its heartbeats are steady, or sooner if availability depends on it. */
const reasonToMarkUp: NodeRule = ({ map, nowMs, heartbeatTimeoutMs, steadyMs }, node, sighting) => {
  if (sighting === null || nowMs - sighting.lastSeenMs > heartbeatTimeoutMs) return null;
  if (sighting.lastSeenMs < sighting.lastDownMs || isStopping(sighting)) return null;
  if (holdDownLeftMs(sighting, steadyMs) === 0) return 'steady heartbeats';
  return canBeSpared(map, node) ? null : 'it sends heartbeats and cannot be spared';
};

/** Returns why to mark a stopping, hung or flapping node down; null if it is indispensable (C7). */
const reasonToAvoid: NodeRule = (input, node, sighting) => {
  const reason = reasonToSuspect(input, node, sighting);
  return reason !== null && canBeSpared(input.map, node) ? reason : null;
};

const reasonToSuspect: NodeRule = (input, node, sighting) => {
  if (isStopping(sighting)) return 'it stops';
  if (isFrozen(input, node, sighting)) return FAILED_PROBE;
  return sighting !== null && isRestarting(input, sighting) ? 'it restarts repeatedly' : null;
};

/** True if the node seems hung: it just failed a probe, is silent since, and is not flapping. */
function isFrozen(
  { probed, nowMs }: ControlInput,
  node: StorageNodeEntry,
  sighting: NodeSighting | null,
): boolean {
  if (probed?.unresponsive.has(node.incarnation) !== true) return false;
  if (nowMs - probed.startedMs > PROBE_VALID_MS) return false;
  if (sighting === null) return true;
  return sighting.lastSeenMs < probed.startedMs && sighting.downs < QUICK_DOWNS_MAX;
}

/** True if all other zones are healthy, and enough zones stay writable without this node (C7). */
function canBeSpared(map: ClusterMap, node: StorageNodeEntry): boolean {
  if ([...map.nodes.values()].some(({ zone, state }) => zone !== node.zone && state !== 'up'))
    return false;
  const failedDisks = new Set<string>();
  const writableZones = new Set<string>();
  for (const { diskId, nodeId, zone, state } of map.disks.values()) {
    if (zone !== node.zone && state !== 'online' && state !== 'full') failedDisks.add(diskId);
    if (nodeId !== node.nodeId && isDiskWritable(map, diskId)) writableZones.add(zone);
  }
  if (writableZones.size < WRITE_ZONES_MIN) return false;
  // A failed disk makes its zone unhealthy only while a placement group still uses it.
  return (
    failedDisks.size === 0 ||
    ![...map.groups.values()].some(({ slots }) => slots.some((id) => failedDisks.has(id)))
  );
}

/** True if the node keeps restarting, and has not yet run long enough to be marked up. */
function isRestarting(input: ControlInput, sighting: NodeSighting): boolean {
  if (sighting.downs <= RESTARTS_FORGIVEN) return false;
  if (input.nowMs - sighting.restartedMs > input.heartbeatTimeoutMs) return false;
  return holdDownLeftMs(sighting, input.steadyMs) > 0;
}

/**
 * How much longer a down node must send uninterrupted heartbeats before it counts as up (C3). The
 * required time is `steadyMs` after one outage, and doubles with each further one, up to a cap.
 */
export function holdDownLeftMs(
  { downs, lastSeenMs, steadySinceMs, isOnlySuspected }: NodeSighting,
  steadyMs: number,
): number {
  if (isOnlySuspected === true) return 0;
  const holdDownMs = Math.min(HOLD_DOWN_MAX_MS, steadyMs * 2 ** Math.max(0, downs - 1));
  return Math.max(0, holdDownMs - (lastSeenMs - steadySinceMs));
}

/**
 * Plans commands that copy disk states from heartbeats into the cluster map. A disk that is
 * `fenced` (after an I/O error) or `lost` stays so until its node registers again.
 */
function planDisks({ map, sightings }: ControlInput): PlannedCommand[] {
  const commands: PlannedCommand[] = [];
  for (const { heartbeat } of sightings.values()) {
    if (map.nodes.get(heartbeat.nodeId)?.incarnation !== heartbeat.incarnation) continue;
    for (const { diskId, state } of heartbeat.disks) {
      const disk = map.disks.get(diskId);
      if (disk?.nodeId !== heartbeat.nodeId || disk.state === state) continue;
      if (disk.state === 'fenced' || disk.state === 'lost' || state === 'lost') continue;
      commands.push({
        name: 'SetDiskState',
        args: { diskId, state },
        reason: 'reported by its node',
      });
    }
  }
  return commands;
}

export type PlacementFacts = Pick<
  GroupPlanOptions,
  'isSettled' | 'nowMs' | 'nodeGraceMs' | 'stuckGroups'
>;

/** Plans placement group commands. Apply the commands of {@link planNodes} to `map` first. */
export function planPlacement(map: ClusterMap, facts: PlacementFacts): PlannedCommand[] {
  const plan = planGroups(map, {
    ...DEFAULT_GROUP_PLAN_OPTIONS,
    ...facts,
    oneZoneClasses: [...STORAGE_CLASSES.keys()].filter((name) => spreadOf(name) === 'one-zone'),
    // Report no placement group as drained: the curator finds and removes empty ones itself.
    drainedGroups: new Set(),
  });
  const commands: PlannedCommand[] = [];
  if (plan.open.length > 0) {
    const groups = plan.open.map(({ group }) => group);
    const reason = plan.open[0]?.reason ?? '';
    commands.push({ name: 'OpenGroups', args: { groups }, reason });
  }
  for (const { pgId, isSealed, reason } of plan.seal) {
    commands.push({ name: 'SealGroup', args: { pgId, isSealed }, reason });
  }
  for (const { pgId, slot, targetDiskId, reason } of plan.backfill) {
    commands.push({ name: 'BeginBackfill', args: { pgId, slot, targetDiskId }, reason });
  }
  for (const { pgId, reason } of plan.remove) {
    commands.push({ name: 'RemoveGroup', args: { pgId }, reason });
  }
  return commands;
}
