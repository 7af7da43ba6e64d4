import fc from 'fast-check';

import { allowedDisruption, nextStep } from '../../src/kubernetes/rollout-plan';
import type { RolloutState } from '../../src/kubernetes/rollout-plan';

const ZONES = ['a', 'b', 'c'];

/** Three zones of one pod each, which follow the steps of the controller. */
class World {
  readonly outdated = new Set(ZONES);
  readonly down = new Set<string>();
  rollingZone: string | null = null;
  store = {
    gap: null as string | null,
    maintainedZone: null as string | null,
    isVacated: false,
    hurtZones: [] as string[],
  };

  get state(): RolloutState {
    const zones = ZONES.map((name) => ({
      name,
      isReady: !this.down.has(name),
      outdated: this.outdated.has(name) ? [{ name, uid: name, isRunning: true }] : [],
    }));
    return { zones, store: this.store, rollingZone: this.rollingZone };
  }

  step(): string {
    const step = nextStep(this.state);
    if (step.kind === 'begin') this.rollingZone = step.zone;
    if (step.kind === 'finish') this.rollingZone = null;
    if (step.kind === 'resume')
      Object.assign(this.store, { maintainedZone: null, isVacated: false });
    if (step.kind === 'vacate' && this.store.maintainedZone === null) {
      expect([this.store.gap, ...this.down]).toEqual([null]);
      Object.assign(this.store, { maintainedZone: step.zone, gap: 'repair' });
    }
    for (const { name } of step.kind === 'replace' ? step.pods : []) {
      expect(this.store).toMatchObject({ maintainedZone: name, isVacated: true });
      expect([...this.down.add(name)]).toEqual([name]);
      this.outdated.delete(name);
    }
    return step.kind;
  }

  fail(zone: string): void {
    this.down.add(zone);
    this.store.gap = 'repair';
  }

  /** Advances the world by one step: leaders move, pods start, or the repair ends. */
  passTime(): void {
    this.store.isVacated = this.store.maintainedZone !== null;
    if (this.down.size === 0 && !this.store.isVacated) this.store.gap = null;
    this.down.clear();
  }
}

it('U1, U2: never stops a second zone, whatever fails, and ends once the failures do', () => {
  const events = fc.array(
    fc.constantFrom('step', 'step', 'step', 'step', 'time', 'time', 'time', ...ZONES),
    { maxLength: 80, size: 'max' },
  );
  fc.assert(
    fc.property(events, (story) => {
      const world = new World();
      for (const event of story) {
        if (event === 'step') world.step();
        else if (event === 'time') world.passTime();
        else world.fail(event);
      }
      for (let round = 0; round < 30 && world.step() !== 'done'; round += 1) world.passTime();
      expect([world.step(), world.outdated.size, world.store.maintainedZone]).toEqual([
        'done',
        0,
        null,
      ]);
    }),
  );
});

it('U3: replaces a crashed pod even while the cluster does not respond', () => {
  const { state } = new World();
  const pods = [{ name: 'a', uid: 'a', isRunning: false }];
  expect(
    nextStep({
      ...state,
      store: { ...state.store, gap: 'a response' },
      zones: [{ name: 'a', isReady: false, outdated: pods }],
    }),
  ).toEqual({ kind: 'replace', pods });
});

it('U4: resumes when a zone fails that Kubernetes still shows as ready', () => {
  const world = new World();
  expect([world.step(), world.step()]).toEqual(['begin', 'vacate']);
  world.passTime();
  world.store.hurtZones = ['c'];
  expect(world.step()).toBe('resume');
});

it("leaves an operator's maintenance alone, and allows evictions only there", () => {
  const world = new World();
  world.outdated.clear();
  expect(allowedDisruption(world.state)).toEqual({ openZone: null, maxUnavailable: 1 });
  world.store.maintainedZone = 'b';
  expect(allowedDisruption(world.state)).toEqual({ openZone: null, maxUnavailable: 0 });
  world.passTime();
  expect([world.step(), allowedDisruption(world.state)]).toEqual([
    'wait',
    { openZone: 'b', maxUnavailable: 0 },
  ]);
  world.fail('a');
  expect(allowedDisruption(world.state).openZone).toBeNull();
});
