/** The game day's clients and checkers, on three servers with workers. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { seededRandom } from '@azimuth/common';

import { ZONE_LOSS } from '../../../packages/game-day/src/scenario';
import { Site, ZONES } from '../../operator-errors/site';
import type { Zone } from '../../operator-errors/site';
import { runServerGameDay } from './server-game-day';
import type { ServerScenario } from './server-game-day';

const SEED = Number(process.env['AZIMUTH_SEED'] ?? 31);
const directory = mkdtempSync(join(tmpdir(), 'azimuth-workers-'));
const site = new Site(directory, seededRandom(SEED), 2);
Object.assign(site.env, { AZIMUTH_WORKERS: '4' });

const kill = (zones: readonly Zone[]) =>
  Promise.all(zones.map((zone) => site.server(zone).stop('SIGKILL')));
const signal = (worker: string, name: NodeJS.Signals) => (zone: Zone) =>
  process.kill(site.server(zone).workers.get(worker)!, name);

/** A fault on the server that leads `root`. */
function atLeader(
  name: string,
  inject: (zone: Zone) => unknown,
  heal: (zone: Zone) => unknown,
): ServerScenario {
  let zone: Zone;
  const prepare = async (): Promise<void> => {
    const { raftGroups } = await site.server('a').status();
    zone = ZONES.find((each) => raftGroups[0]?.leader?.startsWith(each))!;
    site.server(zone).output = '';
  };
  return {
    name,
    outageMsMax: ZONE_LOSS,
    prepare,
    inject: () => inject(zone),
    heal: () => heal(zone),
  };
}

const SCENARIOS: readonly ServerScenario[] = [
  atLeader(
    'zone-kill',
    (zone) => kill([zone]),
    (zone) => site.start(zone),
  ),
  atLeader(
    'zone-freeze',
    (zone) => site.server(zone).signal('SIGSTOP'),
    (zone) => site.server(zone).signal('SIGCONT'),
  ),
  ...['metadata-0', 'storage-0', 'gateway-0'].map((worker) =>
    atLeader(`kill of ${worker}`, signal(worker, 'SIGKILL'), (zone) =>
      site.waitForLog(zone, 'a worker has been replaced'),
    ),
  ),
  ...['metadata-0', 'storage-0'].map((worker) =>
    atLeader(`freeze of ${worker}`, signal(worker, 'SIGSTOP'), signal(worker, 'SIGCONT')),
  ),
  {
    ...atLeader(
      'power-loss',
      () => kill(ZONES),
      () => site.startAll(ZONES),
    ),
    outageMsMax: null,
  },
];

afterAll(async () => {
  await kill(ZONES);
  rmSync(directory, { recursive: true, force: true });
});

it(`keeps all promises when servers and single workers fail (AZIMUTH_SEED=${SEED})`, async () => {
  await site.bootstrap();
  const servers = ZONES.map((zone) => site.server(zone));
  expect(await runServerGameDay(servers, site.env, SEED, SCENARIOS)).toBe(true);
}, 1_200_000);
