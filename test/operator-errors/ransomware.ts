/**
 * The game day of a stolen root key, on three real servers. See docs/operations/game-day.md.
 *
 * Usage: npm run suite ransomware [-- --objects N]
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { Upload } from '@aws-sdk/lib-storage';
import type { ResultOf } from '@azimuth/admin';
import { inBatches, mapLimited, required, sumOf, systemRandom } from '@azimuth/common';

import { BenchClient } from '../bench/s3-client';
import { eventually, pause, soon } from '../chaos/eventually';
import { resticEnvironment } from '../conformance/debian/restic';
import {
  assertEqualTrees,
  isInstalled,
  MIB,
  REGION,
  run,
  writeSourceFiles,
} from '../conformance/scenario';
import { wholeNumberOption } from '../options/number-option';
import { othersOf } from './scenarios';
import { hashOf, Site, ZONES } from './site';
import type { Zone } from './site';

const Bucket = 'photos';
const TENANT = { accessKeyId: 'PHOTOSROOT01', secretAccessKey: randomBytes(20).toString('hex') };
const IN_PARALLEL = 48;
const TIMEOUT_MS = 180_000;
const POLL_MS = 10;

const { values } = parseArgs({ options: { objects: { type: 'string', default: '20000' } } });
const objectCount = wholeNumberOption('objects', values.objects, 1);
const directory = mkdtempSync(join(tmpdir(), 'azimuth-ransomware-'));
const site = new Site(directory, systemRandom);
const ENV = { AZIMUTH_IDENTITIES_FILE: join(directory, 'ids.json'), AZIMUTH_GARBAGE_GRACE_MS: '0' };
const files = join(directory, 'files');

type Rewind = NonNullable<ResultOf<'GetRewind'>>;
type Tenant = ReturnType<typeof tenantAt>;

const keyOf = (n: number): string => `objects/${`${n}`.padStart(8, '0')}`;
/** The size of object `n`. The sizes cover multipart, erasure-coded, replicated and inline. */
const sizeOf = (n: number): number =>
  n % 5_000 === 0 ? 11 * MIB : n % 100 === 0 ? 200 * 1024 : n % 100 === 1 ? 20_000 : n % 1_000;
const say = (text: string): void => console.log(`${process.uptime().toFixed(0)} s: ${text}`);
/** Runs a command, and retries it as an operator would, because it may hit an election. */
const azimuth = (command: string): Promise<string> =>
  soon(TIMEOUT_MS, () =>
    site.run('a', ...command.split(' ')).catch((error: unknown) => {
      say(String(error).trim());
      throw error;
    }),
  );
const status = () => soon(TIMEOUT_MS, () => site.server('a').status());

async function play(): Promise<void> {
  const keys = [{ accessKey: TENANT.accessKeyId, secretKey: TENANT.secretAccessKey }];
  const accounts = [{ id: '111122223333', displayName: 'tenant', keys }];
  writeFileSync(ENV.AZIMUTH_IDENTITIES_FILE, JSON.stringify({ accounts }));
  await site.bootstrap(ENV);
  await azimuth('recovery-window set --default --days 14');
  // A backup would keep the shards that the window must keep.
  await azimuth('backup configure --every 0');
  const tenant = tenantAt('a');
  const hashes = await fill(tenant);
  const shardsBefore = await collectGarbage();
  const to = new Date().toISOString();
  say(`the tenant has ${hashes.size} objects, with ${shardsBefore} shards`);

  await attack(tenant);
  say(
    `all are overwritten and deleted; garbage collection leaves ${await collectGarbage()} shards`,
  );

  await azimuth(`bucket undelete ${Bucket}`);
  await azimuth('jobs pause rewind');
  const [report, { lost, killedMs }] = await Promise.all([
    azimuth(`bucket rewind ${Bucket} --to ${to} --wait --json`),
    injectFaults([...hashes.keys()].sort()),
  ]);
  const lastLine = report.trim().split('\n').at(-1)!;
  const { restore, remove, gone, written, finishedMs } = JSON.parse(lastLine) as Rewind;
  assert.deepEqual([restore, remove, gone, written], [hashes.size, 0, 0, 0]);
  say(`the rewind has restored ${restore} keys, and ended ${finishedMs! - killedMs} ms later`);
  await verify(othersOf(lost)[0]!, hashes);

  // The new versions share their shards with those that the window now releases.
  await restart(lost);
  await azimuth('recovery-window set --default --days 0 --yes');
  await soon(TIMEOUT_MS, async () => assert.equal(await shardCount(), shardsBefore));
  assert.equal(await collectGarbage(), shardsBefore);
  say(`the window has ended, and ${shardsBefore} shards are left`);
  await verify(lost, hashes);
  assert.ok(finishedMs! > killedMs, 'the rewind was over before the last fault; use more objects');
}

