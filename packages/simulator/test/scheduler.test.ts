import { Scheduler } from '../src/host/scheduler';

function story() {
  const scheduler = new Scheduler();
  const seen: string[] = [];
  const see = (what: string) => () => void seen.push(`${what} at ${scheduler.nowMs}`);
  const pass = (timeMs: number) => scheduler.run(scheduler.spawn('test').clock.sleep(timeMs));
  return { scheduler, process: scheduler.spawn('server'), seen, see, pass };
}

it('jumps over idle time', async () => {
  const { scheduler, pass } = story();
  await pass(86_400_000);
  expect([scheduler.nowMs, scheduler.eventCount]).toEqual([86_400_000, 1]);
});

it('runs the promise callbacks of an event before the next event', async () => {
  const { process, seen, see, pass } = story();
  process.post(2, see('last'));
  process.post(1, () => void Promise.resolve().then().then(see('continuation')));
  process.post(1, see('next'));
  await pass(5);
  expect(seen).toEqual(['continuation at 1', 'next at 1', 'last at 2']);
});

it('holds the events of a stalled process, and then runs its timers before its I/O', async () => {
  const { process, seen, see, pass } = story();
  process.post(1, see('message'));
  process.clock.schedule(2, see('timer'));
  const cancel = process.clock.schedule(3, see('cancelled'));
  process.stall();
  await pass(10);
  process.resume();
  cancel();
  await pass(10);
  expect(seen).toEqual(['timer at 10', 'message at 10']);
});

it('runs no event of a killed process', async () => {
  const { process, seen, see, pass } = story();
  process.post(1, see('message'));
  process.onExit(see('exit'));
  process.kill();
  await pass(10);
  expect(seen).toEqual(['exit at 0']);
});

it('reports a deadlock instead of waiting forever', async () => {
  await expect(new Scheduler().run(new Promise(() => undefined))).rejects.toThrow('deadlock');
});
