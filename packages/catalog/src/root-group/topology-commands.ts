import { isDeepStrictEqual } from 'node:util';

import { StoreError } from '@azimuth/common';
import {
  intentKey,
  isLostInZone,
  isVacant,
  leavingIntent,
  zoneIntentProblem,
} from '@azimuth/placement';
import type { DiskEntry, IntentScope, StorageNodeEntry } from '@azimuth/placement';
import type { RootCommands } from '@azimuth/records';

import { refused } from '../command-context';
import { withoutField } from '../without-field';
import type { RootHandlers, RootState } from './root-state';

const ZONES_MAX = 64;

export const TOPOLOGY_COMMANDS = {
  /** Registers a storage node at its startup, with the disks that it has now. */
  RegisterNode(state, args, { nowMs }) {
    const { node, disks } = args;
    const { nodeId, zone } = node;
    if (!state.map().settings.zones.includes(zone)) {
      throw refused('the cluster does not have this zone', { zone });
    }
    const known = state.get('node', nodeId);
    if (known !== null && known.zone !== zone) {
      throw refused('the node belongs to another zone', { nodeId });
    }
    for (const { diskId } of disks) {
      const owner = state.get('disk', diskId)?.nodeId ?? nodeId;
      if (owner !== nodeId) {
        throw refused('the disk belongs to another node', { diskId });
      }
    }

    const up = { ...node, state: 'up', ...epochField(state.counters) } as const;
    if (!isDeepStrictEqual(known, up)) state.put('node', nodeId, up);
    registerDisks(state, args, nowMs);
  },

  SetNodeState(state, args, { nowMs }) {
    const node = state.get('node', args.nodeId);
    // The command was meant for an earlier incarnation of the node.
    if (node?.incarnation !== args.incarnation) return;
    if (node.state === args.state) return;
    const entry = withoutField(node, 'downSinceMs');
    const changed: StorageNodeEntry =
      args.state === 'down'
        ? { ...entry, state: 'down', downSinceMs: nowMs }
        : { ...entry, state: 'up' };
    state.put('node', node.nodeId, changed);
  },

  SetDiskState(state, args, { nowMs }) {
    const disk = state.get('disk', args.diskId);
    if (disk === null) throw new StoreError('DISK_UNKNOWN', { diskId: args.diskId });
    if (disk.state === args.state) return;
    if (disk.state === 'lost') {
      throw refused('a lost disk returns only when its node registers it');
    }
    state.put('disk', disk.diskId, inState(disk, args.state, nowMs));
  },

  /** An operator takes a disk, a node or a zone out of service, or puts it back. */
  SetIntent(state, { scope, name, kind, others }, { nowMs }) {
    const key = intentKey(scope, name);
    const existing = state.get('intent', key);
    if ((existing?.kind ?? null) === kind) return;
    const map = state.map();
    if (!isKnown(state, scope, name)) throw new StoreError('NOT_FOUND', { [scope]: name });
    const present = [...(map.intents ?? new Map<string, unknown>()).keys()]
      .filter((other) => other !== key)
      .sort();
    if (!isDeepStrictEqual(present, others)) {
      throw new StoreError('PRECONDITION_FAILED', { reason: 'another change was committed first' });
    }
    const problem = zoneIntentProblem(map, { scope, name, kind });
    if (problem !== null) throw refused(problem);
    if (kind === null) {
      state.delete('intent', key);
      forgetDrained(state);
    } else {
      state.put('intent', key, { scope, name, kind, sinceMs: nowMs });
    }
  },

  /** Marks a leaving disk as drained, after the curator has checked all of its shards. */
  ConfirmDrained(state, { diskId }, { nowMs }) {
    const disk = state.get('disk', diskId);
    if (disk === null) throw new StoreError('NOT_FOUND', { disk: diskId });
    if (disk.drainedMs !== undefined) return;
    if (leavingIntent(state.map(), diskId) === null) throw refused('the disk is in service');
    requireNoSlot(state, disk);
    state.put('disk', diskId, { ...disk, drainedMs: nowMs });
  },

  RemoveDisk(state, { diskId }) {
    const disk = state.get('disk', diskId);
    if (disk === null) return;
    requireRemovable(state, disk);
    state.delete('disk', diskId);
    state.delete('intent', intentKey('disk', diskId));
  },

  RemoveNode(state, { nodeId }) {
    const node = state.get('node', nodeId);
    if (node === null) return;
    const disks = [...state.all('disk')].filter((disk) => disk.nodeId === nodeId);
    for (const disk of disks) requireRemovable(state, disk);
    // A running node would register again at its next heartbeat.
    if (node.state === 'up') throw refused('the node runs: stop it first');
    for (const { diskId } of disks) {
      state.delete('disk', diskId);
      state.delete('intent', intentKey('disk', diskId));
    }
    state.delete('node', nodeId);
    state.delete('intent', intentKey('node', nodeId));
  },

  AddZone(state, { zone }) {
    const { settings } = state.map();
    const { zones } = settings;
    if (zones.includes(zone)) return;
    if (zones.length === 1 && settings.canGrow !== true)
      throw refused('a cluster that was created with one zone cannot get another');
    if (zones.length >= ZONES_MAX) throw refused(`a cluster has at most ${ZONES_MAX} zones`);
    state.put('settings', '', { ...settings, zones: [...zones, zone] });
  },

  RemoveZone(state, { zone }) {
    const { settings } = state.map();
    if (!settings.zones.includes(zone)) return;
    const kind = state.get('intent', intentKey('zone', zone))?.kind;
    if (kind !== 'drain' && kind !== 'retire') throw refused('the zone is in service');
    const left = [...state.all('node')].find((node) => node.zone === zone);
    if (left !== undefined) throw refused(`node ${left.nodeId} is still in the zone`);
    const zones = settings.zones.filter((other) => other !== zone);
    state.delete('intent', intentKey('zone', zone));
    state.put('settings', '', { ...settings, zones });
  },
} satisfies Partial<RootHandlers>;

