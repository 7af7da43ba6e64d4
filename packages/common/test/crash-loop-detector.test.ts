import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { VirtualClock } from '@azimuth/testkit';

import { systemFiles } from '../src/adapters/system-files';
import { silentLogger } from '../src/logger';
import { systemProcess } from '../src/adapters/system-process';
import { CRASHES_MAX, STABLE_MS, CrashLoopDetector } from '../src/process/crash-loop-detector';

describe('the detection of crash loops', () => {
  let directory: string;
  let clock: VirtualClock;
  const start = () =>
    new CrashLoopDetector(join(directory, 'starts'), {
      files: systemFiles,
      process: systemProcess,
      clock,
      logger: silentLogger,
    });
  async function beginTimes(count: number): Promise<boolean[]> {
    const verdicts: boolean[] = [];
    while (verdicts.length < count) verdicts.push(await start().begin());
    return verdicts;
  }
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'azimuth-starts-'));
    clock = new VirtualClock();
  });
  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  it('discards at the start after five early crashes, and counts anew', async () => {
    expect((await beginTimes(11)).flatMap((isDue, at) => (isDue ? at + 1 : []))).toEqual([6, 11]);
  });

  it('counts a startup until it has run for a while', async () => {
    for (let round = 0; round <= CRASHES_MAX; round += 1) {
      const starts = start();
      expect(await starts.begin()).toBe(false);
      const reset = starts.resetWhenStable();
      await clock.runUntil(clock.monotonicMs() + STABLE_MS);
      await reset;
    }
    await beginTimes(CRASHES_MAX - 1);
    const cutShort = start();
    await cutShort.begin();
    void cutShort.resetWhenStable();
    await clock.runUntil(clock.monotonicMs() + STABLE_MS - 1);
    expect(await start().begin()).toBe(true);
  });

  it('does not count a startup that ended by an error or on request', async () => {
    for (let round = 0; round <= CRASHES_MAX; round += 1) {
      const starts = start();
      expect(await starts.begin()).toBe(false);
      await starts.end();
      if (round % 2 === 0) starts.reset();
    }
  });

  it('never discards what another process may have open', async () => {
    writeFileSync(
      join(directory, 'starts'),
      `${process.pid}\n`.repeat(CRASHES_MAX) + process.ppid.toString(),
    );
    expect(await start().begin()).toBe(false);
  });

  it('starts all the same where nothing can be written', async () => {
    mkdirSync(join(directory, 'starts'));
    expect(await beginTimes(CRASHES_MAX + 1)).not.toContain(true);
  });
});
