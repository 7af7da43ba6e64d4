/**
 * Steps the wall clock of real servers. A preloaded script shifts `Date`. With `LIBFAKETIME`,
 * the path of that library, TLS sees the steps too. `OLDER_PROGRAM` names the real release 1.0.
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { IAM } from '@aws-sdk/client-iam';
import { S3 } from '@aws-sdk/client-s3';
import type { ResultOf } from '@azimuth/admin';
import { freePort, PROGRAM, runProgram, ServerProcess } from '@azimuth/testkit';

import { CLOCK_READINGS_SINCE } from '../../../packages/catalog/src/log-time';
import { otherBuild } from '../../formats/other-build';
import { pause, soon } from '../eventually';

const DAY_MS = 86_400_000;
const Bucket = 'clocks';
const credentials = { accessKeyId: 'servertest', secretAccessKey: 'a secret for these tests' };
const PRELOAD = `
const now = Date.now;
const read = () => 1000 * require('fs').readFileSync(process.env.FAKETIME_TIMESTAMP_FILE, 'utf8');
let offsetMs = read();
setInterval(() => (offsetMs = read()), 200).unref();
Date.now = () => now() + offsetMs;
Date = new Proxy(Date, {
  construct: (real, args, as) => Reflect.construct(real, args.length ? args : [Date.now()], as),
});`;
let directory: string;
let servers: readonly ServerProcess[];
let destination: ServerProcess | undefined;
let env: Record<string, string>;
/** Makes a new S3 client. A reused one would adjust its clock to the unshifted `Date` header. */
let s3: () => S3;

async function begin(count: number, program = PROGRAM): Promise<void> {
  const [port, library] = [await freePort(18), process.env['LIBFAKETIME']];
  servers = Array.from(
    { length: count },
    (_, n) => new ServerProcess(join(directory, `${n}`), port + 6 * n),
  );
  writeFileSync(join(directory, 'clock.cjs'), PRELOAD);
  env = {
    AZIMUTH_ACCESS_KEY: credentials.accessKeyId,
    AZIMUTH_SECRET_KEY: credentials.secretAccessKey,
    AZIMUTH_CLUSTER_SECRET: randomBytes(32).toString('hex'),
    ...(count > 1 && { AZIMUTH_JOIN: servers.map(({ address }) => address).join() }),
    FAKETIME_TIMESTAMP_FILE: join(directory, 'offset'),
    ...(library === undefined
      ? { NODE_OPTIONS: `--require ${join(directory, 'clock.cjs')}` }
      : { LD_PRELOAD: library, DONT_FAKE_MONOTONIC: '1', FAKETIME_CACHE_DURATION: '1' }),
  };
  setClock(0);
  await start(program);
  await s3().createBucket({ Bucket, ObjectLockEnabledForBucket: true });
}

/** Sets the error of all clocks, also that of the client, which never retries. */
function setClock(days: number): void {
  writeFileSync(join(directory, 'next'), `${days < 0 ? '' : '+'}${days * 86_400}`);
  renameSync(join(directory, 'next'), join(directory, 'offset'));
  s3 = () =>
    new S3({
      endpoint: `http://${servers[0]!.address}`,
      region: 'us-east-1',
      credentials: { ...credentials },
      maxAttempts: 1,
      systemClockOffset: days * DAY_MS,
    });
}

async function start(program = PROGRAM): Promise<void> {
  for (const server of servers) server.program = program;
  await Promise.all(servers.map((server, n) => server.start(['--zone', `z${n}`], env)));
}

const stop = () => Promise.all(servers.map((server) => server.stop('SIGKILL')));
const azimuth = (...args: string[]) => runProgram([...args, '--data', servers[0]!.data], env);
const statusSays = (text: RegExp) =>
  soon(60_000, async () => {
    await pause(1_000);
    expect(await azimuth('status')).toMatch(text);
  });

async function put(Key: string, isLocked = false) {
  const lock = {
    ObjectLockMode: 'COMPLIANCE',
    ObjectLockRetainUntilDate: new Date(Date.now() + DAY_MS / 2),
  } as const;
  const { VersionId } = await s3().putObject({
    Bucket,
    Key,
    Body: randomBytes(2_000_000),
    ...(isLocked && lock),
  });
  return { Bucket, Key, VersionId };
}

async function expectWorkingStore(): Promise<void> {
  await statusSays(/^healthy/);
  const locked = await put('after', true);
  await expect(s3().deleteObject(locked)).rejects.toMatchObject({ name: 'AccessDenied' });
  const { LastModified } = await s3().headObject(locked);
  expect(Math.abs(LastModified!.getTime() - Date.now())).toBeLessThan(60_000);
  // The schedule replaces the backup that was taken during the step.
  await statusSays(/last verified backup: \d minutes? old/);
  const { backup } = JSON.parse(await azimuth('status', '--json')) as ResultOf<'GetStatus'>;
  expect(backup?.newest?.asOfMs).toBeLessThan(Date.now());
}

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'azimuth-clock-'));
});

afterEach(async () => {
  await stop();
  await destination?.stop('SIGKILL');
  destination = undefined;
  rmSync(directory, { recursive: true, force: true });
});

