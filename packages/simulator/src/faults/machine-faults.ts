import type { Random } from '@azimuth/common';

import type { Action, Participant, Run } from '../action';
import { chance, logUniform, pick } from '../choice';
import type { Server } from '../deployment';
import type { FileOperation, Volume } from '../host/files/volume';
import { simulated } from '../simulation/simulated-deployment';
import type { SimulatedDeployment } from '../simulation/simulated-deployment';
import { actionOf, pickVictims } from './fault';
import type { Fault, Heal } from './fault';
import { PROCESS_FAULTS, takeDown } from './process-faults';

type SimulatedFault = Fault<SimulatedDeployment>;
type SimulatedRun = Run<SimulatedDeployment>;

const DAY_MS = 86_400_000;
/** [min, max] sizes of injected clock jumps. Only the last exceeds SigV4's 15-minute limit. */
const CLOCK_STEPS_MS = [
  [500, 60_000],
  [300_000, 900_000],
  [900_000, 4_000 * DAY_MS],
] as const;

/** Defines a fault that hits one random volume, metadata or storage, of each affected server. */
function diskFault(
  name: string,
  weight: number,
  inject: (volume: Volume, random: Random) => Heal,
): SimulatedFault {
  return {
    name,
    weight,
    effect: 'impaired',
    inject: (victims, run, random) =>
      victims.map(simulated).map((server) => {
        const path = pick(random, server.directories);
        run.note('fault', `${name}: ${server.name}:${path}`);
        return inject(server.machine.files.volumeOf(path), random);
      }),
  };
}

/** The address pairs between victims and all other servers. Client links are never affected. */
function linksOf(victims: readonly Server[], { deployment }: SimulatedRun): [string, string][] {
  const others = deployment.regions
    .flatMap(({ servers }) => servers)
    .filter((server) => !victims.includes(server));
  return victims.flatMap((victim) =>
    others.map((other): [string, string] => [
      simulated(victim).machine.address,
      simulated(other).machine.address,
    ]),
  );
}

/** Resolves just after an upcoming disk write, likely before it is durable; within 1 s. */
function afterWrite(server: Server, run: SimulatedRun, random: Random): Promise<void> {
  const { machine, directories } = simulated(server);
  let left = random.below(4);
  return new Promise((resolve) => {
    const end = (): void => {
      stopWatching();
      resolve();
    };
    const stopWatching = machine.files.volumeOf(pick(random, directories)).inject((operation) => {
      if ((operation === 'write' || operation === 'name') && left-- === 0)
        run.clock.schedule(1, end);
      return null;
    });
    run.clock.schedule(1_000, end);
  });
}

function cutPower(victims: readonly Server[]): Promise<Heal[]> {
  return takeDown(victims, (server) => {
    simulated(server).losePower();
    return Promise.resolve();
  });
}

