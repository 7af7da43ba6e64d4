/**
 * `npm run bench scale [WORD]`: the real planner, state machines and jobs on 720 simulated disks
 * and virtual time. It counts work, so every run gives the same figures, apart from those in ms.
 * With a word, it runs only the functions whose names contain it.
 */
import { markdownTable } from './report';
import { JOB_ROWS } from './scale/job-rows';
import { PLACEMENT_ROWS } from './scale/placement-rows';
import type { ScaleRow } from './scale/scale-row';

/** Each function returns one or more rows of the table. */
const ROWS: readonly (() => Promise<readonly ScaleRow[]>)[] = [...PLACEMENT_ROWS, ...JOB_ROWS];

async function main(word = ''): Promise<void> {
  const rows: ScaleRow[] = [];
  for (const measure of ROWS.filter(({ name }) => name.includes(word))) {
    process.stderr.write(`${measure.name}\n`);
    rows.push(...(await measure()));
  }
  const cells = rows.map(({ name, target, result, isMet }) => [
    name,
    target,
    isMet ? result : `MISSED: ${result}`,
  ]);
  process.stdout.write(`${markdownTable(['at 720 disks', 'target', 'result'], cells)}\n`);
  if (rows.some(({ isMet }) => !isMet)) process.exitCode = 1;
}

void main(process.argv[2]);
