/** Correctness checks of a whole region, both during a simulation run and at its end. */
import { mapLimited, required, seededRandom } from '@azimuth/common';
import type { Random } from '@azimuth/common';

import type { Property, Run } from '../action';
import type { Region } from '../deployment';
import { PROBE_PREFIX } from '../model/bucket-model';
import type { BucketModel } from '../model/bucket-model';
import { bytesOf } from '../model/content';
import { findDivergence, findMissingReplica, isLockReplicated } from '../model/convergence';
import type { KeyModel } from '../model/key-model';
import { Model } from '../model/model';
import { checkNoPlaintext } from '../model/plaintext';
import { purge } from './cleanup';
import { Client } from './client';
import { CONTENT_HEADER, parseLock } from './object-headers';
import { isIntact, list, readObject } from './reads';
import { asAdmin, putLifecycle, QUOTA_BYTES, setReplicationTarget } from './setup';
import { checkQuota } from './tasks';

/** Describes what is wrong; null when nothing is. */
type Problem = string | null;

/** An inline, a replicated and an erasure-coded body. */
const PROBE_SIZES = [100, 9_000, 132_000];
const PROBED_KEYS = 12;
const READS_IN_PARALLEL = 8;
const MINUTE_MS = 60_000;

/** Writes objects of several sizes and reads some keys. Describes a failed request, if any. */
export async function probe(run: Run, region: Region): Promise<Problem> {
  const client = probingClient(run);
  const { model } = client;
  const buckets = model.bucketsOf(region);
  const fromMs = model.now();
  const isExcused = (bucket: BucketModel): boolean => bucket.suspendedUntilMs > fromMs;
  const takesWrites = (bucket: BucketModel): boolean =>
    !isExcused(bucket) && bucket.home.modeSince(fromMs) === 'active';
  const plain = buckets.find(({ name }) => name === 'plain');
  if (plain && takesWrites(plain) && !(await probeWrites(client, plain)) && takesWrites(plain))
    return client.lastFailure;
  const keys = buckets.flatMap(({ liveKeys }) => [...liveKeys]);
  for (const key of keys.filter(() => client.chance(PROBED_KEYS / keys.length))) {
    if (!(await readObject(client, key)) && !key.mayBeUnreadable && !isExcused(key.bucket))
      return client.lastFailure;
  }
  model.check();
  return null;
}

/** Checks the region's availability (ARCHITECTURE.md, P3) with PUTs and GETs of several sizes. */
export async function checkAvailability(run: Run, region: Region, random: Random): Promise<void> {
  const client = new Client(run, random);
  const plain = client.model.bucketsOf(region).find(({ name }) => name === 'plain');
  if (plain !== undefined) await probeWrites(client, plain);
}

async function probeWrites(client: Client, bucket: BucketModel): Promise<boolean> {
  for (const sizeBytes of PROBE_SIZES) {
    const content = `${client.model.nextSerial()}-${sizeBytes}`;
    const target = { bucket, key: `${PROBE_PREFIX}${sizeBytes}` };
    const [headers, body] = [{ [CONTENT_HEADER]: content }, bytesOf(content)];
    if (!(await client.send({ ...target, method: 'PUT', headers, body }))) return false;
    // Allow NoSuchKey: a concurrent point-in-time restore of the bucket may delete the new object.
    const read = await client.send({ ...target, method: 'GET', expected: ['NoSuchKey'] });
    if (read === null) return false;
    if (read.code === '' && !isIntact(read))
      client.run.violate('safety', 'reads return the bytes that were written', target.key);
  }
  return true;
}

/** Checks that every version that `from` acknowledged before `wallMs` was replicated to `to`. */
export async function checkRecoveryPoint(
  run: Run,
  from: Region,
  to: Region,
  wallMs: number,
): Promise<void> {
  const client = probingClient(run);
  const { model } = client;
  const destination = model.bucketsOf(to).find(({ mirror }) => mirror?.home.region === from);
  if (destination?.mirror === undefined) return;
  const entries = await list(client, destination);
  if (entries === null || model.regions.some((each) => each.rolledBackAtMs > -Infinity)) return;
  const beforeWallMs = wallMs - model.of(from).clockErrorMs();
  const missing = findMissingReplica(destination.mirror, entries, beforeWallMs);
  if (missing !== null) run.violate('honesty', 'all before a recovery point has arrived', missing);
}

/** Checks the final state of all regions, and then deletes every version and upload. */
export async function verify(run: Run): Promise<void> {
  const client = probingClient(run);
  const { model } = client;
  const { regions } = run.deployment;
  const buckets = regions.flatMap((region) => model.bucketsOf(region));
  // Lifecycle and lock expiry can lag an hour after a clock jump (docs/operations/clocks.md).
  const timeoutMs = (run.canWaitHours ? 150 : 5) * MINUTE_MS;
  const ensure = async (
    [property, rule]: readonly [Property, string],
    limitMs: number,
    check: (client: Client, bucket: BucketModel) => Promise<Problem>,
  ): Promise<void> => {
    for (const bucket of buckets) {
      const problem = await poll(run, limitMs, () => check(client, bucket));
      model.check();
      if (problem !== null) run.violate(property, rule, problem);
    }
  };
  for (const bucket of buckets) await resumeBackgroundWork(client, bucket);
  await ensure(['liveness', 'the regions converge'], timeoutMs, compareWithMirror);
  await ensure(['safety', 'every acknowledged version is readable'], MINUTE_MS, readBack);
  await ensure(['liveness', 'lifecycle expires what is due'], timeoutMs, findUnexpired);
  for (const server of regions.flatMap(({ servers }) => servers)) checkNoPlaintext(run, server);
  await ensure(['liveness', 'everything can be deleted'], timeoutMs, deleteAll);
  await ensure(['liveness', 'quota reservations end'], timeoutMs, useWholeQuota);
  // A bucket whose deletion had an unknown outcome may still exist.
  for (const bucket of model.regions.flatMap((home) => home.buckets))
    if (bucket.isSuspended) await purge(client, bucket, '');
}

