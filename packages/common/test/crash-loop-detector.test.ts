import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { VirtualClock } from '@azimuth/testkit';

import { silentLogger } from '../src/logger';
import { STABLE_MS, CrashLoopDetector } from '../src/process/crash-loop-detector';

describe('the detection of crash loops', () => {
  let directory: string;
  let clock: VirtualClock;
  const start = () =>
    new CrashLoopDetector(join(directory, 'starts'), { clock, logger: silentLogger });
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

  it('discards at the third start after two early crashes, and counts anew', async () => {
    expect(await beginTimes(5)).toEqual([false, false, true, false, true]);
  });

  it('counts a start until it has run for a while', async () => {
    for (let round = 0; round < 3; round += 1) {
      const starts = start();
      expect(await starts.begin()).toBe(false);
      const reset = starts.resetWhenStable();
      await clock.runUntil(clock.monotonicMs() + STABLE_MS);
      await reset;
    }
    await start().begin();
    const cutShort = start();
    await cutShort.begin();
    void cutShort.resetWhenStable();
    await clock.runUntil(clock.monotonicMs() + STABLE_MS - 1);
    expect(await start().begin()).toBe(true);
  });

  it('does not count a start that ended by an error or on request', async () => {
    for (let round = 0; round < 5; round += 1) {
      const starts = start();
      expect(await starts.begin()).toBe(false);
      await starts.end();
      if (round % 2 === 0) starts.reset();
    }
  });

  it('never discards what another process may have open', async () => {
    writeFileSync(join(directory, 'starts'), `${process.pid}\n${process.ppid}\n`);
    expect(await start().begin()).toBe(false);
  });

  it('starts all the same where nothing can be written', async () => {
    mkdirSync(join(directory, 'starts'));
    expect(await beginTimes(3)).toEqual([false, false, false]);
  });
});
