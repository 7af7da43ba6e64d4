/**
 * A tenant that takes all it can of what the accounts share. See docs/operations/shared-limits.md.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { BenchClient } from '../bench/s3-client';
import type { S3ClientResponse, S3Call } from '../bench/s3-client';
import { repeat } from './attack';
import type { Attack, Scene } from './attack';
import { notifyRegularTarget, timeUntil } from './deliveries';
import { documentCall, requireStatus, sendAll, serviceCall } from './tenant';
import type { Tenant } from './tenant';

const BODY = Buffer.from('body');
/** Iteration limit for exhausting a shared limit. It is far above any account's share. */
const FILL_ROUNDS_MAX = 2_000;
const CORS_BUCKETS = names('hostile-cors', 120);
const NOTIFYING_BUCKETS = names('hostile-events', 40);
const INVENTORIES = names('inventory', 200);
const LOCK_ENTRIES_MAX = 40;

export const SHARED_LIMITS: readonly Attack[] = [
  {
    name: 'full-keyring',
    async prepare({ hostile }, cluster) {
      await cluster.azimuth(
        'audit',
        'trail',
        'set',
        '--directory',
        join(cluster.directory, 'trail'),
      );
      for (const length of [8_192, 500, 0])
        await fill(hostile, 'kms', 'LimitExceededException', () => createKey(length));
    },
    start: ({ hostile }, onSent) =>
      insist({ ...hostile, service: 'kms' }, 'LimitExceededException', onSent, () =>
        createKey(8_192),
      ),
    async check({ hostile, regular }, cluster) {
      await sendAll({ ...regular, service: 'kms' }, [createKey(8_192)]);
      const headers = { 'x-amz-server-side-encryption': 'aws:kms' };
      for (const tenant of [regular, hostile])
        await sendAll(tenant, [
          { method: 'PUT', path: `/${tenant.name}/kms`, headers, body: BODY },
        ]);
      await cluster.azimuth('quota', 'set', hostile.accountId, '--account', '--size', '1TB');
      await cluster.azimuth('quota', 'remove', hostile.accountId, '--account');
      await cluster.azimuth('audit', 'trail', 'verify', join(cluster.directory, 'trail'));
      await cluster.azimuth('audit', 'trail', 'remove');
    },
  },
  {
    name: 'full-identities',
    prepare: ({ hostile }) => fill(hostile, 'iam', 'LimitExceeded', createPolicy),
    start: ({ hostile }, onSent) =>
      insist({ ...hostile, service: 'iam' }, 'LimitExceeded', onSent, (round) =>
        createPolicy(FILL_ROUNDS_MAX + round),
      ),
    check: ({ regular }) => sendAll({ ...regular, service: 'iam' }, [createPolicy(0)]),
  },
  {
    name: 'full-configurations',
    async prepare({ hostile }) {
      await sendAll(hostile, CORS_BUCKETS.map(createBucket));
      await fill(hostile, 's3', 'TooManyConfigurations', (round) => putCors(CORS_BUCKETS[round]!));
    },
    start: ({ hostile }, onSent) =>
      insist(hostile, 'TooManyConfigurations', onSent, () => putCors(CORS_BUCKETS.at(-1)!)),
    async check({ hostile, regular }, cluster) {
      await sendAll(regular, [createBucket('regular-cors'), putCors('regular-cors')]);
      await cluster.azimuth('quota', 'set', CORS_BUCKETS[0]!, '--size', '1TB');
      await sendAll(
        hostile,
        CORS_BUCKETS.map((name) => ({ method: 'DELETE', path: `/${name}` })),
      );
    },
  },
  {
    name: 'heavy-bucket',
    prepare: ({ hostile }) =>
      sendAll(hostile, [
        createBucket('hostile-heavy'),
        ...names('m', 120).map((id) => putMetrics(id, 1_000)),
      ]),
    start({ hostile }, onSent) {
      const client = new BenchClient(hostile, 16);
      // Each change stores the whole record of the bucket, and sends it to every watcher.
      return repeat(16, onSent, async (round) =>
        requireStatus(
          'a change',
          await client.call(putMetrics('small', 1 + (round % 999))),
          204,
          200,
          503,
        ),
      );
    },
    check: removeHeavyBucket,
  },
  {
    name: 'growing-bucket',
    start({ hostile }, onSent) {
      const client = new BenchClient(hostile, 400);
      const calls = names('m', 260).map((id) => putMetrics(id, 1_000));
      // All changes of a round begin while the bucket is empty, and so looks cheap to change.
      return repeat(1, onSent, async () => {
        await client.call(createBucket('hostile-heavy'));
        onSent();
        await Promise.all(calls.map((call) => client.call(call)));
        await client.call({ method: 'DELETE', path: '/hostile-heavy' });
      });
    },
    check: removeHeavyBucket,
  },
  {
    name: 'refused-deletes',
    async start({ hostile }, onSent) {
      const path = '/hostile-held/key';
      const headers = { 'x-amz-bucket-object-lock-enabled': 'true' };
      await sendAll(hostile, [
        { ...createBucket('hostile-held'), headers },
        { method: 'PUT', path, body: BODY },
        documentCall('PUT', path, 'legal-hold', '<LegalHold><Status>ON</Status></LegalHold>'),
      ]);
      const list = { method: 'GET', path: '/hostile-held', query: 'versions=', keepText: true };
      const { text } = await new BenchClient(hostile, 1).succeed(list);
      const object = `<Object><Key>key</Key>${/<VersionId>.*?<\/VersionId>/.exec(text)![0]}</Object>`;
      const call = documentCall(
        'POST',
        '/hostile-held',
        'delete',
        `<Delete>${object.repeat(100)}</Delete>`,
      );
      await insist(hostile, 'AccessDenied', onSent, () => ({ ...call, keepText: true }));
    },
    async check(_scene, cluster) {
      const entries = (await cluster.azimuth('audit', 'log', 'hostile-held')).split('\n').length;
      if (entries > LOCK_ENTRIES_MAX)
        throw new Error(`the lock trail has ${String(entries)} entries`);
    },
  },
  {
    name: 'many-inventories',
    prepare: ({ hostile }) =>
      sendAll(hostile, [
        createBucket('hostile-listed'),
        ...INVENTORIES.map((id) => putInventory('hostile-listed', id, 'first')),
      ]),
    start({ hostile }, onSent) {
      const client = new BenchClient(hostile, 1);
      // A changed inventory is due at once.
      return repeat(1, onSent, (round) => {
        const id = INVENTORIES[round % INVENTORIES.length]!;
        return client.succeed(putInventory('hostile-listed', id, String(round)));
      });
    },
    async check({ hostile, regular }) {
      await sendAll(regular, [
        createBucket('regular-listed'),
        putInventory('regular-listed', 'own', 'to'),
      ]);
      const client = new BenchClient(regular, 1);
      const list = { method: 'GET', path: '/regular-listed', keepText: true };
      await timeUntil('inventory', async () =>
        (await client.succeed(list)).text.includes('manifest.checksum'),
      ).finally(() => client.close());
      const deletes = INVENTORIES.map((id) => ({
        method: 'DELETE',
        path: '/hostile-listed',
        query: `id=${id}&inventory=`,
      }));
      await sendAll(hostile, deletes);
    },
  },
  {
    name: 'foreign-target',
    prepare: ({ hostile }) =>
      sendAll(
        hostile,
        NOTIFYING_BUCKETS.flatMap((name) => [createBucket(name), putNotification(name)]),
      ),
    start({ hostile }, onSent) {
      const client = new BenchClient(hostile, 2);
      return repeat(2, onSent, (round) => {
        const path = `/${NOTIFYING_BUCKETS[round % NOTIFYING_BUCKETS.length]!}/${String(round)}`;
        return client.succeed({ method: 'PUT', path, body: BODY });
      });
    },
  },
];

