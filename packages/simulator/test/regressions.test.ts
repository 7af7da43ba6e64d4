/** Bugs that seeds have found, as stories of whole servers. See docs/simulation.md. */
import { required, seededRandom } from '@azimuth/common';

import type { Run } from '../src/action';
import type { Region } from '../src/deployment';
import { execute } from '../src/execute';
import { Fabric } from '../src/host/fabric';
import { Scheduler } from '../src/host/scheduler';
import { Recorder } from '../src/recorder';
import { deploy, simulated } from '../src/simulation/simulated-deployment';
import { probe, workload } from '../src/workload';

const topology = {
  regions: [{ name: 'us-east-1', zones: ['a'] }],
  disksPerServer: 1,
  settings: { indexGroups: 1 },
};
const PLAN = { seed: 1, topology, staysWithinPromise: false, canWaitHours: false, durationMs: 0 };

/** Runs a story on a single server. It then crashes all servers, which must serve all data again. */
function story(tell: (run: Run, region: Region, timeline: readonly string[]) => Promise<void>) {
  return async (): Promise<void> => {
    const [scheduler, random] = [new Scheduler(), seededRandom(PLAN.seed)];
    const recorder = new Recorder({ monotonicMs: () => scheduler.nowMs });
    const world = { scheduler, random, recorder, fabric: new Fabric(random) };
    const verify = async (run: Run): Promise<void> => {
      const region = required(run.deployment.regions[0], 'region');
      await tell(run, region, recorder.timeline);
      await Promise.all(region.servers.map((server) => server.kill()));
      for (const server of region.servers) server.start();
      await run.clock.sleep(10_000);
      expect(await probe(run, region)).toBeNull();
    };
    const participants = [{ ...workload, verify }];
    const running = execute(
      { ...PLAN, steps: [] },
      deploy(world, topology),
      participants,
      recorder,
    );
    expect(await scheduler.run(running, (error) => recorder.crash('a server', error))).toBeNull();
  };
}

test(
  'a leader that restarts asks the time of a voter that is still recorded as joining',
  story(async ({ clock }, region, timeline) => {
    const promotion = /"group":"root".*all new voters have the log/;
    region.addServer('b').start();
    while (!timeline.some((line) => promotion.test(line))) await clock.sleep(100);
    await clock.sleep(100);
  }),
);

test(
  'a snapshot does not take over a corrupt log of the state',
  story(async (run, region) => {
    const server = simulated(required(region.servers[0], 'server'));
    expect(await probe(run, region)).toBeNull();
    await run.clock.sleep(1_000);
    const { files } = server.machine;
    const store = files.paths(`${server.dataDirectory}/metadata/state/index-0/store`);
    const log = files.file(store.find((path) => path.endsWith('.log'))!);
    log.flip(log.content.sizeBytes - 1, 1);
    const backup = await server.command(['backup', 'create', '--data', server.dataDirectory]);
    expect(backup.stdout).toContain('took and verified');
  }),
);

test.each([
  ['data directory', 0],
  ['disk', 1],
])('a server whose %s hangs still drains on SIGTERM', (_, directory) =>
  story(async (run, region) => {
    const server = simulated(required(region.servers[0], 'server'));
    expect(await probe(run, region)).toBeNull();
    const heal = server.machine.files.volumeOf(server.directories[directory]!).hang();
    const stopped = server.stop();
    await run.clock.sleep(1_000);
    expect(await server.isReady()).toBe(false);
    heal();
    await stopped;
  })(),
);

test(
  '`bucket follow` outlives a restart of its server',
  story(async (run, region) => {
    const server = required(region.servers[0], 'server');
    const bucket = (...args: string[]) =>
      server.command(['bucket', ...args, '--data', server.dataDirectory]);
    const following = bucket('follow', 'plain', 'reader');
    await run.clock.sleep(1_000);
    await server.kill();
    server.start();
    await run.clock.sleep(10_000);
    expect(await probe(run, region)).toBeNull();
    await run.clock.sleep(2_000);
    await bucket('consumers', 'plain', '--remove', 'reader');
    const { stdout, stderr } = await following;
    expect(stderr).toContain('reconnecting');
    expect(stdout).toContain('"bucket":"plain"');
  }),
);

test.each([
  ['the restored state', /^sync .*root\/store\/MANIFEST/],
  ['the certificates', /^read .*certificates/],
])('an I/O error in %s at startup costs a restart, and no replica', (_, calls) =>
  story(async ({ clock }, region, timeline) => {
    const server = simulated(required(region.servers[0], 'server'));
    // A backup takes the snapshots that crash recovery restores.
    await server.command(['backup', 'create', '--data', server.dataDirectory]);
    // Neither of two voters can rebuild its replica from the other.
    region.addServer('b').start();
    await clock.sleep(5_000);
    /** Restarts the server, and fails the nth matching call. Returns false if there were fewer. */
    const failCall = async (nth: number): Promise<boolean> => {
      await server.kill();
      let count = 0;
      const heal = server.machine.files
        .volumeOf(server.dataDirectory)
        .inject((operation, path) =>
          calls.test(`${operation} ${path}`) && (count += 1) === nth ? 'EIO' : null,
        );
      server.start();
      await clock.sleep(500);
      heal();
      await clock.sleep(3_000);
      return count >= nth;
    };
    let nth = 1;
    while (await failCall(nth)) nth += 1;
    expect(nth).toBeGreaterThan(1);
    expect(timeline.filter((line) => line.includes('from its peers'))).toEqual([]);
  })(),
);

test(
  'a running server whose cached certificates are corrupt still starts a metadata node',
  story(async ({ clock }, region, timeline) => {
    const server = simulated(region.addServer('b'));
    const hasLogged = (text: string): boolean =>
      timeline.some((line) => line.includes(server.name) && line.includes(text));
    server.start();
    while (!hasLogged('replication worker started')) await clock.sleep(1);
    expect(hasLogged('metadata node is running')).toBe(false);
    server.machine.files.file(`${server.dataDirectory}/certificates.sealed`).flip(100, 1);
    await clock.sleep(5_000);
    expect(hasLogged('metadata node is running')).toBe(true);
  }),
);
