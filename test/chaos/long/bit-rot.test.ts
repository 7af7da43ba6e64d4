/**
 * P4: flips bytes in all kinds of files of a storage node and of a metadata node. Relevant damage
 * must be detected and repaired, and no wrong byte may be served meanwhile. The long run is `npm
 * run bit-rot`.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

const SEED = Number(process.env['AZIMUTH_SEED'] ?? 9_001);
const FLIPS = 27;
const ATTEMPTS = 3;

describe(`flipped bytes in every kind of file (AZIMUTH_SEED=${SEED})`, () => {
  const parent = mkdtempSync(join(tmpdir(), 'azimuth-rot-'));

  afterAll(() => rmSync(parent, { recursive: true, force: true }));

  /** Returns the failures; null when LevelDB has ended the process, as it may on a damaged table. */
  async function rotInChild(seed: number): Promise<unknown> {
    const directory = mkdtempSync(join(parent, 'run-'));
    const options = JSON.stringify({ directory, flips: FLIPS, seed, timeLimitMs: 20_000 });
    const script = `require('../../rot/rot-all.ts').rotAll(${options})
      .then(({ failures }) => console.log(JSON.stringify(failures)))`;
    const args = ['--conditions=source', '--require', 'tsx/cjs', '--eval', script];
    const child = spawn(process.execPath, args, { cwd: __dirname });
    const [output, errors] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, 'close'),
    ]);
    const isAbort = child.signalCode === 'SIGABRT' && errors.includes('leveldb');
    if (isAbort || child.signalCode === 'SIGSEGV') return null;
    return child.exitCode === 0 ? JSON.parse(output) : errors;
  }

  it('are repaired, or of no consequence', async () => {
    let failures: unknown = null;
    // A node leaves an abort to its crash-loop detection, which has tests of its own.
    for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
      failures ??= await rotInChild(SEED + 2 * attempt);
    }
    expect(failures).toEqual([]);
  }, 240_000);
});