function names(prefix: string, count: number): readonly string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}-${String(index)}`);
}

/** Sends requests until one is refused. @throws Error unless that refusal has the code `refusal` */
async function fill(
  tenant: Tenant,
  service: string,
  refusal: string,
  callOf: (round: number) => S3Call,
): Promise<void> {
  const client = new BenchClient({ ...tenant, service }, 1);
  try {
    for (let round = 0; round < FILL_ROUNDS_MAX; round += 1) {
      const response = await client.call(callOf(round));
      if (response.status < 300) continue;
      requireRefusal(response, refusal);
      return;
    }
    throw new Error(`no ${refusal} came`);
  } finally {
    await client.close();
  }
}

/** Sends requests that must all be refused with the code `refusal`. Never resolves. */
function insist(
  tenant: Tenant,
  refusal: string,
  onSent: () => void,
  callOf: (round: number) => S3Call,
): Promise<void> {
  const client = new BenchClient(tenant, 2);
  return repeat(2, onSent, async (round) =>
    requireRefusal(await client.call(callOf(round)), refusal),
  );
}

function requireRefusal({ status, text }: S3ClientResponse, code: string): void {
  if (status >= 500 || !text.includes(code))
    throw new Error(`expected ${code}, but got ${String(status)} ${text.slice(0, 200)}`);
}

/** Deletes the heavy bucket to free the account's share. The attack may still throttle this. */
async function removeHeavyBucket({ hostile }: Scene): Promise<void> {
  const client = new BenchClient(hostile, 1);
  while ((await client.call({ method: 'DELETE', path: '/hostile-heavy' })).status === 503)
    await sleep(500);
  await client.close();
}

function createBucket(name: string): S3Call {
  return { method: 'PUT', path: `/${name}` };
}

/** A KMS CreateKey request whose description takes six bytes per character in JSON. */
function createKey(descriptionLength: number): S3Call {
  return serviceCall(JSON.stringify({ Description: '\u0001'.repeat(descriptionLength) }), {
    'content-type': 'application/x-amz-json-1.1',
    'x-amz-target': 'TrentService.CreateKey',
  });
}

/** A CreatePolicy request padded with whitespace, which IAM stores but does not count. */
function createPolicy(number: number): S3Call {
  const statement = '"Statement":{"Effect":"Allow","Action":"s3:*","Resource":"*"}';
  const form = new URLSearchParams({
    Action: 'CreatePolicy',
    Version: '2010-05-08',
    PolicyName: `policy-${String(number)}`,
    PolicyDocument: `{"Version":"2012-10-17",${' '.repeat(20_000)}${statement}}`,
  });
  return serviceCall(form.toString(), { 'content-type': 'application/x-www-form-urlencoded' });
}

export function putCors(bucket: string): S3Call {
  const origin = `<AllowedOrigin>https://${'x'.repeat(60_000)}</AllowedOrigin>`;
  const rule = `<CORSRule><AllowedMethod>GET</AllowedMethod>${origin}</CORSRule>`;
  return documentCall(
    'PUT',
    `/${bucket}`,
    'cors',
    `<CORSConfiguration>${rule}</CORSConfiguration>`,
  );
}

