import { isDeepStrictEqual } from 'node:util';

import { invalidArgument, NODE_CONFIG_SHAPE } from '@azimuth/common';
import { intentKey, leavingIntent } from '@azimuth/placement';
import type { TopologyChange } from '@azimuth/placement';
import * as z from 'zod';

import { flag, reads, text, writes } from '../operation';
import type { Call, Fields } from '../operation';
import { collectStatus } from '../status/collect-status';
import { protectionGap } from '../status/protection-gap';
import {
  commitChange,
  disksOfScope,
  followChange,
  forecastChange,
  progressOf,
  resolveName,
} from './topology-change';
import type { TopologyProgress } from './topology-change';
import { moveLeaders, setZoneMayLead } from './zone-leaders';
import type { LeaderMove } from './zone-leaders';
import { waitForUploads } from './zone-uploads';
import type { ZoneUploads } from './zone-uploads';

const PROTECTION_POLL_MS = 1_000;

/** Input fields that name a disk, node or zone. A disk's `name` may be a prefix of its id. */
export const FAILURE_DOMAIN = { scope: z.enum(['disk', 'node', 'zone']), name: text };
/** Input of a topology change. A null `kind` returns the disk, node or zone to service. */
const CHANGE = {
  ...FAILURE_DOMAIN,
  kind: z.enum(['drain', 'replace', 'retire', 'maintenance']).nullable(),
};
const FOLLOWED_CHANGE = { ...CHANGE, wait: flag };
const REMOVAL = { ...FAILURE_DOMAIN, dryRun: flag };

/** The progress steps of a topology change, in the order in which they are reported. */
export type TopologyStep =
  | {
      readonly committed: TopologyChange;
      readonly moves: number;
      readonly opened: number;
      readonly warnings?: readonly string[] | undefined;
    }
  | LeaderMove
  | ZoneUploads
  | TopologyProgress
  | { readonly waitsFor: string };

export const TOPOLOGY_OPERATIONS = {
  PreviewTopologyChange: reads(CHANGE, async (call, input) => {
    const change = { ...input, name: resolveName(call.view.map(), input) };
    const forecast = await forecastChange(call, change);
    const { moves, stuck, opened, emptied, lost, meanwhile, problems, warnings } = forecast;
    return { change, moves, stuck, opened, emptied, lost, meanwhile, problems, warnings };
  }),
  /** Changes a disk, node or zone. With `wait`, reports progress until the change is complete. */
  ChangeTopology: writes(FOLLOWED_CHANGE, changeTopology),
  /** Registers a zone, unless the cluster knows it. */
  AddZone: writes(
    { zone: NODE_CONFIG_SHAPE.zone, dryRun: flag },
    async ({ metadata, view }, { zone, dryRun }) => {
      const isNew = !view.map().settings.zones.includes(zone);
      if (isNew && !dryRun) await metadata.root('AddZone', { zone });
      return { isNew };
    },
  ),
  /** Removes a disk, node or zone that is verified empty, or that is lost forever. */
  RemoveFromTopology: writes(REMOVAL, remove),
  // GetRolloutState, VacateZone and ResumeZone are the steps of a rolling upgrade.
  GetRolloutState: reads({}, rolloutState),
  VacateZone: writes({ zone: text }, async (call, { zone }) => {
    await commitChange(call, { scope: 'zone', name: zone, kind: 'maintenance' });
    await setZoneMayLead(call, zone, false);
  }),
  ResumeZone: writes({ zone: text }, async (call, { zone }) => {
    // Allow Raft leaders before ending the maintenance. If interrupted in between, the upgrade
    // repeats this operation only if the zone is still in maintenance.
    await setZoneMayLead(call, zone, true);
    await commitChange(call, { scope: 'zone', name: zone, kind: null });
  }),
};

async function changeTopology(call: Call<TopologyStep>, input: Fields<typeof FOLLOWED_CHANGE>) {
  const { scope, kind, wait } = input;
  const map = call.view.map();
  const name = resolveName(map, input);
  const change = { scope, name, kind };
  const before = map.intents?.get(intentKey(scope, name))?.kind;
  const { moves, opened, warnings } = await commitChange(call, change);
  await call.report({ committed: change, moves: moves.length, opened, warnings });
  if (scope === 'zone' && (kind === 'maintenance' || kind === null))
    await call.report(await moveLeaders(call, name, { mayLead: kind === null, wait }));
  if (!wait) return;
  const report = whenChanged(call.report);
  if (scope === 'zone' && kind === 'maintenance') await waitForUploads(call, name, report);
  await followChange(call, change, report);
  if (before !== 'maintenance' || kind !== null) return;
  for (;;) {
    const waitsFor = protectionGap(await collectStatus(call));
    if (waitsFor === null) return;
    await report({ waitsFor });
    await call.clock.sleep(PROTECTION_POLL_MS);
  }
}

async function remove({ metadata, view }: Call, input: Fields<typeof REMOVAL>) {
  const { scope, dryRun } = input;
  const map = view.map();
  const name = resolveName(map, input);
  const disks = disksOfScope(map, { scope, name });
  const inService = disks.find(({ diskId }) => leavingIntent(map, diskId) === null);
  const isAlive = inService !== undefined && map.nodes.get(inService.nodeId)?.state === 'up';
  const isEmptyZoneInService =
    scope === 'zone' && disks.length === 0 && map.intents?.has(intentKey(scope, name)) !== true;
  if ((isAlive && inService.state !== 'lost') || isEmptyZoneInService) {
    const hint = `move its data first: azimuth ${scope} drain ${input.name} --wait`;
    throw invalidArgument(`${scope} ${input.name} is in service`, hint);
  }
  const removed = { name, diskIds: disks.map(({ diskId }) => diskId) };
  if (dryRun) return removed;
  if (scope === 'disk') await metadata.root('RemoveDisk', { diskId: name });
  else if (scope === 'node') await metadata.root('RemoveNode', { nodeId: name });
  else {
    for (const nodeId of new Set(disks.map((disk) => disk.nodeId)))
      await metadata.root('RemoveNode', { nodeId });
    await metadata.root('RemoveZone', { zone: name });
  }
  return removed;
}

async function rolloutState(call: Call) {
  const map = call.view.map();
  const status = await collectStatus(call);
  const name = status.zones.find(({ intent }) => intent === 'maintenance')?.zone ?? null;
  const isInService = ({ intent }: { readonly intent: string | null }): boolean =>
    intent === null || intent === 'maintenance';
  const down = [
    ...status.storage.filter(({ state, disks }) => state !== 'up' && disks.some(isInService)),
    ...status.metadata.filter(({ isReachable }) => !isReachable),
  ];
  return {
    gap: protectionGap(status),
    maintainedZone: name,
    isVacated:
      name !== null &&
      progressOf(map, { scope: 'zone', name, kind: 'maintenance' }).isDone &&
      status.metadata.every(({ zone, leads }) => zone !== name || leads.length === 0),
    hurtZones: down.map(({ zone }) => zone),
  };
}

/** Wraps a progress callback so that it skips consecutive duplicates. */
function whenChanged(report: (step: TopologyStep) => Promise<void>) {
  let last: TopologyStep | undefined;
  return async (step: TopologyStep): Promise<void> => {
    if (isDeepStrictEqual(step, last)) return;
    last = step;
    await report(step);
  };
}
