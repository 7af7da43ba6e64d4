import { silentLogger, StoreError } from '@azimuth/common';
import { DELETION_HOLD } from '@azimuth/records';

import type { Job, Partition } from '../../src/jobs/job';
import { JobRunner } from '../../src/jobs/job-runner';
import { pausedJobs } from '../../src/jobs/paused-jobs';
import { openCluster } from './cluster';

let at: Awaited<ReturnType<typeof openCluster>>;
let runner: JobRunner;
let events: string[];
let failures: unknown[];

beforeEach(async () => {
  [at, events, failures] = [await openCluster(), [], []];
});
afterEach(() => runner.close());

function start(...jobs: Job[]): void {
  const onFailure = (_: unknown, fields: unknown): void => void failures.push(fields);
  runner = new JobRunner(jobs, { ...at, logger: silentLogger, onFailure });
  runner.start();
}

function note(what = ''): void {
  events.push(`${what}${at.clock.monotonicMs()}`);
}

async function work(name: string, durationMs: number, signal: AbortSignal): Promise<void> {
  note(`${name} at `);
  await at.clock.sleep(durationMs, signal).catch(() => note(`${name} aborted at `));
}

function partition(id: string, durationMs = Infinity): Partition {
  return { id, account: id.slice(0, 1), run: (signal) => work(id, durationMs, signal) };
}

it.each([
  [{}, ['0', '100', '200']],
  [{ isDelayed: true }, ['100', '200']],
])('a job with %j runs at %j', async (options, expected) => {
  start({ name: 'j', intervalMs: 100, run: () => note(), ...options });
  await at.clock.runUntil(250);
  expect(events).toEqual(expected);
});

it('J1: a job that is woken while it runs does so again afterwards, once', async () => {
  start({ name: 'j', intervalMs: 1_000, run: (signal) => work('j', 50, signal) });
  await at.clock.runUntil(10);
  runner.wake('j');
  runner.wake('j');
  await at.clock.runUntil(1_000);
  expect(events).toEqual(['j at 0', 'j at 50']);
});

it('J2: a job that fails is retried soon, and the others go on', async () => {
  const fail = (): void => {
    throw new StoreError('TIMEOUT');
  };
  start(
    { name: 'bad', intervalMs: 60_000, run: fail },
    { name: 'good', intervalMs: 4_000, run: () => note() },
  );
  await at.clock.runUntil(6_000);
  expect(failures).toEqual([{ job: 'bad' }, { job: 'bad' }]);
  expect(events).toEqual(['0', '4000']);
});

it('a change of the cluster wakes the jobs that ask for it', async () => {
  start(
    { name: 'eager', intervalMs: 60_000, wakesOnChange: true, run: () => note('eager ') },
    { name: 'lazy', intervalMs: 60_000, run: () => note('lazy ') },
  );
  await at.clock.runUntil(10);
  await at.createBucket('photos');
  await at.clock.runUntil(1_000);
  expect(events).toEqual(['eager 0', 'lazy 0', 'eager 10']);
});

it('J3: a pause aborts the work, and ends by itself', async () => {
  start(
    { name: 'repair', intervalMs: 100, run: (signal) => work('repair', Infinity, signal) },
    { name: 'lifecycle', intervalMs: 100, slots: 2, partitions: () => [partition('a')] },
  );
  await at.clock.runUntil(50);
  for (const name of ['repair', 'lifecycle'])
    await pausedJobs(at).update(name, () => at.clock.wallMs() + 1_000);
  await at.clock.runUntil(2_000);
  expect(events.slice(2)).toEqual([
    'repair aborted at 50',
    'a aborted at 50',
    'repair at 1050',
    'a at 1100',
  ]);
});

