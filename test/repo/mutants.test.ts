/** Checks that each mutant still matches its source file. The mutation suite takes hours. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { MUTANTS } from '../mutants/all-mutants';

const ROOT = join(__dirname, '..', '..');

describe('planted bugs', () => {
  it.each(MUTANTS.map(({ name, file, find }) => ({ name, file, find })))(
    '$name: fits one place in $file',
    ({ file, find }) => {
      expect(readFileSync(join(ROOT, file), 'utf8').split(find)).toHaveLength(2);
    },
  );
});