function probingClient(run: Run): Client {
  return new Client(run, seededRandom(run.shared(Model).nextSerial()), 'probing');
}

/** Repeats a check with growing pauses, until it passes or the time is over. */
async function poll({ clock }: Run, limitMs: number, check: () => Promise<Problem>) {
  const startMs = clock.monotonicMs();
  for (;;) {
    const problem = await check();
    const spentMs = clock.monotonicMs() - startMs;
    if (problem === null || spentMs > limitMs) return problem;
    await clock.sleep(1_000 + spentMs / 2);
  }
}

/**
 * Puts the bucket's lifecycle rules again, to trigger a run. Also repairs its replication if the
 * destination region lost a server or recent data.
 */
async function resumeBackgroundWork(client: Client, bucket: BucketModel): Promise<void> {
  if (hasExpiringKeys(bucket)) await putLifecycle(client, bucket);
  if (bucket.mirror === undefined) return;
  const { region, rolledBackAtMs } = bucket.mirror.home;
  await asAdmin(client, bucket.home.region, async (admin) => {
    const [target] = await admin.call('ListReplicationTargets', { bucket: bucket.name });
    // The replication target is one server's address, so replace it if that server was removed.
    if (!region.servers.some(({ endpoint }) => endpoint === target?.endpoint))
      await setReplicationTarget(client, bucket, region);
    if (rolledBackAtMs > -Infinity) await admin.call('RepairCopies', { bucket: bucket.name });
  });
}

function hasExpiringKeys({ liveKeys }: BucketModel): boolean {
  return [...liveKeys].some(({ role }) => role === 'expiring');
}

async function compareWithMirror(client: Client, bucket: BucketModel): Promise<Problem> {
  if (bucket.mirror === undefined) return null;
  const [here, there] = [await list(client, bucket), await list(client, bucket.mirror)];
  if (here === null || there === null) return client.lastFailure;
  let problem = findDivergence(bucket, here, there);
  // Skip comparing locks if the source was rolled back: the replica still has the undone changes.
  if (bucket.home.rolledBackAtMs > -Infinity) return problem;
  for (const { key: name, versionId, isDeleteMarker } of here) {
    const key = bucket.keys.get(name);
    if (key === undefined || key.role === 'shared' || isDeleteMarker) continue;
    if (!key.isRetired && !key.mayBeUnreadable)
      problem ??= await compareLocks(client, key, versionId);
  }
  return problem;
}

async function compareLocks(client: Client, key: KeyModel, versionId: string): Promise<Problem> {
  const locks = [key.bucket, required(key.bucket.mirror, 'mirror')].map(async (bucket) => {
    const head = await client.send({ method: 'HEAD', bucket, key: key.name, query: { versionId } });
    return head && parseLock(head);
  });
  const [source, replica] = await Promise.all(locks);
  if (source == null || replica == null) return client.lastFailure;
  if (isLockReplicated(source, replica, client.run.clock.wallMs())) return null;
  return `${key.label} ${versionId}: ${JSON.stringify({ source, replica })}`;
}

/** Lists and reads every version of a bucket, to prove that no version or byte is missing. */
async function readBack(client: Client, bucket: BucketModel): Promise<Problem> {
  if (bucket.name === 'limited') await checkQuota(client, bucket);
  const entries = await list(client, bucket);
  if (entries === null) return client.lastFailure;
  const versions = entries.flatMap(({ key: name, versionId: id, isDeleteMarker }) => {
    const key = bucket.keys.get(name) ?? bucket.mirror?.keys.get(name);
    return key === undefined || isDeleteMarker ? [] : [{ key, id }];
  });
  // If both regions write a key, nothing checks that its listing is complete. So also read every
  // version of it that the clients have seen.
  for (const key of bucket.liveKeys)
    if (key.role === 'shared') versions.push(...[...key.known.keys()].map((id) => ({ key, id })));
  const problems = await mapLimited(versions, READS_IN_PARALLEL, async ({ key, id }) => {
    const isRead = await readObject(client, key, { id, from: bucket });
    return isRead || key.mayBeUnreadable ? null : client.lastFailure;
  });
  return problems.find((problem) => problem !== null) ?? null;
}

async function findUnexpired(client: Client, bucket: BucketModel): Promise<Problem> {
  if (!hasExpiringKeys(bucket)) return null;
  const entries = await list(client, bucket, { operation: 'ListObjectsV2', prefix: 'expiring/' });
  if (entries === null) return client.lastFailure;
  return entries[0] === undefined ? null : `${bucket.label}/${entries[0].key}`;
}

async function useWholeQuota(client: Client, bucket: BucketModel): Promise<Problem> {
  if (bucket.name !== 'limited') return null;
  const [key, body] = [`${PROBE_PREFIX}quota`, bytesOf(`0-${QUOTA_BYTES}`)];
  // Allow QuotaExceeded: deleted versions count against the quota while they are recoverable.
  const put = await client.send({ method: 'PUT', bucket, key, body, expected: ['QuotaExceeded'] });
  return put === null ? client.lastFailure : deleteAll(client, bucket);
}

async function deleteAll(client: Client, bucket: BucketModel): Promise<Problem> {
  client.lastFailure = '';
  if (await purge(client, bucket, '')) return null;
  return client.lastFailure || `${bucket.label} is not empty`;
}