it.each([1, 3])(
  'steps of 30 days destroy nothing (servers: %d)',
  async (count) => {
    await begin(count);
    await statusSays(/^healthy/);
    await azimuth('recovery-window', 'set', Bucket, '--days', '14');
    const locked = await put('locked', true);
    await s3().deleteObject(await put('deleted'));
    const kept = await azimuth('recovery-window', 'list');
    for (const days of [30, -30]) {
      setClock(days);
      await statusSays(
        days > 0 ? /^degraded.*forwards by 30 days/ : /^degraded.*backwards by 30 days/,
      );
      await put('during');
      await expect(s3().deleteObject(locked)).rejects.toMatchObject({ name: 'AccessDenied' });
      // Long enough for a round of the job that ends recovery windows.
      if (days > 0) await pause(15_000);
      setClock(0);
      await expectWorkingStore();
    }
    expect(await azimuth('recovery-window', 'list')).toBe(kept);
  },
  400_000,
);

it('a boot after a long shutdown serves at once, and expires locks unattended', async () => {
  await begin(1);
  const locked = await put('locked', true);
  await stop();
  setClock(90);
  env['AZIMUTH_CLOCK_HOLD_MS'] = '25000';
  await start();
  await put('after');
  await expect(s3().deleteObject(locked)).rejects.toMatchObject({ name: 'AccessDenied' });
  await statusSays(/^healthy.*\nthe clock advanced by 90 days/);
  await soon(60_000, async () => {
    await s3().deleteObject(locked);
  });
}, 200_000);

/** Starts a second region, whose clock is always right, and replicates the bucket to it. */
async function replicate(): Promise<ServerProcess> {
  const far = new ServerProcess(join(directory, 'far'), await freePort(6));
  destination = far;
  const [endpoint, region] = [`http://${far.address}`, 'us-west-2'];
  await far.start([], {
    AZIMUTH_ACCESS_KEY: credentials.accessKeyId,
    AZIMUTH_SECRET_KEY: credentials.secretAccessKey,
    AZIMUTH_REGION: region,
  });
  const client = { endpoint, region, credentials: { ...credentials } };
  await new S3(client).createBucket({ Bucket, ObjectLockEnabledForBucket: true });
  const [iam, UserName] = [new IAM(client), 'sender'];
  await iam.createUser({ UserName, Path: '/replication/' });
  const Statement = [{ Effect: 'Allow', Action: 's3:*', Resource: '*' }];
  const PolicyDocument = JSON.stringify({ Version: '2012-10-17', Statement });
  await iam.putUserPolicy({ UserName, PolicyName: 'all', PolicyDocument });
  const key = (await iam.createAccessKey({ UserName })).AccessKey!;
  const target = [
    '--endpoint',
    endpoint,
    '--target-region',
    region,
    '--access-key',
    key.AccessKeyId!,
  ];
  await runProgram(
    ['replication', 'target', 'set', Bucket, Bucket, ...target, '--data', servers[0]!.data],
    { ...env, AZIMUTH_TARGET_SECRET_KEY: key.SecretAccessKey! },
  );
  const rule = {
    Status: 'Enabled',
    Prefix: '',
    Destination: { Bucket: `arn:aws:s3:::${Bucket}` },
  } as const;
  await s3().putBucketReplication({
    Bucket,
    ReplicationConfiguration: { Role: '', Rules: [rule] },
  });
  return far;
}

it('one command in each region recovers what release 1.0 has left in the future', async () => {
  const older =
    process.env['OLDER_PROGRAM'] ??
    otherBuild(join(directory, 'older'), 'APPLY_VERSION', () => CLOCK_READINGS_SINCE - 1);
  await begin(1, older);
  const far = await replicate();
  const first = await put('first');
  setClock(30);
  await pause(15_000);
  await s3().deleteObject(first);
  setClock(0);
  await pause(3_000);
  await expect(put('broken')).rejects.toMatchObject({ name: 'InternalError' });
  const inline = { Bucket, Key: 'inline' };
  await s3().putObject({ ...inline, Body: 'future-dated' });
  await soon(60_000, async () =>
    expect(await s3().headObject(inline)).toMatchObject({ ReplicationStatus: 'FAILED' }),
  );
  await stop();
  await start();
  await statusSays(/^degraded.*backwards by 30 days/);
  const locked = await put('early', true);
  await expect(s3().deleteObject(locked)).rejects.toMatchObject({ name: 'AccessDenied' });
  await azimuth('clock', 'accept', '--yes');
  // These versions inherit future-dated ids.
  await put('inline');
  await s3().deleteObject({ Bucket, Key: 'early' });
  const advice = /`azimuth (replication horizon .*?)`/;
  await statusSays(advice);
  const command = advice.exec(await azimuth('status'))![1]!.split(' ');
  await runProgram([...command, '--data', far.data], {});
  await expectWorkingStore();
  await soon(30_000, async () =>
    expect(await azimuth('replication', 'verify', Bucket)).toContain(': 5 versions equal'),
  );
}, 300_000);
