import type { Random } from '@azimuth/common';

import type { Action, Run } from '../action';
import { chance, logUniform, pick, pickWeighted } from '../choice';
import type { Deployment, Server } from '../deployment';
import type { Effect } from '../disruptions';
import { WriteTrigger } from '../workload/write-trigger';

export type Heal = () => void;

/** A fault that affects some servers of one region for a while. */
export interface Fault<Target extends Deployment> {
  readonly name: string;
  readonly weight: number;
  readonly effect: Effect;
  inject(victims: readonly Server[], run: Run<Target>, random: Random): Promise<Heal[]> | Heal[];
}

const SCOPES = [
  { weight: 6, includes: (one: Server, other: Server) => other === one },
  { weight: 3, includes: (one: Server, other: Server) => other.zone === one.zone },
  { weight: 1, includes: (one: Server, other: Server) => other.zone !== one.zone },
  { weight: 1, includes: () => true },
];

/** The action that picks servers that may be disrupted, injects a fault, and later heals it. */
export function actionOf<Target extends Deployment>(fault: Fault<Target>): Action<Target> {
  const { name, weight, effect } = fault;
  return {
    name,
    weight,
    async run(run, random) {
      if (chance(random, 0.7)) await run.shared(WriteTrigger).duringWrite(random);
      if (run.ending.aborted) return;
      const victims = pickVictims(run, random);
      if (!run.disruptions.allows(effect, victims)) return;
      const isLong = run.canWaitHours && chance(random, 0.3);
      const durationMs = isLong
        ? logUniform(random, 600_000, 7_200_000)
        : logUniform(random, 300, 60_000);
      await withFault(run, random, { fault, victims }, () =>
        run.clock.sleep(durationMs, run.ending).catch(() => undefined),
      );
    },
  };
}

/** Injects a fault, and heals it after `meanwhile`. Check `Disruptions.allows` first. */
export async function withFault<Target extends Deployment>(
  run: Run<Target>,
  random: Random,
  { fault, victims }: { readonly fault: Fault<Target>; readonly victims: readonly Server[] },
  meanwhile: () => Promise<void>,
): Promise<void> {
  const label = `${fault.name} of ${victims.map((server) => server.name).join(', ')}`;
  run.note('fault', label);
  run.cover(`fault: ${fault.name}`);
  const end = run.disruptions.begin(fault.name, fault.effect, victims);
  const heals = await fault.inject(victims, run, random);
  await meanwhile();
  run.note('fault', `${label} ends`);
  for (const heal of heals) heal();
  end();
}

/** Picks running servers at random: one server, one zone, all zones but one, or a whole region. */
export function pickVictims({ deployment }: Run, random: Random): readonly Server[] {
  const { servers } = pick(random, deployment.regions);
  if (servers.length === 0) return [];
  const [one, { includes }] = [pick(random, servers), pickWeighted(random, SCOPES)];
  return servers.filter((other) => other.isStarted && includes(one, other));
}