/** Returns the hash of each object, by key. */
async function fill(tenant: Tenant): Promise<ReadonlyMap<string, string>> {
  await tenant.sdk.createBucket({ Bucket });
  await tenant.sdk.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Enabled' } });
  writeSourceFiles(files, false);
  restic(tenant, 'init');
  restic(tenant, 'backup', files);
  const hashes = new Map<string, string>();
  for (const { Key, IsLatest } of (await listAll(tenant)).versions) {
    if (IsLatest === true) hashes.set(Key!, await readHash(tenant, Key!));
  }
  await mapLimited([...Array(objectCount).keys()], IN_PARALLEL, async (n) => {
    hashes.set(keyOf(n), await write(tenant, keyOf(n), sizeOf(n)));
  });
  return hashes;
}

async function attack(tenant: Tenant): Promise<void> {
  const latest = (await listAll(tenant)).versions.filter(({ IsLatest }) => IsLatest);
  await mapLimited(latest, IN_PARALLEL, ({ Key, Size }) => write(tenant, Key!, Size!));
  const { versions, markers } = await listAll(tenant);
  for (const batch of inBatches([...versions, ...markers], 1_000)) {
    const Objects = batch.map(({ Key, VersionId }) => ({ Key, VersionId }));
    await soon(TIMEOUT_MS, () => tenant.sdk.deleteObjects({ Bucket, Delete: { Objects } }));
  }
  await tenant.sdk.deleteBucket({ Bucket });
}

/** Kills three servers in turn while the rewind writes. The last one stays down. */
async function injectFaults(keys: readonly string[]): Promise<{ lost: Zone; killedMs: number }> {
  let missing = keys;
  const roles = { 'curator of the job': curatorZone, 'metadata leader': leaderZone };
  for (const [role, find] of Object.entries(roles)) {
    const zone = await soon(TIMEOUT_MS, find);
    await resumeAndKill(zone, missing);
    // The rewind must not end while the server comes back.
    await azimuth('jobs pause rewind');
    await restart(zone);
    const back = new Set((await listAll(tenantAt(zone))).versions.map(({ Key }) => Key));
    missing = keys.filter((key) => !back.has(key));
    const { restore } = JSON.parse(
      await azimuth(`bucket rewind ${Bucket} --status --json`),
    ) as Rewind;
    say(`killed ${zone}, the ${role}; ${back.size} keys are back, and ${restore} of them counted`);
  }
  const lost = othersOf(await curatorZone(), await leaderZone())[0]!;
  const killedMs = await resumeAndKill(lost, missing);
  say(`killed the zone ${lost}`);
  return { lost, killedMs };
}

async function curatorZone(): Promise<Zone> {
  return soon(TIMEOUT_MS, async () => {
    const flags = await Promise.all(ZONES.map((zone) => metric(zone, 'curator_is_leader')));
    return required(ZONES[flags.indexOf(1)], 'a curator with the lease');
  });
}

async function leaderZone(): Promise<Zone> {
  const { metadata, raftGroups } = await status();
  const { leader } = raftGroups.find(({ group }) => group === 'root')!;
  return required(
    metadata.find(({ nodeId }) => nodeId === leader),
    'a leader',
  ).zone as Zone;
}

/** Kills the server when a tenth of the missing keys is back. Returns the time of the kill. */
async function resumeAndKill(zone: Zone, missing: readonly string[]): Promise<number> {
  const { light } = tenantAt(zone);
  const path = `/${Bucket}/${missing[Math.floor(missing.length / 10)] ?? keyOf(0)}`;
  const deadlineMs = performance.now() + TIMEOUT_MS;
  const resumed = azimuth('jobs resume rewind');
  while ((await light.call({ method: 'HEAD', path })).status !== 200) {
    assert.ok(performance.now() < deadlineMs, `${path} has not come back`);
    await pause(POLL_MS);
  }
  await site.server(zone).stop('SIGKILL');
  const killedMs = Date.now();
  await resumed;
  return killedMs;
}

async function restart(zone: Zone): Promise<void> {
  await site.start(zone, [], ENV);
  await site.waitUntilProtected();
}

/** Checks that each key has one version with its original bytes, and that `restic check` passes. */
async function verify(zone: Zone, hashes: ReadonlyMap<string, string>): Promise<void> {
  const tenant = tenantAt(zone);
  const { versions, markers } = await listAll(tenant);
  assert.deepEqual(
    [...versions, ...markers].map(({ Key }) => Key),
    [...hashes.keys()].sort(),
  );
  await mapLimited([...hashes], IN_PARALLEL, async ([key, hash]) =>
    assert.equal(await readHash(tenant, key), hash, `${key} has other bytes`),
  );
  const back = mkdtempSync(join(directory, 'back-'));
  // A restic lock file would add a key to the bucket.
  restic(tenant, '--no-lock', 'check', '--read-data');
  restic(tenant, '--no-lock', 'restore', 'latest', '--target', back);
  assertEqualTrees(files, join(back, files));
  say(`on server ${zone}, each key has one version with its old bytes, and restic finds no error`);
}

