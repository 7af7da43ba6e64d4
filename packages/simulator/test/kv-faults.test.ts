import { seededRandom } from '@azimuth/common';
import { KvDirectory } from '@azimuth/kv';

import { MachineFiles } from '../src/host/files/machine-files';
import { SimulatedFiles } from '../src/host/files/simulated-files';
import { SimulatedKv } from '../src/host/kv/simulated-kv';
import { Scheduler } from '../src/host/scheduler';

const OPTIONS = { writeBuffer: { minBytes: 50_000 }, cacheBytes: 0, hasDurableLog: true };
const VALUE = Buffer.alloc(5_000, 'v');
const SEEDS = 60;

const keysOf = (batch: number): Buffer[] =>
  ['a', 'z'].map((side) => Buffer.from(`${side}${batch}`));

/** Kills a writer at a random file operation. Returns how many keys of each batch survive. */
async function crash(seed: number, losesPower: boolean) {
  const random = seededRandom(seed);
  const [scheduler, machine, engine] = [
    new Scheduler(),
    new MachineFiles(random),
    new SimulatedKv(),
  ];
  machine.makeDirectory('/db');
  const start = async () => {
    const process = scheduler.spawn('server');
    const files = new SimulatedFiles(machine, process);
    const directory = new KvDirectory({ files, kv: engine.attach(process, files) }, '/db', OPTIONS);
    return { process, directory, database: await scheduler.run(directory.open()) };
  };
  const first = await start();
  await scheduler.run(first.directory.sync());
  let [written, synced, operationsLeft] = [0, 0, random.below(300)];
  const write = async (): Promise<never> => {
    for (;;) {
      await first.database.write(keysOf(written).map((key) => ({ key, value: VALUE })));
      written += 1;
      if (random.below(6) > 0) continue;
      await first.directory.sync();
      synced = written;
    }
  };
  machine.volumeOf('/db').inject(() => {
    if (operationsLeft-- === 0) first.process.kill();
    return null;
  });
  await scheduler.run(
    Promise.race([write(), new Promise<void>((done) => first.process.onExit(done))]),
  );
  if (losesPower) machine.losePower();
  const restarted = await start().catch((error: unknown) => {
    // LevelDB refuses a torn record of its manifest too.
    expect({ seed, losesPower, error }).toMatchObject({
      losesPower: true,
      error: { code: 'KV_CORRUPT' },
    });
  });
  const countOf = (batch: number) =>
    keysOf(batch).filter((key) => restarted?.database.getSync(key)?.equals(VALUE)).length;
  return restarted
    ? { synced, counts: Array.from({ length: written }, (_, at) => countOf(at)) }
    : null;
}

it.each([
  ['a crash loses no write', false],
  ['a power loss loses only whole unsynced writes', true],
])('%s', async (_, losesPower) => {
  let [opened, lossy] = [0, 0];
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const outcome = await crash(seed, losesPower);
    if (outcome === null) continue;
    const { synced, counts } = outcome;
    const wrong = counts.filter((count, at) => count !== 2 && (at < synced || count !== 0));
    expect({ seed, wrong }).toEqual({ seed, wrong: [] });
    opened += 1;
    if (counts.includes(0)) lossy += 1;
  }
  expect(opened).toBeGreaterThan(0.8 * SEEDS);
  expect(lossy > 0).toBe(losesPower);
});
