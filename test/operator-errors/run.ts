/**
 * The game day of operator errors, on three real servers. See docs/operations/game-day.md.
 *
 * Usage: npm run suite operator-errors [-- --seed N] [--rounds N] [--scenario NAME …]
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { required, seededRandom, systemRandom } from '@azimuth/common';

import { RECOVERIES } from './recoveries';
import { grow, SCENARIOS } from './scenarios';
import { Site, ZONES } from './site';

const ALL = new Map([...SCENARIOS, ...RECOVERIES]);
const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: `${systemRandom.below(2 ** 31)}` },
    rounds: { type: 'string', default: '1' },
    scenario: { type: 'string', multiple: true, default: [...ALL.keys()] },
  },
});

async function play(site: Site): Promise<void> {
  const snapshots = await grow(site);
  // Recoveries run last, because they leave all machine snapshots in an earlier recovery epoch.
  const rounds = [false, true].flatMap((isRecovery) =>
    Array.from({ length: Number(values.rounds) }, () =>
      values.scenario.filter((name) => RECOVERIES.has(name) === isRecovery),
    ),
  );
  for (const left of rounds) {
    while (left.length > 0) {
      const [name = ''] = left.splice(site.random.below(left.length), 1);
      const scenario = required(ALL.get(name), `a scenario ${name}`);
      const startedMs = performance.now();
      process.stdout.write(name);
      await scenario({ site, snapshots, note: (choice) => process.stdout.write(`, ${choice}`) });
      await site.waitUntilProtected();
      for (const zone of ZONES) await site.verify(zone);
      const seconds = Math.round((performance.now() - startedMs) / 1000);
      console.log(`: PASS, ${site.versionCount} versions read on each server, ${seconds} s`);
    }
  }
}

async function main(): Promise<void> {
  console.log(`seed ${values.seed}`);
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-drill-'));
  const site = new Site(directory, seededRandom(Number(values.seed)));
  try {
    await play(site);
    await site.stop(...ZONES);
    rmSync(directory, { recursive: true });
  } catch (error) {
    for (const zone of ZONES) {
      writeFileSync(join(directory, `${zone}.log`), site.server(zone).output);
    }
    console.log(
      `: FAIL; the directories and logs are in ${directory}\n`,
      String(error).slice(0, 2_000),
    );
    // Exiting also kills the servers.
    process.exit(1);
  }
}

void main();
