/**
 * `npm run bench overload [-- --servers 1|3 --workers N --only TEXT]` puts heavy and slow clients
 * on real servers over HTTPS, without retries, and measures a fast client beside them and the peak
 * memory. Then it compares the goodput of 256 parallel parts with that of 16. Linux only.
 */
import { parseArgs } from 'node:util';

import { wholeNumberOption } from '../options/number-option';
import { deploy } from '../overload/deployment';
import type { LoadClient } from '../overload/load-client';
import { besideFastClient, LOADS, multipart, PART, times } from '../overload/loads';
import { median } from './report';

const { values } = parseArgs({
  options: {
    servers: { type: 'string', default: '1' },
    workers: { type: 'string', default: '1' },
    only: { type: 'string', default: '' },
  },
});
const MIB = 1024 * 1024;
const PARTS = 256;
const PARTS_OF_UPLOAD = 4;

/** The seconds that `PARTS` parts take, `parallel` at a time. */
async function secondsOf(client: LoadClient, parallel: number): Promise<number> {
  const startedMs = performance.now();
  await times(parallel / PARTS_OF_UPLOAD, async (n) => {
    for (let round = 0; round < PARTS / parallel; round += 1)
      await multipart(client, `goodput-${n}`, PARTS_OF_UPLOAD, { body: PART });
  });
  return (performance.now() - startedMs) / 1_000;
}

async function compareGoodput(client: LoadClient): Promise<void> {
  await multipart(client, 'warm-up', 32, { body: PART });
  const seconds = { 16: 0, 256: 0 };
  // The order A B B A cancels out a drift in the machine's speed.
  for (const parallel of [16, 256, 256, 16] as const)
    seconds[parallel] += await secondsOf(client, parallel);
  const rate = (total: number): string => ((2 * PARTS * PART.length) / MIB / total).toFixed(0);
  console.log(
    `goodput: ${rate(seconds[16])} MiB/s with 16 parts, ${rate(seconds[256])} MiB/s with 256;`,
    `ratio ${(seconds[16] / seconds[256]).toFixed(2)}`,
  );
}

async function main(): Promise<void> {
  const deployment = await deploy({
    servers: wholeNumberOption('servers', values.servers, 1),
    workers: wholeNumberOption('workers', values.workers, 1),
  });
  try {
    for (const [name, load] of Object.entries(LOADS)) {
      if (!name.includes(values.only)) continue;
      const timesMs = await besideFastClient(deployment.client, load);
      console.log(
        `${name}: no failure; fast client: median ${median(timesMs).toFixed(0)} ms,`,
        `slowest ${Math.max(...timesMs).toFixed(0)} ms;`,
        `peak memory so far ${(deployment.peakMemoryBytes() / MIB).toFixed(0)} MiB`,
      );
    }
    if ('goodput'.includes(values.only)) await compareGoodput(deployment.client);
  } finally {
    await deployment.close();
  }
}

void main();
