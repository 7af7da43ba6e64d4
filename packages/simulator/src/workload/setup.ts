/** Creates the users, keys and buckets of the workload. */
import { AdminClient } from '@azimuth/admin';
import { assert } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { textOf } from '@azimuth/s3-protocol';

import type { Run } from '../action';
import type { Region } from '../deployment';
import type { BucketModel, BucketName } from '../model/bucket-model';
import type { RegionModel } from '../model/model';
import { Client } from './client';
import { Gateways } from './gateways';
import type { AccessKey } from './gateways';

/** The size quota of the bucket `limited`. */
export const QUOTA_BYTES = 400_000;
export const LIFECYCLE_BUCKETS: readonly BucketName[] = ['plain', 'versioned', 'locked'];
const AGING_DAYS = 2;
/** Pause after creating the users and buckets, so that they reach all gateways and replicas. */
const SETTLE_MS = 2_000;

const allow = (...Action: string[]): object => ({ Effect: 'Allow', Action, Resource: '*' });
const WRITE = allow('s3:*', 'kms:GenerateDataKey', 'kms:Decrypt');
const POLICIES = [
  ['writer', [WRITE]],
  ['clerk', [WRITE, { ...allow('s3:BypassGovernanceRetention'), Effect: 'Deny' }]],
  ['reader', [allow('s3:Get*', 's3:List*', 'kms:Decrypt')]],
  ['stranger', []],
] as const;

const ENABLED = '<Status>Enabled</Status>';
const VERSIONING = `<VersioningConfiguration>${ENABLED}</VersioningConfiguration>`;
const REPLICATION =
  `<ReplicationConfiguration><Role></Role><Rule><ID>all</ID>${ENABLED}<Priority>1</Priority>` +
  `<Filter><Prefix></Prefix></Filter><DeleteMarkerReplication>${ENABLED}</DeleteMarkerReplication>` +
  '<Destination><Bucket>arn:aws:s3:::mirrored</Bucket></Destination></Rule>' +
  '</ReplicationConfiguration>';
/** A lifecycle rule with a past date is due at once (L-5), so a run need not last for days. */
const PAST = '<Date>2020-01-01T00:00:00Z</Date>';
const LIFECYCLE_ACTIONS = {
  expiring:
    `<Expiration>${PAST}</Expiration>` +
    '<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>',
  aging: `<Expiration><Days>${AGING_DAYS}</Days></Expiration>`,
  cooling: `<Transition>${PAST}<StorageClass>GLACIER_IR</StorageClass></Transition>`,
};

export async function setUp(run: Run, random: Random): Promise<void> {
  const client = new Client(run, random);
  const { regions } = client.model;
  for (const home of regions) {
    await createIdentities(client, home);
    for (const bucket of home.buckets) await createBucket(client, bucket);
    const quota = { name: 'limited', bytes: QUOTA_BYTES };
    await asAdmin(client, home.region, (admin) => admin.call('SetQuota', quota));
  }
  for (const bucket of regions.flatMap(({ buckets }) => buckets)) {
    if (bucket.mirror === undefined) continue;
    await setReplicationTarget(client, bucket, bucket.mirror.home.region);
    assert(await configure(client, bucket, 'replication', REPLICATION), client.lastFailure);
  }
  await run.clock.sleep(SETTLE_MS);
}

/** The age at which lifecycle expires `aging/` keys, minus 1 s for timestamp rounding (V-22). */
export function agingMs({ topology }: Run): number {
  return (AGING_DAYS * Number(topology.settings['lifecycleDaySeconds'] ?? 86_400) - 1) * 1_000;
}

/** Puts the lifecycle rules under new ids, to trigger a lifecycle scan. False if the PUT fails. */
export function putLifecycle(client: Client, bucket: BucketModel): Promise<boolean> {
  const rules = Object.entries(LIFECYCLE_ACTIONS).map(
    ([role, action]) =>
      `<Rule><ID>${role}-${client.model.nextSerial()}</ID>${ENABLED}` +
      `<Filter><Prefix>${role}/</Prefix></Filter>${action}</Rule>`,
  );
  const document = `<LifecycleConfiguration>${rules.join('')}</LifecycleConfiguration>`;
  return configure(client, bucket, 'lifecycle', document);
}

