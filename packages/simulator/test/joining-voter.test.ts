import { required, seededRandom } from '@azimuth/common';

import type { Run } from '../src/action';
import { execute } from '../src/execute';
import { Fabric } from '../src/host/fabric';
import { Scheduler } from '../src/host/scheduler';
import { Recorder } from '../src/recorder';
import { deploy } from '../src/simulation/simulated-deployment';
import { probe, workload } from '../src/workload';

const topology = {
  regions: [{ name: 'us-east-1', zones: ['a'] }],
  disksPerServer: 1,
  settings: {},
};
const PLAN = { seed: 1, topology, staysWithinPromise: false, canWaitHours: false, durationMs: 0 };
const PROMOTION = /"group":"root".*all new voters have the log/;

test('a leader that restarts asks the time of a voter that is still recorded as joining', async () => {
  const [scheduler, random] = [new Scheduler(), seededRandom(PLAN.seed)];
  const recorder = new Recorder({ monotonicMs: () => scheduler.nowMs });
  const world = { scheduler, random, recorder, fabric: new Fabric(random) };
  const verify = async (run: Run): Promise<void> => {
    const region = required(run.deployment.regions[0], 'region');
    region.addServer('b').start();
    while (!recorder.timeline.some((line) => PROMOTION.test(line))) await run.clock.sleep(100);
    await run.clock.sleep(100);
    await Promise.all(region.servers.map((server) => server.kill()));
    for (const server of region.servers) server.start();
    await run.clock.sleep(10_000);
    expect(await probe(run, region)).toBeNull();
  };
  const deployment = deploy(world, topology);
  const running = execute({ ...PLAN, steps: [] }, deployment, [{ ...workload, verify }], recorder);
  expect(await scheduler.run(running, (error) => recorder.crash('a server', error))).toBeNull();
}, 120_000);
