/**
 * Compares Object Lock and lifecycle with a reference model over random histories.
 *
 * Usage: npm run suite lifecycle [-- --seed FIRST --histories COUNT]
 */
import { parseArgs } from 'node:util';

import { wholeNumberOption } from '../../options/number-option';
import { checkHistory } from './lifecycle-history';

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    histories: { type: 'string', default: '1000000' },
  },
});
const first = wholeNumberOption('seed', values.seed, 0);
const histories = wholeNumberOption('histories', values.histories, 1);
const outcomes = new Map<string, number>();
for (let count = 1; count <= histories; count += 1) {
  checkHistory(first + count - 1, outcomes);
  if (count % 50_000 === 0 || count === histories)
    console.log(`${count} histories agree with the model`);
}
for (const [name, count] of [...outcomes].sort()) console.log(`${name}: ${count}`);