/** Creates a user in region `to`, and makes the bucket replicate there with that user's key. */
export async function setReplicationTarget(
  client: Client,
  { name, home }: BucketModel,
  to: Region,
): Promise<void> {
  const user = { UserName: `replicator-${client.model.nextSerial()}`, Path: '/replication/' };
  const key = await createUser(client, to, user, [WRITE]);
  const { endpoint } = client.pick(to.servers);
  const target = { bucket: name, destination: name, endpoint, region: to.name, ...key };
  await asAdmin(client, home.region, (admin) => admin.call('SetReplicationTarget', target));
}

/** Calls `use` with an admin API client that has the region's root credentials. */
export async function asAdmin<Result>(
  client: Client,
  region: Region,
  use: (admin: AdminClient) => Promise<Result>,
): Promise<Result> {
  const { run } = client;
  const endpoint = run.shared(Gateways).endpointOf(client.pick(region.servers), 'root');
  const admin = new AdminClient(endpoint, run.deployment.client, run.deployment.caPem);
  return use(admin).finally(() => admin.close());
}

async function createIdentities(client: Client, home: RegionModel): Promise<void> {
  const { region } = home;
  const gateways = client.run.shared(Gateways);
  for (const [UserName, statements] of POLICIES) {
    const key = await createUser(client, region, { UserName }, statements);
    gateways.setKey(region, UserName, key);
    if (UserName === 'writer') gateways.setKey(region, 'forger', { ...key, secretKey: 'guessed' });
  }
  const headers = {
    'content-type': 'application/x-amz-json-1.1',
    'x-amz-target': 'TrentService.CreateKey',
  };
  const kms = gateways.sessionOf(client.pick(region.servers), 'root', 'kms');
  const { status, body } = await kms.post(headers, '{}');
  assert(status === 200, `CreateKey: ${body.toString()}`);
  const created = JSON.parse(body.toString()) as { KeyMetadata: { KeyId: string } };
  home.kmsKeyId = created.KeyMetadata.KeyId;
}

async function createUser(
  client: Client,
  region: Region,
  user: { readonly UserName: string; readonly Path?: string },
  Statement: readonly object[],
): Promise<AccessKey> {
  const iam = client.run.shared(Gateways).sessionOf(client.pick(region.servers), 'root', 'iam');
  const { UserName } = user;
  const call = async (Action: string, fields = {}): Promise<string> => {
    const form = new URLSearchParams({ Action, Version: '2010-05-08', UserName, ...fields });
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    const { status, body } = await iam.post(headers, form.toString());
    assert(status === 200, `${Action}: ${body.toString()}`);
    return body.toString();
  };
  await call('CreateUser', user);
  const PolicyDocument = JSON.stringify({ Version: '2012-10-17', Statement });
  if (Statement.length > 0) await call('PutUserPolicy', { PolicyName: 'access', PolicyDocument });
  const key = await call('CreateAccessKey');
  return { accessKey: textOf(key, 'AccessKeyId'), secretKey: textOf(key, 'SecretAccessKey') };
}

async function createBucket(client: Client, bucket: BucketModel): Promise<void> {
  const headers = bucket.hasObjectLock ? { 'x-amz-bucket-object-lock-enabled': 'true' } : {};
  const expected = ['BucketAlreadyOwnedByYou'];
  const created = await client.send({
    method: 'PUT',
    bucket,
    headers,
    expected,
    principal: 'root',
  });
  assert(created, client.lastFailure);
  if (bucket.isVersioned)
    assert(await configure(client, bucket, 'versioning', VERSIONING), client.lastFailure);
}

async function configure(
  client: Client,
  bucket: BucketModel,
  subresource: string,
  document: string,
): Promise<boolean> {
  const [query, body] = [{ [subresource]: '' }, Buffer.from(document)];
  return (await client.send({ method: 'PUT', bucket, query, body, principal: 'root' })) !== null;
}
