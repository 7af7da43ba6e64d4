/** A tenant that stores no bytes, but leaves records behind. See docs/operations/quotas.md. */
import type { DevCluster } from '@azimuth/testkit';

import { BenchClient } from '../bench/s3-client';
import type { S3Call } from '../bench/s3-client';
import { repeat } from './attack';
import type { Attack, Scene } from './attack';
import { putCors } from './shared-limits';
import { documentCall, requireStatus, sendAll, versionedBucket } from './tenant';

const CLIENTS = 4;
const KEYS_PER_REQUEST = 50;
const KEY_BYTES = 1024;
const QUOTA_BYTES = 1_000_000;
/** Number of buckets to delete. Their CORS rules together exceed an account's fair share. */
const DELETED_BUCKETS = 120;
const BODY = Buffer.from('body');
let churnedSince = '';

export const LEFTOVER_RECORDS: readonly Attack[] = [
  {
    name: 'leftover-markers',
    prepare: (...args) => withQuota('hostile-markers', ...args),
    start({ hostile }, onSent) {
      const client = new BenchClient(hostile, CLIENTS);
      let markers = 0;
      return repeat(CLIENTS, onSent, async (round) => {
        const added = await addMarkers(client, 'hostile-markers', round);
        markers += added.length;
        if (markers * KEY_BYTES > QUOTA_BYTES) throw new Error('the markers have passed the quota');
      });
    },
    check: ({ hostile }) => sendAll(hostile, [{ method: 'DELETE', path: '/hostile-markers/key' }]),
  },
  {
    name: 'leftover-tombstones',
    async prepare(...args) {
      await withQuota('hostile-churn', ...args);
      churnedSince = new Date().toISOString();
    },
    start({ hostile }, onSent) {
      const client = new BenchClient(hostile, CLIENTS);
      return repeat(CLIENTS, onSent, async (round) =>
        deleteAll(client, 'hostile-churn', await addMarkers(client, 'hostile-churn', round)),
      );
    },
    async check({ hostile }, cluster) {
      const rewind = ['rewind', 'hostile-churn', '--to', churnedSince, '--dry-run', '--json'];
      if (!/"exactSinceMs": ?\d/.test(await cluster.azimuth('bucket', ...rewind)))
        throw new Error('the bucket has kept all its tombstones');
      await sendAll(hostile, [{ method: 'PUT', path: '/hostile-churn/key', body: BODY }]);
    },
  },
  {
    name: 'leftover-buckets',
    async prepare({ hostile }, cluster) {
      await cluster.azimuth('recovery-window', 'set', '--default', '--days', '14');
      await sendAll(hostile, Array.from({ length: DELETED_BUCKETS }, (_, n) => lifeOf(n)).flat());
    },
    start: ({ hostile }, onSent) =>
      repeat(1, onSent, (round) => sendAll(hostile, lifeOf(DELETED_BUCKETS + round))),
    async check({ hostile }, cluster) {
      await cluster.azimuth('bucket', 'undelete', 'hostile-gone-0');
      const client = new BenchClient(hostile, 1);
      const cors = { method: 'GET', path: '/hostile-gone-0', query: 'cors=' };
      requireStatus('its CORS rules', await client.call(cors).finally(() => client.close()), 404);
      await cluster.azimuth('recovery-window', 'set', '--default', '--days', '0', '--yes');
    },
  },
];

/** Creates a versioned bucket with a size quota and one object. */
async function withQuota(bucket: string, { hostile }: Scene, cluster: DevCluster): Promise<void> {
  const put = { method: 'PUT', path: `/${bucket}/key`, body: BODY };
  await sendAll(hostile, [...versionedBucket(bucket), put]);
  await cluster.azimuth('quota', 'set', bucket, '--size', String(QUOTA_BYTES));
}

/** Deletes absent keys. Returns the `Key` and `VersionId` elements of each marker that was made. */
async function addMarkers(client: BenchClient, bucket: string, round: number): Promise<string[]> {
  const keys = Array.from({ length: KEYS_PER_REQUEST }, (_, n) =>
    `${String(round)}-${String(n)}`.padEnd(KEY_BYTES, 'k'),
  );
  const text = await deleteAll(
    client,
    bucket,
    keys.map((key) => `<Key>${key}</Key>`),
  );
  const markers = text.matchAll(/<Deleted>(<Key>.*?<\/Key>).*?<DeleteMarkerVersionId>(.*?)</g);
  return Array.from(markers, ([, key, id]) => `${key!}<VersionId>${id!}</VersionId>`);
}

async function deleteAll(
  client: BenchClient,
  bucket: string,
  objects: readonly string[],
): Promise<string> {
  const document = `<Delete>${objects.map((each) => `<Object>${each}</Object>`).join('')}</Delete>`;
  const call = documentCall('POST', `/${bucket}`, 'delete', document);
  return (await client.succeed({ ...call, keepText: true })).text;
}

/** The requests that leave a deleted bucket with large CORS rules and one kept version. */
function lifeOf(number: number): readonly S3Call[] {
  const name = `hostile-gone-${String(number)}`;
  return [
    { method: 'PUT', path: `/${name}` },
    putCors(name),
    { method: 'PUT', path: `/${name}/key`, body: BODY },
    { method: 'DELETE', path: `/${name}/key` },
    { method: 'DELETE', path: `/${name}` },
  ];
}