const FAULTS: readonly SimulatedFault[] = [
  {
    name: 'power loss',
    weight: 6,
    effect: 'down',
    async inject(victims, run, random) {
      await afterWrite(pick(random, victims), run, random);
      return cutPower(victims);
    },
  },
  {
    name: 'repeated power loss',
    weight: 3,
    effect: 'down',
    // Each further power loss interrupts the recovery from the previous one.
    async inject(victims, run, random) {
      for (let left = 1 + random.below(3); left > 0; left -= 1) {
        for (const boot of await cutPower(victims)) boot();
        await run.clock.sleep(logUniform(random, 2, 2_000));
      }
      return cutPower(victims);
    },
  },
  {
    name: 'partition',
    weight: 3,
    effect: 'impaired',
    inject(victims, run) {
      const { fabric } = run.deployment.world;
      return linksOf(victims, run).flatMap(([a, b]) => [
        fabric.partition(a, b),
        fabric.partition(b, a),
      ]);
    },
  },
  {
    name: 'one-way partition',
    weight: 2,
    effect: 'impaired',
    inject(victims, run, random) {
      const [isOutbound, share] = [chance(random, 0.5), pick(random, [0.5, 1])];
      return linksOf(victims, run)
        .filter(() => chance(random, share))
        .map(([victim, other]) => {
          const [from, to] = isOutbound ? [victim, other] : [other, victim];
          run.note('fault', `drops packets from ${from} to ${to}`);
          return run.deployment.world.fabric.partition(from, to);
        });
    },
  },
  {
    name: 'network delay',
    weight: 2,
    effect: 'impaired',
    inject(victims, run, random) {
      const { fabric } = run.deployment.world;
      const delayMs = Math.round(logUniform(random, 2, 1_000));
      const latency = { delayMs, jitterMs: delayMs * random.next() };
      run.note('fault', `delays packets by ${delayMs} ms or more`);
      return linksOf(victims, run).flatMap(([a, b]) => [
        fabric.delay(a, b, latency),
        fabric.delay(b, a, latency),
      ]);
    },
  },
  {
    name: 'connection reset',
    weight: 1,
    effect: 'impaired',
    inject(victims, run, random) {
      for (const { machine } of victims.map(simulated))
        run.deployment.world.fabric.resetConnections(machine.address, random.next());
      return [];
    },
  },
  diskFault('full disk', 2, (volume, random) => volume.fill(pick(random, [0, 4_096, 1 << 20]))),
  diskFault('slow disk', 2, (volume, random) => volume.slow(logUniform(random, 5, 2_000))),
  diskFault('hung disk', 1, (volume) => volume.hang()),
  diskFault('disk errors', 1, (volume, random) => {
    const failing = pick<FileOperation>(random, ['read', 'write', 'sync']);
    const share = logUniform(random, 0.02, 1);
    return volume.inject((operation) =>
      operation === failing && chance(random, share) ? 'EIO' : null,
    );
  }),
  {
    name: 'descriptor exhaustion',
    weight: 2,
    effect: 'impaired',
    inject: (victims) =>
      victims
        .flatMap((server) => simulated(server).process ?? [])
        .map((process) => {
          process.isOutOfDescriptors = true;
          return () => void (process.isOutOfDescriptors = false);
        }),
  },
  {
    name: 'clock step',
    weight: 2,
    effect: 'impaired',
    inject(victims, run, random) {
      const [minMs, maxMs] = pick(random, CLOCK_STEPS_MS);
      const stepMs = pick(random, [-1, 1]) * Math.round(logUniform(random, minMs, maxMs));
      run.note('fault', `steps the wall clock by ${stepMs} ms`);
      return victims.map(simulated).map(({ machine }) => {
        machine.wallOffsetMs += stepMs;
        return () => void (machine.wallOffsetMs -= stepMs);
      });
    },
  },
];

/** Flips bits in files. The fault counts as active until the run ends, as a scrub takes days. */
const CORRUPTION: Action<SimulatedDeployment> = {
  name: 'corruption',
  weight: 2,
  run(run, random) {
    const victims = pickVictims(run, random);
    if (!run.disruptions.allows('damaged', victims)) return Promise.resolve();
    run.disruptions.begin('corruption', 'damaged', victims);
    run.cover('fault: corruption');
    for (let count = 1 + random.below(4); count > 0; count -= 1) {
      const server = simulated(pick(random, victims));
      const { name, machine, directories } = server;
      const path = machine.files.corrupt(pick(random, directories), random);
      if (path === null) continue;
      run.disruptions.corruptFiles.add({ server, path });
      run.note('fault', `flips a bit of ${name}:${path}`);
    }
    return Promise.resolve();
  },
};

/** All faults of simulated processes, disks, networks and clocks. */
export const MACHINE_FAULTS: Participant<SimulatedDeployment> = {
  ...PROCESS_FAULTS,
  actions: [...PROCESS_FAULTS.actions, ...FAULTS.map(actionOf), CORRUPTION],
};
