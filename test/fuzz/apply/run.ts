/**
 * Sends the requests of a hostile tenant through a gateway into the state machines, and replays
 * their logs. Stops at the first fault.
 *
 * Usage: npm run suite fuzz-apply -- [--seed N] [--requests COUNT]
 */
import { parseArgs } from 'node:util';

import { wholeNumberOption } from '../../options/number-option';
import { fuzzApply, REQUESTS_PER_ROUND } from './fuzz-apply';

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      seed: { type: 'string', default: '1' },
      requests: { type: 'string', default: '200000' },
    },
  });
  const firstSeed = wholeNumberOption('seed', values.seed, 0);
  const rounds = Math.ceil(wholeNumberOption('requests', values.requests, 1) / REQUESTS_PER_ROUND);
  const counts = new Map<string, number>();
  for (let seed = firstSeed; seed < firstSeed + rounds; seed += 1) {
    const names = await fuzzApply(seed).catch((error: unknown) => {
      console.error(`repeat it with: npm run suite fuzz-apply -- --seed ${seed} --requests 1`);
      throw error;
    });
    for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  console.log(`${rounds * REQUESTS_PER_ROUND} requests, no fault. Applied and replayed:`);
  for (const [name, count] of [...counts].sort()) console.log(`  ${name} ${count}`);
}

main().catch((error: unknown) => {
  console.error(error);
  process.exitCode = 1;
});
