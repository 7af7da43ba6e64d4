import { spreadOf, STORAGE_CLASSES } from '@azimuth/bucket-rules';
import { DEFAULT_GROUP_PLAN_OPTIONS, planGroups } from '@azimuth/placement';
import type { ClusterMap, GroupPlanOptions, StorageNodeEntry } from '@azimuth/placement';
import type { RootCommandName, RootCommands } from '@azimuth/records';

import { isStopping } from './node-monitor';
import type { NodeSighting } from './node-monitor';

/** A command for the root group, with the reason for the log. */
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
  /** Incarnations whose process is known to have ended. */
  readonly ended?: ReadonlySet<string>;
  /** The incarnations in one zone that did not answer a probe while its metadata node was silent. */
  readonly probed?:
    { readonly startedMs: number; readonly silent: ReadonlySet<string> } | undefined;
  /** When the leader first saw each incarnation in the map. Its silence counts from then. */
  readonly registeredMs?: ReadonlyMap<string, number>;
  readonly nowMs: number;
  /** Silence counts from this time: the election, or the end of a stall of this process. */
  readonly listeningSinceMs: number;
  readonly heartbeatTimeoutMs: number;
  /** A node that was down once must send heartbeats without a gap for this long. */
  readonly steadyMs: number;
}

/** The longest hold-down of a node that goes up and down, counted from its last gap. */
const HOLD_DOWN_MAX_MS = 60_000;
/** This many restarts cause no hold-down, for example one restart by an operator. */
const RESTARTS_FORGIVEN = 1;
/** The result of a probe is valid for this long, which is enough for an election. */
const PROBE_VALID_MS = 1_500;
/** A node that was down this often recently gets the whole time-out. */
const QUICK_DOWNS_MAX = 2;

/**
 * Plans the commands that the root leader should propose now for nodes and disks. Pure.
 *
 * C1 Silence counts from `listeningSinceMs`, so a new leader gives every node the whole time-out.
 * C2 Only heartbeats of the registered incarnation count. A process that was replaced cannot speak
 *    for its successor.
 * C3 Each time a node is marked down, the time that it must be steady before it comes back doubles,
 *    because every flap moves writes to other groups and back. A node that registers again and
 *    again, each time before its silence is noticed, flaps as well. It is held down from the second
 *    time on.
 * C4 A node whose process has ended is down at once. Only later heartbeats bring it back.
 * C5 A node that fails a probe while the metadata node of its zone is silent is down at once. It
 *    may only be overloaded. So this rule never takes out a second zone, nor a node that flaps.
 * C6 A node that announces its stop is down at once, so that requests leave it while it still
 *    serves them. Not so when they have nowhere to go: in the only zone, or while another is hurt.
 */
export function planNodes(input: ControlInput): PlannedCommand[] {
  const { map, sightings, nowMs } = input;
  const commands: PlannedCommand[] = [];
  for (const node of map.nodes.values()) {
    const { nodeId, incarnation } = node;
    const sighting = sightings.get(nodeId);
    const isCurrent = sighting?.heartbeat.incarnation === incarnation;
    const lastSeenMs = isCurrent ? sighting.lastSeenMs : -Infinity;
    const registeredMs = input.registeredMs?.get(incarnation) ?? -Infinity;
    const silentMs = nowMs - Math.max(lastSeenMs, registeredMs, input.listeningSinceMs);
    const down = { nodeId, incarnation, state: 'down' } as const;
    if (node.state === 'up') {
      const reason = reasonToMarkDown(input, node, silentMs, isCurrent ? sighting : null);
      if (reason !== null) commands.push({ name: 'SetNodeState', args: down, reason });
    } else if (isCurrent && nowMs - lastSeenMs <= input.heartbeatTimeoutMs) {
      if (lastSeenMs < sighting.lastDownMs || isStopping(sighting)) continue;
      if (holdDownLeftMs(sighting, input.steadyMs) > 0) continue;
      const args = { nodeId, incarnation, state: 'up' } as const;
      commands.push({ name: 'SetNodeState', args, reason: 'steady heartbeats' });
    }
  }
  return [...commands, ...planDisks(input)];
}

function reasonToMarkDown(
  input: ControlInput,
  node: StorageNodeEntry,
  silentMs: number,
  sighting: NodeSighting | null,
): string | null {
  if (input.ended?.has(node.incarnation) === true) return 'it refuses connections';
  if (isStopping(sighting) && canBeSpared(input.map, node)) return 'it stops';
  if (isFrozen(input, node, sighting)) return 'it does not answer a probe';
  if (silentMs > input.heartbeatTimeoutMs) return 'no heartbeat';
  return sighting !== null && isRestarting(input, sighting) ? 'it restarts repeatedly' : null;
}

/** C5. */
function isFrozen(
  { probed, map, nowMs }: ControlInput,
  node: StorageNodeEntry,
  sighting: NodeSighting | null,
): boolean {
  if (probed?.silent.has(node.incarnation) !== true) return false;
  if (nowMs - probed.startedMs > PROBE_VALID_MS) return false;
  if (
    sighting !== null &&
    (sighting.lastSeenMs >= probed.startedMs || sighting.downs >= QUICK_DOWNS_MAX)
  )
    return false;
  return nodesElsewhere(map, node).every(({ state }) => state === 'up');
}

/** C6. */
function canBeSpared(map: ClusterMap, node: StorageNodeEntry): boolean {
  const others = nodesElsewhere(map, node);
  return others.length > 0 && others.every(({ state }) => state === 'up');
}

function nodesElsewhere({ nodes }: ClusterMap, { zone }: StorageNodeEntry): StorageNodeEntry[] {
  return [...nodes.values()].filter((other) => other.zone !== zone);
}

/** C3. */
function isRestarting(input: ControlInput, sighting: NodeSighting): boolean {
  if (sighting.downs < RESTARTS_FORGIVEN + 1) return false;
  return holdDownLeftMs(sighting, input.steadyMs) > 0;
}

/** C3: the remaining time that a node must send steady heartbeats before it counts as up. */
export function holdDownLeftMs(
  { downs, lastSeenMs, steadySinceMs }: NodeSighting,
  steadyMs: number,
): number {
  const holdDownMs = Math.min(HOLD_DOWN_MAX_MS, steadyMs * 2 ** Math.max(0, downs - 1));
  return Math.max(0, holdDownMs - (lastSeenMs - steadySinceMs));
}

/**
 * Adopts the disk states that nodes report. `fenced` and `lost` end only when the node registers
 * again.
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

/** What a plan depends on beside the map. */
export type PlacementFacts = Pick<
  GroupPlanOptions,
  'isSettled' | 'nowMs' | 'nodeGraceMs' | 'stuckGroups'
>;

/**
 * Plans the commands for placement groups. Use a map for which {@link planNodes} has nothing to do.
 */
export function planPlacement(map: ClusterMap, facts: PlacementFacts): PlannedCommand[] {
  const plan = planGroups(map, {
    ...DEFAULT_GROUP_PLAN_OPTIONS,
    ...facts,
    oneZoneClasses: [...STORAGE_CLASSES.keys()].filter((name) => spreadOf(name) === 'one-zone'),
    // The curator verifies that a group is drained and then removes it.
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
