/**
 * Flips single bytes in every kind of file that storage nodes and metadata nodes store, and reports
 * the effect of each flip.
 *
 * Usage: npm run suite bit-rot -- [--flips N] [--seed N] [--time-limit SECONDS]
 *
 * Prints a table. Exits with 1 when a wrong byte was served, when data was lost without an error,
 * or when corruption that will be read later remained.
 */
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';

import { wholeNumberOption } from '../options/number-option';
import { flipBytes } from './flip-bytes';

const { values } = parseArgs({
  options: {
    flips: { type: 'string', default: '1000' },
    seed: { type: 'string', default: String(randomInt(2 ** 30)) },
    'time-limit': { type: 'string', default: '3600' },
  },
});
const flips = wholeNumberOption('flips', values.flips, 1);
const seed = wholeNumberOption('seed', values.seed, 0);
const timeLimitMs = wholeNumberOption('time-limit', values['time-limit'], 1) * 1_000;

console.log(`seed ${seed}\n`);
const { table, failures } = flipBytes(flips, seed, timeLimitMs);
console.log([...table, ...failures].join('\n'));
process.exitCode = failures.length > 0 ? 1 : 0;
