/**
 * Runs the deterministic simulation of the metadata service with one seed after the other. Stops at
 * the first seed that fails.
 *
 * Usage: npm run suite raft -- [--seed N] [--seeds COUNT] [--time-limit SECONDS]
 *   [--ending healed|core] [--splits] [--trace]
 *
 * With the ending `core`, only a quorum of the nodes recovers and all others are lost permanently.
 * By default, one in four seeds ends like this.
 * With `--splits`, index groups split under the faults.
 */
import { parseArgs } from 'node:util';

import { wholeNumberOption } from '../../options/number-option';
import { runSplitSimulation } from '../splits/split-simulation';
import { runRaftSimulation } from './raft-simulation';
import type { Ending } from './raft-simulation';

function endingOf(text: string | undefined): Ending | null {
  if (text === undefined) return null;
  if (text === 'healed' || text === 'core') return text;
  throw new RangeError(`--ending takes healed or core, not "${text}"`);
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      seed: { type: 'string', default: '1' },
      seeds: { type: 'string', default: '1' },
      'time-limit': { type: 'string', default: '3600' },
      ending: { type: 'string' },
      splits: { type: 'boolean', default: false },
      trace: { type: 'boolean', default: false },
    },
  });
  const first = wholeNumberOption('seed', values.seed, 0);
  const count = wholeNumberOption('seeds', values.seeds, 1);
  const limitS = wholeNumberOption('time-limit', values['time-limit'], 1);
  const ending = endingOf(values.ending);
  const onTrace = (line: string): void => void process.stdout.write(`${line}\n`);
  const endMs = performance.now() + limitS * 1000;
  for (let seed = first; seed < first + count && performance.now() < endMs; seed += 1) {
    const startMs = performance.now();
    const report = await (values.splits ? runSplitSimulation : runRaftSimulation)({
      seed,
      ...(ending === null ? {} : { ending }),
      ...(values.trace ? { onTrace } : {}),
    });
    const tookMs = Math.round(performance.now() - startMs);
    process.stdout.write(`${JSON.stringify({ ...report, tookMs })}\n`);
  }
}

main().catch((error: unknown) => {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
});
