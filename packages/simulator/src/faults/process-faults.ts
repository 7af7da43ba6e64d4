import type { Action, Participant } from '../action';
import { logUniform, pickWeighted } from '../choice';
import { hasThreeZones } from '../deployment';
import type { Deployment, Server } from '../deployment';
import { RECOVERY_MS } from '../disruptions';
import { checkAvailability } from '../workload';
import { actionOf, pickVictims, withFault } from './fault';
import type { Fault, Heal } from './fault';

/** Stops `victims` with `end`. Each returned function restarts one, if still in its region. */
export async function takeDown(
  victims: readonly Server[],
  end: (server: Server) => Promise<void>,
): Promise<Heal[]> {
  await Promise.all(victims.map(end));
  return victims.map((server) => () => {
    if (server.region.servers.includes(server)) server.start();
  });
}

const FAULTS: readonly Fault<Deployment>[] = [
  {
    name: 'crash',
    weight: 4,
    effect: 'down',
    inject: (victims) => takeDown(victims, (server) => server.kill()),
  },
  {
    name: 'shutdown',
    weight: 2,
    effect: 'down',
    inject: (victims) => takeDown(victims, (server) => server.stop()),
  },
  {
    name: 'stall',
    weight: 3,
    effect: 'down',
    inject: (victims) => victims.map((server) => server.stall()),
  },
];

/** Makes servers flap, then fails another zone while flap damping may still exclude them. */
const FLAPPING: Action = {
  name: 'flapping',
  weight: 1,
  fits: hasThreeZones,
  async run(run, random) {
    const { clock, disruptions } = run;
    const flapping = pickVictims(run, random);
    const region = flapping[0]?.region;
    if (region === undefined || !disruptions.allows('down', flapping)) return;
    const fault = pickWeighted(random, FAULTS);
    const fail = async (servers: readonly Server[], meanwhile: () => Promise<void>) => {
      const victims = servers.filter(({ isStarted }) => isStarted);
      if (victims.length > 0 && disruptions.fits(region, 'down', victims))
        await withFault(run, random, { fault, victims }, meanwhile);
    };
    await disruptions.reserve(region, async () => {
      run.note('fault', 'flapping begins');
      run.cover('fault: flapping');
      for (let left = 6 + random.below(5); left > 0; left -= 1) {
        await fail(flapping, () => clock.sleep(logUniform(random, 2_000, 6_000)));
        await clock.sleep(left > 1 ? logUniform(random, 1_000, 8_000) : RECOVERY_MS + 1);
      }
      const others = region.servers.filter((server) => !flapping.includes(server));
      const zone = others[random.below(others.length)]?.zone;
      const next = others.filter((server) => server.zone === zone);
      await fail(next, () => checkAvailability(run, region, random));
    });
  },
};

/** Faults injected by sending signals to processes. They also work on real servers. */
export const PROCESS_FAULTS: Participant = {
  actions: [...FAULTS.map(actionOf), FLAPPING],
  meanGapMs: 6_000,
};
