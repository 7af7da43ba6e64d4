import { spawnSync } from 'node:child_process';
import { closeSync, existsSync, openSync } from 'node:fs';

/** Linux: every write to it fails with ENOSPC. */
const FULL_DEVICE = '/dev/full';

const PROGRAM = `
  const { systemProcess } = require('@azimuth/common');
  const logger = systemProcess.createLogger('info', {});
  for (let line = 0; line < 3; line += 1) logger.info({ line }, 'lost');
  setImmediate(() => {
    logger.info({}, 'lost, too');
    process.stderr.write('alive');
  });
`;

describe('the log of a process', () => {
  (existsSync(FULL_DEVICE) ? it : it.skip)('loses lines on a full disk, and no more', () => {
    const full = openSync(FULL_DEVICE, 'w');
    try {
      const { status, stderr } = spawnSync(
        process.execPath,
        ['--import', 'tsx', '--conditions=source', '--eval', PROGRAM],
        { cwd: __dirname, stdio: ['ignore', full, 'pipe'], encoding: 'utf8', timeout: 20_000 },
      );
      expect({ status, stderr }).toEqual({ status: 0, stderr: 'alive' });
    } finally {
      closeSync(full);
    }
  });
});
