import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { getPriority, tmpdir } from 'node:os';
import { join } from 'node:path';

// In a process of its own, because LevelDB starts its thread only once.
const SCRIPT = `
  const { LevelKeyValueStore } = require('../../src/state-machine/engine/level-key-value-store.ts');
  const threads = () => fs.readdirSync('/proc/self/task').map((id) => os.getPriority(Number(id)));
  fs.promises.stat('.').then(async () => {
    for (const name of ['root', 'index-0'])
      await LevelKeyValueStore.open(path.join(process.argv[1], name), () => undefined);
    console.log(JSON.stringify(threads().filter((priority) => priority !== os.getPriority())));
  });`;

const canLower = process.platform === 'linux' && getPriority() < 10;

(canLower ? it : it.skip)('one thread, that of the compactions, gets a lower priority', () => {
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-priority-'));
  try {
    const args = ['--conditions=source', '--require', 'tsx/cjs', '--eval', SCRIPT, directory];
    const output = execFileSync(process.execPath, args, { cwd: __dirname, encoding: 'utf8' });
    expect(JSON.parse(output)).toEqual([getPriority() + 10]);
  } finally {
    rmSync(directory, { recursive: true });
  }
});