function epochField({ recoveryEpoch }: RootState['counters']): { recoveryEpoch?: number } {
  return recoveryEpoch === 0 ? {} : { recoveryEpoch };
}

function isKnown(state: RootState, scope: IntentScope, name: string): boolean {
  if (scope === 'zone') return state.map().settings.zones.includes(name);
  return state.get(scope, name) !== null;
}

/** Clears the drained mark of disks that are back in service and can get shards again. */
function forgetDrained(state: RootState): void {
  for (const disk of [...state.all('disk')]) {
    if (disk.drainedMs === undefined || leavingIntent(state.map(), disk.diskId) !== null) continue;
    state.put('disk', disk.diskId, withoutField(disk, 'drainedMs'));
  }
}

function registerDisks(
  state: RootState,
  args: RootCommands['RegisterNode']['args'],
  nowMs: number,
): void {
  const { nodeId, zone } = args.node;
  const present = new Set(args.disks.map(({ diskId }) => diskId));
  const absent = args.hasUnopenedDisks === true ? 'down' : 'lost';
  for (const disk of [...state.all('disk')]) {
    if (disk.nodeId !== nodeId || present.has(disk.diskId) || disk.state === 'lost') continue;
    state.put('disk', disk.diskId, inState(disk, absent, nowMs));
  }
  for (const disk of args.disks) {
    const known = state.get('disk', disk.diskId);
    const entry = inState({ ...disk, nodeId, zone }, disk.state, known?.downSinceMs ?? nowMs);
    if (!isDeepStrictEqual(known, entry)) state.put('disk', disk.diskId, entry);
  }
}

/** Sets a disk's state. Keeps `downSinceMs`, so that node restarts do not delay the repair. */
function inState(disk: DiskEntry, state: DiskEntry['state'], nowMs: number): DiskEntry {
  if (state !== 'down') return { ...withoutField(disk, 'downSinceMs'), state };
  return { ...disk, state, downSinceMs: disk.downSinceMs ?? nowMs };
}

/**
 * Checks that a disk may be removed from the cluster map. No placement group may use it. Unless the
 * disk is marked `lost`, its node must not be up, or it would register the disk again; and the disk
 * must have been verified empty, or given up by an operator.
 */
function requireRemovable(state: RootState, disk: DiskEntry): void {
  const { diskId } = disk;
  requireNoSlot(state, disk);
  if (disk.state === 'lost') return;
  if (state.get('node', disk.nodeId)?.state === 'up') {
    throw refused(`disk ${diskId} is still in use: stop its node, or start it without the disk`);
  }
  const kind = leavingIntent(state.map(), diskId)?.kind;
  const isGivenUp = kind === 'replace' || kind === 'retire';
  if (disk.drainedMs === undefined && !isGivenUp) {
    throw refused(`disk ${diskId} is not verified empty`);
  }
}

function requireNoSlot(state: RootState, { diskId }: DiskEntry): void {
  for (const group of state.all('group')) {
    const { pgId, slots, backfill } = group;
    // Nothing can be moved out of a placement group whose only zone is lost.
    if (isLostInZone(state.map(), group)) continue;
    if (group.acceptedLoss?.includes(diskId) === true && isVacant(state.map(), group)) continue;
    if (slots.includes(diskId) || backfill?.targetDiskId === diskId) {
      throw refused(`group ${pgId} has a slot on disk ${diskId}`);
    }
  }
}
