import { silentLogger } from '@azimuth/common';
import type { ClusterMap } from '@azimuth/placement';
import { VirtualClock } from '@azimuth/testkit';

import { openCluster } from '../../catalog/test/root-fixture';
import type { RootDriver } from '../../catalog/test/root-fixture';
import { planPlacement } from '../src/control/control-plan';
import type { PlannedCommand } from '../src/control/control-plan';
import { PlacementControl } from '../src/control/placement-control';
import { createPlanHandler, INLINE_DISKS_MAX, Planner } from '../src/control/planner';
import type { PlannerThread, PlanRequest } from '../src/control/planner-protocol';

const FACTS = { isSettled: true, nowMs: 0, nodeGraceMs: 1 };

const mapOf = (driver: RootDriver): ClusterMap => driver.machine.commands.state.map();

async function openLargeCluster(): Promise<RootDriver> {
  const driver = await openCluster();
  for (const zone of ['a', 'b', 'c']) {
    const disks = Array.from({ length: INLINE_DISKS_MAX / 3 }, (_, at) => `d-${zone}3-${at}`);
    await driver.register(`${zone}3`, disks);
  }
  return driver;
}

describe('Planner', () => {
  const requests: PlanRequest[] = [];
  function startThread(): PlannerThread {
    const handle = createPlanHandler();
    return {
      plan(request) {
        requests.push(request);
        return Promise.resolve(handle(request));
      },
      close: () => undefined,
    };
  }

  it('starts no thread for a small cluster', async () => {
    requests.length = 0;
    const plan = await new Planner(silentLogger, startThread).plan(
      mapOf(await openCluster()),
      FACTS,
    );
    expect([plan[0]?.name, requests]).toEqual(['OpenGroups', []]);
  });

  it('plans a large one on its thread, and sends it only the groups that have changed', async () => {
    const [driver, planner] = [await openLargeCluster(), new Planner(silentLogger, startThread)];
    for (const { name, args } of await planner.plan(mapOf(driver), FACTS))
      await driver.run(name, args);
    await planner.plan(mapOf(driver), FACTS);
    const { pgId } = [...mapOf(driver).groups.values()].find(({ zone }) => zone === undefined)!;
    await driver.run('SealGroup', { pgId, isSealed: true });
    expect(await planner.plan(mapOf(driver), FACTS)).toEqual(planPlacement(mapOf(driver), FACTS));
    expect(requests.at(-1)?.changed.map((group) => group.pgId)).toEqual([pgId]);
  });

  it('plans by itself when the thread fails', async () => {
    const map = mapOf(await openLargeCluster());
    const thread = { plan: () => Promise.reject(new Error('no memory')), close: () => undefined };
    const plan = await new Planner(silentLogger, () => thread).plan(map, FACTS);
    expect(plan).toEqual(planPlacement(map, FACTS));
  });
});

it('PlacementControl drops a plan when a node has gone down meanwhile', async () => {
  const [driver, clock] = [await openCluster(), new VirtualClock()];
  const proposed: PlannedCommand[] = [];
  const control = new PlacementControl({
    root: { commands: driver.machine.commands, confirm: () => Promise.resolve(), nowMs: () => 0 },
    planner: {
      async plan(map, facts) {
        await driver.run('SetNodeState', { nodeId: 'a1', incarnation: 'i1', state: 'down' });
        return planPlacement(map, facts);
      },
    },
    propose: (command) => Promise.resolve(void proposed.push(command)),
    nodeGraceMs: 1,
    clock,
  });
  expect(control.isDue()).toBe(false);
  await clock.runUntil(2_000);
  await control.run();
  expect([proposed, control.isDue()]).toEqual([[], true]);
  await control.run();
  expect(proposed).toMatchObject([{ name: 'OpenGroups' }]);
});

it('a watcher gets the usage when it has changed, and with the whole map', async () => {
  const driver = await openCluster();
  const usage = { slotBytes: [[1, 10]], diskBytes: [['d-a1', 10]] };
  const before = mapOf(driver).version;
  await driver.run('ReportUsage', usage);
  const reported = mapOf(driver).version;
  await driver.register('a3', ['d-a3']);
  for (const since of [0, before]) expect(driver.watch(since)).toMatchObject({ map: { usage } });
  expect(driver.watch(reported)).not.toHaveProperty('map.usage');
});
