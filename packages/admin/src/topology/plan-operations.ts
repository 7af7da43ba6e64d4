import { invalidArgument } from '@azimuth/common';
import * as z from 'zod';

import { IN_TIME } from '../cluster-access';
import { rootLeaderOf } from '../metadata-status';
import { reads, text } from '../operation';
import type { Call, Fields } from '../operation';
import {
  DEFAULT_CONDITIONS,
  DEFAULT_HARDWARE,
  hardwareOf,
  parseProfile,
  withSettings,
} from './layout-plan';
import type { PlanRequest } from './layout-plan';
import { fetchMetrics, measureRepairSpeed } from './repair-speed';

const count = z.int().positive().optional();

/** Input of a layout plan. Absent fields come from the cluster, or from the defaults. */
const PLAN = {
  zones: count,
  nodesPerZone: count,
  disksPerNode: count,
  diskBytes: z.number().positive().optional(),
  fill: z.number().positive().max(1).optional(),
  voters: count,
  /** Erasure profiles to compare, such as `4+2`. */
  profiles: z.array(text).default([]),
  /** Overrides of the durability model's assumptions, such as `diskAfr=0.02`. */
  conditions: z.array(text).default([]),
  repairBytesPerSecond: z.number().positive().optional(),
  /** Time to measure the speed of running repairs; 0 does not measure. */
  measureSeconds: z.int().nonnegative().default(0),
  /** Admin URLs of the curators to measure. Only callers with the cluster secret may set this. */
  curatorUrls: z.array(text).optional(),
};

export type PlanInput = Fields<typeof PLAN>;

export const PLAN_OPERATIONS = {
  /**
   * Returns the input for `planLayouts`, with this cluster's hardware, erasure profiles and repair
   * speed. The client runs that computation, because it could stall a server.
   */
  GetPlanRequest: reads(PLAN, async (call, input): Promise<PlanRequest> => {
    const map = call.view.map();
    const statuses = await call.metadata.status(IN_TIME).catch(() => []);
    const voters = rootLeaderOf(statuses)?.groups[0]?.membership.voters ?? call.metadataPeers;
    const request = planRequest(input, hardwareOf(map, statuses, voters.length));
    const { erasureProfile, replicaProfile } = map.settings;
    const { length: groups } = [...map.groups.values()].filter(
      ({ profile, isReduced, zone }) =>
        !isReduced && zone === undefined && profile.k === erasureProfile.k,
    );
    const isGiven = request.repairSpeedFrom === 'given';
    const speed = isGiven ? null : await measure(call, input);
    return {
      hardware: request.hardware,
      conditions: {
        ...request.conditions,
        groups: request.conditions.groups ?? (groups === 0 ? null : groups),
        repairBytesPerSecond: speed ?? request.conditions.repairBytesPerSecond,
      },
      profiles: request.profiles.length === 0 ? [erasureProfile, replicaProfile] : request.profiles,
      repairSpeedFrom: speed === null ? request.repairSpeedFrom : 'measured',
    };
  }),
};

/**
 * Builds a plan request from `input`, with `hardware` supplying absent fields. Pure.
 *
 * @throws StoreError INVALID_ARGUMENT for an invalid profile or condition
 */
export function planRequest(input: PlanInput, hardware = DEFAULT_HARDWARE): PlanRequest {
  const { repairBytesPerSecond: speed } = input;
  const conditions = withSettings(DEFAULT_CONDITIONS, input.conditions);
  const isGiven = input.conditions.some((each) => each.startsWith('repairBytesPerSecond='));
  return {
    hardware: {
      zones: input.zones ?? hardware.zones,
      nodesPerZone: input.nodesPerZone ?? hardware.nodesPerZone,
      disksPerNode: input.disksPerNode ?? hardware.disksPerNode,
      diskBytes: input.diskBytes ?? hardware.diskBytes,
      fill: input.fill ?? hardware.fill,
      voters: input.voters ?? hardware.voters,
    },
    conditions: { ...conditions, repairBytesPerSecond: speed ?? conditions.repairBytesPerSecond },
    repairSpeedFrom: isGiven || speed !== undefined ? 'given' : 'assumed',
    profiles: input.profiles.map(parseProfile),
  };
}

async function measure(call: Call, input: PlanInput): Promise<number | null> {
  const { curatorUrls: urls = [], measureSeconds: seconds } = input;
  if (seconds === 0 || urls.length === 0) return null;
  if (call.isRemote) throw invalidArgument('curatorUrls needs the cluster secret');
  const { clock } = call;
  return measureRepairSpeed(urls, seconds, {
    clock,
    readMetrics: (url) => fetchMetrics(url, call),
  });
}
