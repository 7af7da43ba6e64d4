import { performance } from 'node:perf_hooks';

import { seededRandom, silentLogger } from '@azimuth/common';
import { chooseWriteGroup, forecastTopology } from '@azimuth/placement';
import type { ClusterMap, TopologyChange } from '@azimuth/placement';

import { planPlacement } from '../../../packages/metadata-raft/src/control/control-plan';
import { Planner } from '../../../packages/metadata-raft/src/control/planner';
import {
  cutOffChoice,
  disksInOutage,
  doubleServers,
  FACTS,
  rebuildOfDisk,
  spreadOf,
  withLostDisk,
  workToPlan,
} from './placement-counts';
import type { ScaleRow } from './scale-row';
import { SimulatedCluster } from './simulated-cluster';

const SERVERS = 60;

export const PLACEMENT_ROWS = [placementInFailures, placementAfterGrowth];

async function placementInFailures(): Promise<ScaleRow[]> {
  const [small, large] = [await halfFull(SERVERS / 10), await halfFull(SERVERS)];
  const { map } = large;
  const work = workToPlan(withLostDisk(map)) / workToPlan(withLostDisk(small.map));
  const times = await timesOf(map, small.map);
  const { erasure, replica } = await disksInOutage(large);
  const { targets, sources } = await rebuildOfDisk(large);
  return [
    {
      name: 'live disks that take writes with a zone out',
      target: '90 % or more',
      result: `${percent(erasure)}; small bodies ${percent(replica)}`,
      isMet: Math.min(erasure, replica) >= 0.9,
    },
    {
      name: 'disks that share the rebuild of one disk',
      target: '50 or more',
      result: `${targets} write, ${sources} can be read`,
      isMet: targets >= 50,
    },
    {
      name: 'work to plan the loss of a disk, against 72 disks',
      target: '12 times at most',
      result: `${work.toFixed(1)} times`,
      isMet: work <= 12,
    },
    figure('placement groups', String(map.groups.size)),
    ...times,
  ];
}

async function placementAfterGrowth(): Promise<ScaleRow[]> {
  const cluster = await halfFull(SERVERS / 2);
  const { spread, moved } = await doubleServers(cluster);
  await cluster.deleteStrays();
  await cluster.write(0.25);
  return [
    {
      name: 'fullest to emptiest disk, after doubling the servers',
      target: 'within 10 %',
      result: percent(spread),
      isMet: spread <= 0.1,
    },
    {
      name: 'bytes moved for that, against the minimum',
      target: '1.2 times at most',
      result: `${moved.toFixed(2)} times`,
      isMet: moved <= 1.2,
    },
    figure(
      'fullest to emptiest, after as many bytes again, without moves',
      percent(spreadOf(cluster)),
    ),
  ];
}

async function halfFull(servers: number): Promise<SimulatedCluster> {
  const cluster = await SimulatedCluster.bootstrap(servers);
  await cluster.write(0.5);
  await cluster.settle();
  return cluster;
}

async function timesOf(map: ClusterMap, small: ClusterMap): Promise<ScaleRow[]> {
  const planOf = (each: ClusterMap): string =>
    cpuMs(() => planPlacement(withLostDisk(each), FACTS), 10);
  const [disk] = map.disks.values();
  const previewOf = (scope: 'disk' | 'node' | 'zone', name: string, kind: TopologyChange['kind']) =>
    cpuMs(() => forecastTopology(map, { scope, name, kind }, new Map()), 1);
  const choice = { kind: 'erasure', isSuspect: () => false, random: seededRandom(1) } as const;
  const firstChoice = cpuMs(
    () => chooseWriteGroup({ ...map, groups: new Map(map.groups) }, choice),
    10,
  );
  chooseWriteGroup(map, choice);
  return [
    figure('that plan, in CPU time', `${planOf(map)}; 72 disks: ${planOf(small)}`),
    figure('of that on the Raft thread', await timeOnOwnThread(map)),
    figure('preview of the drain of a disk', previewOf('disk', disk!.diskId, 'drain')),
    figure('preview of the drain of a server', previewOf('node', disk!.nodeId, 'drain')),
    figure('preview of the maintenance of a zone', previewOf('zone', 'a', 'maintenance')),
    figure(
      'choice of a group for a PUT',
      cpuMs(() => chooseWriteGroup(map, choice), 100_000),
    ),
    figure('the first one after a change of the groups', firstChoice),
    figure(
      'one while its gateway is cut off from a zone',
      cpuMs(() => chooseWriteGroup(map, cutOffChoice(map)), 1_000),
    ),
  ];
}

/** Measures how long the calling thread is busy while the planner's thread makes a plan. */
async function timeOnOwnThread(map: ClusterMap): Promise<string> {
  const logger = {
    ...silentLogger,
    error: () => {
      throw new Error('the thread of the planner has failed');
    },
  };
  const planner = new Planner(logger);
  const busyMs = async (each: ClusterMap): Promise<string> => {
    const before = performance.eventLoopUtilization();
    await planner.plan(each, FACTS);
    return `${performance.eventLoopUtilization(before).active.toFixed(0)} ms`;
  };
  await new Promise(setImmediate);
  const [first, next] = [await busyMs(map), await busyMs(withLostDisk(map))];
  planner.stop();
  return `${next} to send the map; a new leader: ${first}`;
}

function cpuMs(work: () => unknown, runs: number): string {
  const before = process.cpuUsage();
  for (let run = 0; run < runs; run += 1) work();
  const { user, system } = process.cpuUsage(before);
  return `${Number(((user + system) / 1_000 / runs).toPrecision(2))} ms`;
}

function figure(name: string, result: string): ScaleRow {
  return { name, target: '-', result, isMet: true };
}

function percent(share: number): string {
  return `${(100 * share).toFixed(1)} %`;
}
