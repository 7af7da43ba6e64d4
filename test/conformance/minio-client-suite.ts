/** Typical use of the MinIO client for JavaScript. */
import { createHash, randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';

import type { DevCluster } from '@azimuth/testkit';
import { Client, CopyConditions } from 'minio';

import { soon } from '../chaos/eventually';

const BUCKET = 'minio-js';
const DECLARED = 'heard';
const MIB = 1024 * 1024;

export function minioClientSuite(running: () => DevCluster): void {
  let cluster: DevCluster;
  let client: Client;

  beforeAll(async () => {
    cluster = running();
    const { hostname, port } = new URL(cluster.endpoint);
    client = new Client({
      endPoint: hostname,
      port: Number(port),
      useSSL: false,
      accessKey: cluster.accessKey,
      secretKey: cluster.secretKey,
      region: 'us-east-1',
      partSize: 5 * MIB,
    });
    await client.makeBucket(BUCKET, 'us-east-1');
  });

  it.each([0, 1, 100_000, 12 * MIB + 5])('puts, stats and gets %i bytes', async (sizeBytes) => {
    const body = randomBytes(sizeBytes);
    const key = `dir/ü ${sizeBytes}`;
    await client.putObject(BUCKET, key, body, sizeBytes, { 'X-Amz-Meta-Colour': 'blue' });
    const stat = await client.statObject(BUCKET, key);
    expect(stat.size).toBe(sizeBytes);
    expect(stat.metaData).toMatchObject({ colour: 'blue' });
    const back = await buffer(await client.getObject(BUCKET, key));
    expect(sha256(back)).toBe(sha256(body));
  });

  it('lists with and without recursion, copies, presigns and removes', async () => {
    await client.copyObject(BUCKET, 'copy', `/${BUCKET}/dir/ü 1`, new CopyConditions());
    expect(await names(client.listObjectsV2(BUCKET, '', false))).toEqual(['copy', 'dir/']);
    const all = await names(client.listObjectsV2(BUCKET, '', true));
    expect(all).toHaveLength(5);

    const url = await client.presignedGetObject(BUCKET, 'copy', 60);
    expect((await fetch(url)).status).toBe(200);
    const upload = await client.presignedPutObject(BUCKET, 'presigned', 60);
    expect((await fetch(upload, { method: 'PUT', body: 'text' })).status).toBe(200);

    await client.removeObjects(BUCKET, [...all, 'presigned']);
    expect(await names(client.listObjectsV2(BUCKET, '', true))).toEqual([]);
  });

  it('listens to the changes of a bucket that `--buckets` has made', async () => {
    const events = ['s3:ObjectRemoved:*', 's3:ObjectCreated:*', 's3:ObjectAccessed:*'];
    const poller = client.listenBucketNotification(DECLARED, 'new/', '', events);
    const heard: unknown[] = [];
    poller.on('notification', (record) => heard.push(record));
    poller.on('error', (error) => heard.push(error));
    const has = (eventName: string, key: string) => () => {
      const record = { eventName, s3: { object: { key } } };
      expect(heard.at(-1)).toMatchObject(record);
      return Promise.resolve();
    };
    // The MinIO client does not signal when its listener is connected.
    await soon(30_000, async () => {
      await client.putObject(DECLARED, 'new/first', 'x');
      await has('s3:ObjectCreated:Put', 'new/first')();
    });
    await client.copyObject(DECLARED, 'new/ü +1', `/${DECLARED}/new/first`, new CopyConditions());
    await soon(30_000, has('s3:ObjectCreated:Copy', 'new/ü +1'));
    // The poller closes its connection when the next line arrives.
    poller.stop();
    await client.removeObject(DECLARED, 'new/ü +1');
    await soon(30_000, has('s3:ObjectRemoved:Delete', 'new/ü +1'));
  });
}

function sha256(bytes: Buffer): string {
  return createHash('sha256').update(bytes).digest('hex');
}

async function names(stream: AsyncIterable<{ name?: string; prefix?: string }>): Promise<string[]> {
  const found: string[] = [];
  for await (const { name, prefix } of stream) found.push(name ?? prefix ?? '');
  return found;
}