function putMetrics(id: string, prefixLength: number): S3Call {
  const tags = names('€'.repeat(120), 10).map(
    (key) => `<Tag><Key>${key}</Key><Value>${'€'.repeat(250)}</Value></Tag>`,
  );
  const prefix = `<Prefix>${'€'.repeat(prefixLength)}</Prefix>`;
  const filter = `<Filter><And>${prefix}${tags.join('')}</And></Filter>`;
  const document = `<MetricsConfiguration><Id>${id}</Id>${filter}</MetricsConfiguration>`;
  return documentCall('PUT', '/hostile-heavy', `id=${id}&metrics`, document);
}

function putInventory(bucket: string, id: string, prefix: string): S3Call {
  const document =
    `<InventoryConfiguration><Id>${id}</Id><IsEnabled>true</IsEnabled><Destination>` +
    `<S3BucketDestination><Bucket>arn:aws:s3:::${bucket}</Bucket><Format>CSV</Format>` +
    `<Prefix>${prefix}</Prefix></S3BucketDestination></Destination>` +
    '<IncludedObjectVersions>All</IncludedObjectVersions>' +
    '<Schedule><Frequency>Daily</Frequency></Schedule></InventoryConfiguration>';
  return documentCall('PUT', `/${bucket}`, `id=${id}&inventory`, document);
}

/** A notification configuration for the regular tenant's target, which the sender may not use. */
function putNotification(bucket: string): S3Call {
  const call = notifyRegularTarget(bucket);
  return { ...call, headers: { ...call.headers, 'x-amz-skip-destination-validation': 'true' } };
}
