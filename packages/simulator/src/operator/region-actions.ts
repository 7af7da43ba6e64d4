/** Multi-region actions. See docs/operations/region-failover.md and replication.md. */
import type { SwitchReport } from '@azimuth/admin';
import type { Random } from '@azimuth/common';

import { chance } from '../choice';
import type { Topology } from '../deployment';
import { Model } from '../model/model';
import { checkRecoveryPoint } from '../workload';
import { oneOf } from './bucket-actions';
import { procedure, task } from './procedure';
import type { RegionAdmin } from './region-admin';

const MIRRORED = 'mirrored';
const PHASE_MS_MAX = 30_000;

const hasTwoRegions = ({ regions }: Topology): boolean => regions.length === 2;

const FAIL_OVER = procedure({
  name: 'fail-over',
  weight: 12,
  fits: hasTwoRegions,
  operations: ['SetRegionMode'],
  async run(first, random) {
    const { run, peer: second } = first;
    if (second.isBusy) return;
    second.isBusy = true;
    const isLost = chance(random, 0.5) && run.disruptions.allows('down', first.region.servers);
    if (isLost) await loseRegion(first, second, random);
    await switchRegions('failover', first, second);
    await first.pause(random.below(PHASE_MS_MAX));
    await switchRegions('failback', second, first);
    await first.pause(random.below(PHASE_MS_MAX));
    // Make both regions active again, because the clients write to both.
    for (const admin of [first, second]) {
      run.shared(Model).setMode(admin.region, 'unknown');
      await admin.ensure('SetRegionMode', { mode: 'active' });
      run.shared(Model).setMode(admin.region, 'active');
    }
    second.isBusy = false;
  },
});

async function loseRegion(lost: RegionAdmin, survivor: RegionAdmin, random: Random): Promise<void> {
  const { run, region } = lost;
  lost.note('the region is lost');
  const end = run.disruptions.begin('region outage', 'down', region.servers);
  await Promise.all(region.servers.map((server) => server.kill()));
  await switchRegions('failover', lost, survivor);
  await lost.pause(random.below(PHASE_MS_MAX));
  for (const server of region.servers) server.start();
  end();
}

async function switchRegions(verb: string, from: RegionAdmin, to: RegionAdmin): Promise<void> {
  const { run } = to;
  const model = run.shared(Model);
  const { name, accessKey, secretKey } = to.region;
  for (const { region } of [from, to]) model.setMode(region, 'unknown');
  const endpoints = [from, to].map((admin) => admin.nextServer().endpoint);
  const args = ['region', verb, '--to', name, '--time-limit', '60', '--endpoint', ...endpoints];
  const env = { AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey };
  const { exitCode, stdout } = await to.shell(to.nextServer(), [...args, '--json'], env);
  if (exitCode !== 0) return;
  const report = JSON.parse(stdout.trim().split('\n').at(-1) ?? '') as SwitchReport;
  const isFenced = report.former.every(({ backlog }) => backlog !== null);
  model.setMode(to.region, 'active');
  if (isFenced) model.setMode(from.region, 'passive');
  run.cover(isFenced ? verb : `${verb} from a lost region`);
  const point = report.recoveryPoints.find(({ bucket }) => bucket === MIRRORED);
  if (point !== undefined) await checkRecoveryPoint(run, from.region, to.region, point.completeMs);
}

/** Checks that a region has all replicas up to the time that it reports as fully replicated. */
const CHECK_RECOVERY_POINT = task({
  name: 'check-recovery-point',
  weight: 8,
  fits: hasTwoRegions,
  async run(admin, random) {
    const { run, region } = admin;
    const from = admin.peer.region;
    for (let left = 5; left > 0; left -= 1) {
      await admin.pause(random.below(2_000));
      const points = await admin.query('ListRecoveryPoints', { from: from.name });
      const point = points?.find(({ bucket }) => bucket === MIRRORED);
      if (point !== undefined) await checkRecoveryPoint(run, from, region, point.completeMs);
    }
  },
});

export const REGION_ACTIONS = [
  FAIL_OVER,
  CHECK_RECOVERY_POINT,
  {
    ...oneOf('send-copies-again', 4, {
      BackfillCopies: () => ({ bucket: MIRRORED, timeLimitSeconds: 30 }),
      RetryCopies: () => ({ bucket: MIRRORED, timeLimitSeconds: 30 }),
      RepairCopies: () => ({ bucket: MIRRORED }),
    }),
    fits: hasTwoRegions,
  },
];