/** Waits until an object without a window has lost its shards. Returns the number of all others. */
async function collectGarbage(): Promise<number> {
  const client = site.client('a');
  const bait = { Bucket: `bait-${randomBytes(4).toString('hex')}`, Key: 'bait' };
  const deletedCount = async (): Promise<number> =>
    sumOf(await Promise.all(ZONES.map((zone) => metric(zone, 'curator_blobs_deleted_total'))));
  const before = await deletedCount();
  await client.createBucket(bait);
  await azimuth(`recovery-window set ${bait.Bucket} --days 0 --yes`);
  await client.putObject({ ...bait, Body: randomBytes(MIB) });
  await client.deleteObject(bait);
  await eventually('garbage collection', TIMEOUT_MS, async () => {
    if ((await deletedCount()) === before) return false;
    return (await status()).backlog.garbageEntries === 0;
  });
  // The disks report their counts with the next heartbeat.
  await site.waitUntilRecorded();
  return shardCount();
}

async function shardCount(): Promise<number> {
  const { storage } = await status();
  return sumOf(storage.flatMap(({ disks }) => disks.map((disk) => disk.shardCount ?? NaN)));
}

async function metric(zone: Zone, name: string): Promise<number> {
  const page = await fetch(`http://127.0.0.1:${site.server(zone).port + 4}/metrics`);
  const samples = (await page.text()).matchAll(new RegExp(`^azimuth_${name}\\b.* (\\S+)$`, 'gm'));
  return sumOf([...samples].map(([, value]) => Number(value)));
}

async function listAll({ sdk }: Tenant) {
  const list = (after = {}) => soon(TIMEOUT_MS, () => sdk.listObjectVersions({ Bucket, ...after }));
  const pages = [await list()];
  while (pages.at(-1)!.IsTruncated === true) {
    const { NextKeyMarker: KeyMarker, NextVersionIdMarker: VersionIdMarker } = pages.at(-1)!;
    pages.push(await list({ KeyMarker, VersionIdMarker }));
  }
  return {
    versions: pages.flatMap(({ Versions = [] }) => Versions),
    markers: pages.flatMap(({ DeleteMarkers = [] }) => DeleteMarkers),
  };
}

/** Writes random bytes, in parts when they are many. Returns their hash. */
async function write({ sdk, light }: Tenant, Key: string, sizeBytes: number): Promise<string> {
  const body = randomBytes(sizeBytes);
  await soon<unknown>(TIMEOUT_MS, () =>
    sizeBytes > 5 * MIB
      ? new Upload({ client: sdk, params: { Bucket, Key, Body: body } }).done()
      : light.succeed({ method: 'PUT', path: `/${Bucket}/${Key}`, body }),
  );
  return hashOf(body);
}

async function readHash({ light }: Tenant, key: string): Promise<string> {
  const call = { method: 'GET', path: `/${Bucket}/${key}`, keepText: true };
  return hashOf(Buffer.concat((await soon(TIMEOUT_MS, () => light.succeed(call))).chunks));
}

/** The tenant's clients for a zone: the SDK, and a cheaper client for the many small requests. */
function tenantAt(zone: Zone) {
  const { accessKeyId: accessKey, secretAccessKey: secretKey } = TENANT;
  const endpoint = `http://${site.server(zone).address}`;
  const target = { endpoint, endpoints: [endpoint], region: REGION, accessKey, secretKey };
  return { target, sdk: site.client(zone, TENANT), light: new BenchClient(target, IN_PARALLEL) };
}

function restic({ target }: Tenant, ...args: string[]): void {
  run('restic', ['--quiet', '--no-cache', ...args], resticEnvironment(target, directory, Bucket));
}

async function main(): Promise<void> {
  try {
    await play();
    await site.stop(...ZONES);
    rmSync(directory, { recursive: true });
    console.log('PASS');
  } catch (error) {
    for (const zone of ZONES) {
      writeFileSync(join(directory, `${zone}.log`), site.server(zone).output);
    }
    console.log(
      `FAIL; the directories and logs are in ${directory}\n`,
      String(error).slice(0, 2_000),
    );
    // Exiting also kills the servers.
    process.exit(1);
  }
}

assert.ok(isInstalled('restic'), 'this game day needs restic: install the Debian package restic');
void main();
