import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { getPriority, tmpdir } from 'node:os';
import { join } from 'node:path';

// The script runs in its own process, because LevelDB starts its compaction thread only once.
const SCRIPT = `
  const { DiskKeyValueStore } = require('./catalog/src/engine/disk-key-value-store.ts');
  const { indexBackendAt } = require('./storage-node/src/index/index-backend.ts');
  const { systemHost } = require('./runtime/src/index.ts');
  const threads = () => fs.readdirSync('/proc/self/task').map((id) => os.getPriority(Number(id)));
  fs.promises.stat('.').then(async () => {
    // A server that joins opens its disks concurrently, and gets its replica later.
    const disks = ['1', '2'].map((name) => indexBackendAt(systemHost, path.join(process.argv[1], name)));
    if (process.argv[2] === 'disks')
      await Promise.all(disks.map((disk) => disk.open().then(() => disk.sync())));
    for (const name of ['root', 'index-0'])
      await DiskKeyValueStore.open(systemHost, path.join(process.argv[1], name), () => undefined);
    console.log(JSON.stringify(threads().filter((priority) => priority !== os.getPriority())));
  });`;

const canLower = process.platform === 'linux' && getPriority() < 10;

(canLower ? it : it.skip).each(['groups', 'disks'])(
  'only the compaction thread gets a lower priority, when the %s open first',
  (first) => {
    const directory = mkdtempSync(join(tmpdir(), 'azimuth-priority-'));
    try {
      const args = [
        '--conditions=source',
        '--require',
        'tsx/cjs',
        '--eval',
        SCRIPT,
        directory,
        first,
      ];
      const output = execFileSync(process.execPath, args, {
        cwd: join(__dirname, '../../packages'),
        encoding: 'utf8',
      });
      expect(JSON.parse(output)).toEqual([getPriority() + 10]);
    } finally {
      rmSync(directory, { recursive: true });
    }
  },
);
