/** The simulated operator: its actions, and checks that the cluster heals and reports honestly. */
import { PAUSABLE_JOBS } from '@azimuth/runtime';

import type { Participant, Run } from '../action';
import { pick } from '../choice';
import { BUCKET_ACTIONS } from './bucket-actions';
import { checkNoLeak, DELETE_DURING_OUTAGE, FIRST_CANARIES } from './garbage';
import { checkProtection, checkService } from './honesty';
import { KEY_ACTIONS } from './key-actions';
import { task } from './procedure';
import { RECOVERY_ACTIONS } from './recovery-actions';
import { REGION_ACTIONS } from './region-actions';
import { MINUTE_MS, RegionAdmin } from './region-admin';
import { followStatus, isRepaired, untilHealthy, untilSpread } from './repair';
import { untilReady } from './restart';
import { retryS3, OWN_BUCKET, writeCanaries } from './stored-objects';
import { TENANT_ACTIONS } from './tenant-actions';
import { TOPOLOGY_ACTIONS } from './topology-actions';

const PAUSE_JOB = task({
  name: 'pause-job',
  weight: 2,
  operations: ['PauseJob', 'ResumeJob'],
  async run(admin, random) {
    const name = pick(random, Object.keys(PAUSABLE_JOBS));
    await admin.change('PauseJob', { name, minutes: 1 });
    await admin.pause(random.below(2 * MINUTE_MS));
    await admin.ensure('ResumeJob', { name });
  },
});

const inEachRegion = (work: (admin: RegionAdmin) => Promise<void>) => async (run: Run) => {
  await Promise.all(run.deployment.regions.map((region) => work(RegionAdmin.of(run, region))));
};

export const operator: Participant = {
  meanGapMs: 6_000,
  actions: [
    ...TOPOLOGY_ACTIONS,
    ...RECOVERY_ACTIONS,
    ...KEY_ACTIONS,
    ...BUCKET_ACTIONS,
    ...TENANT_ACTIONS,
    ...REGION_ACTIONS,
    DELETE_DURING_OUTAGE,
    PAUSE_JOB,
    task({ name: 'check-status', weight: 10, run: checkService }),
    task({
      name: 'follow-status',
      weight: 4,
      operations: ['AcceptClock', 'SetReplicaHorizon'],
      run: followStatus,
    }),
  ],
  setUp: inEachRegion(async (admin) => {
    await untilSpread(admin);
    await retryS3(admin, { method: 'PUT', path: `/${OWN_BUCKET}` });
    await admin.ensure('SetRecoveryWindow', { bucket: OWN_BUCKET, days: 0 });
    await writeCanaries(admin, FIRST_CANARIES);
  }),
  recover: inEachRegion(async (admin) => {
    await untilHealthy(admin);
    await untilReady(admin, admin.region.servers);
    await untilSpread(admin);
    // Verify all shards explicitly: a run is too short for the scrubber to find the corruption.
    if (admin.mayBeCorrupt)
      await admin.eventually('all corrupt shards are repaired', () => isRepaired(admin));
    await checkProtection(admin);
    await checkService(admin);
  }),
  audit: inEachRegion(async (admin) => {
    if (admin.run.canWaitHours) await checkNoLeak(admin);
  }),
};