it('after a recovery, the jobs that delete wait for an operator, and repair does not', async () => {
  await at.metadata.root('SetDocument', { name: DELETION_HOLD, document: 'true', expected: null });
  const names = ['garbage', 'orphans', 'lifecycle', 'keys', 'repair'];
  start(...names.map((name) => ({ name, intervalMs: 100, run: () => note(`${name} `) })));
  await at.clock.runUntil(50);
  expect(events).toEqual(['repair 0']);
  await at.metadata.root('SetDocument', { name: DELETION_HOLD, document: null, expected: 'true' });
  await at.clock.runUntil(150);
  expect(events.slice(1).sort()).toEqual(names.map((name) => `${name} 100`).sort());
});

it('a pause that cannot be read is none', async () => {
  await at.metadata.root('SetDocument', { name: 'paused-job/j', document: '{', expected: null });
  start({ name: 'j', intervalMs: 100, run: () => note() });
  await at.clock.runUntil(50);
  expect(events).toEqual(['0']);
});

it('J1: a partition that is listed again and again runs once at a time', async () => {
  start({ name: 'j', intervalMs: 100, slots: 4, partitions: () => [partition('a', 250)] });
  await at.clock.runUntil(500);
  expect(events).toEqual(['a at 0', 'a at 300']);
});

it('a slot rests between its partitions only while others wait', async () => {
  const due = ['a', 'b', 'c'].map((id) => partition(id, 10));
  start({ name: 'j', intervalMs: 1_000, slots: 1, tranquility: 4, partitions: () => due });
  await at.clock.runUntil(500);
  expect(events).toEqual(['a at 0', 'b at 50', 'c at 100']);
});

it('partitions of one account that never end leave slots for the others', async () => {
  const due = ['a1', 'a2', 'a3', 'a4', 'a5'].map((id) => partition(id));
  start({ name: 'j', intervalMs: 100, slots: 4, partitions: () => due });
  await at.clock.runUntil(50);
  due.push(partition('b1'));
  await at.clock.runUntil(500);
  expect(events).toEqual(['a1 at 0', 'a2 at 0', 'b1 at 100']);
});

it('J3: a partition runs only in the process that owns it', async () => {
  let owned = 'a';
  const owner = { owns: (id: string) => id === owned };
  const partitions = (): Partition[] => [partition('a'), partition('b')];
  start({ name: 'j', intervalMs: 100, slots: Infinity, owner, partitions });
  await at.clock.runUntil(50);
  owned = 'b';
  await at.clock.runUntil(500);
  expect(events.sort()).toEqual(['a aborted at 100', 'a at 0', 'b at 100']);
});

it('J3: close aborts the work, waits for it, and begins no partition that waits', async () => {
  const partitions = (): Partition[] => [partition('a1'), partition('a2')];
  start({ name: 'j', intervalMs: 100, slots: 1, partitions });
  await at.clock.runUntil(50);
  await runner.close();
  expect(events).toEqual(['a1 at 0', 'a1 aborted at 50']);
  await at.clock.runUntil(500);
  expect([events.length, failures]).toEqual([2, []]);
});

it('runs a job once in the longer interval while the cluster is quiesced, unless it is woken', async () => {
  let isQuiesced = true;
  const quiescence = { isQuiesced: () => isQuiesced, intervalMs: 5_000 };
  const job = { name: 'j', intervalMs: 1_000, run: () => note() };
  runner = new JobRunner([job], { ...at, logger: silentLogger, beatMs: 1_000, quiescence });
  runner.start();
  await at.clock.runUntil(6_300);
  runner.wake('j');
  await at.clock.runUntil(11_500);
  isQuiesced = false;
  await at.clock.runUntil(13_000);
  expect(events).toEqual(['0', '5000', '6300', '10000', '12000', '13000']);
});

it('a resting job wakes the process only on beats, however short its interval is', async () => {
  const isQuiesced = (): boolean => (note(), true);
  const job = { name: 'j', intervalMs: 500, run: () => undefined };
  const quiescence = { isQuiesced, intervalMs: 5_000 };
  runner = new JobRunner([job], { ...at, logger: silentLogger, beatMs: 1_000, quiescence });
  runner.start();
  await at.clock.runUntil(3_900);
  expect(events).toEqual(['500', '1000', '2000', '3000']);
});
