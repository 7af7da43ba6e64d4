/** Small requests that make the metadata nodes read or keep much. */
import { mapLimited } from '@azimuth/common';

import { BenchClient } from '../bench/s3-client';
import type { S3Call, S3Target } from '../bench/s3-client';
import { repeat } from './attack';
import type { Attack } from './attack';
import { replicaPut } from './crafted-requests';
import { greedy } from './greedy-loads';
import { requireStatus, sendAll, versionedBucket } from './tenant';

const CLIENTS = 32;
const PARTS_MAX = 10_000;
const PARTS_PATH = '/hostile/many-parts';
const VERSIONS_MAX = 100;
/** Request headers that make a version's metadata nearly as large as allowed. */
const LARGE_HEAD = {
  headers: { 'content-type': 'x'.repeat(8_100), expires: 'y'.repeat(8_100) },
  userMetadata: { a: 'm'.repeat(2_000) },
  tags: Object.fromEntries(
    numbers(10).map((n) => [`${'字'.repeat(120)}${String(n)}`, '字'.repeat(250)]),
  ),
};

export const LARGE_RECORDS: readonly Attack[] = [
  {
    name: 'open-uploads',
    async prepare({ hostile }, cluster) {
      await sendAll(hostile, [{ method: 'PUT', path: '/hostile-quota' }]);
      await cluster.azimuth('quota', 'set', 'hostile-quota', '--versions', String(VERSIONS_MAX));
    },
    start({ hostile }, onSent) {
      const client = new BenchClient(hostile, CLIENTS);
      let opened = 0;
      return repeat(CLIENTS, onSent, async (round) => {
        const path = `/hostile-quota/${String(round)}`;
        const response = await client.call({ method: 'POST', path, query: 'uploads=' });
        if (response.status === 200) opened += 1;
        if (opened > VERSIONS_MAX) throw new Error('the uploads have passed the quota');
      });
    },
  },
  {
    ...greedy('large-heads', (round) => ({
      method: 'GET',
      path: '/hostile-heads',
      query: ['list-type=2', 'uploads=', 'versions='][round % 3]!,
    })),
    async prepare({ hostile }) {
      await sendAll(hostile, versionedBucket('hostile-heads'));
      const calls = numbers(500).flatMap((n): S3Call[] => {
        const replica = { versionId: 'null', sequence: 1, lastModifiedMs: Date.now() };
        const put = replicaPut(`/hostile-heads/${String(n)}`, replica, LARGE_HEAD);
        return [put, { ...put, method: 'POST', query: 'uploads=', body: Buffer.alloc(0) }];
      });
      await sendTogether({ ...hostile, ...hostile.replicator }, calls);
    },
  },
  {
    name: 'many-parts',
    async prepare({ hostile }) {
      await sendAll(hostile, [{ method: 'POST', path: PARTS_PATH, query: 'uploads=' }]);
      const upload = await uploadQuery(hostile);
      const calls = numbers(PARTS_MAX).map((n) => ({
        method: 'PUT',
        path: PARTS_PATH,
        query: `partNumber=${String(n)}&${upload}`,
        body: Buffer.alloc(0),
      }));
      await sendTogether(hostile, calls);
    },
    async start({ hostile }, onSent) {
      const query = await uploadQuery(hostile);
      const part = '<Part><PartNumber>1</PartNumber><ETag>wrong</ETag></Part>';
      const body = Buffer.from(`<CompleteMultipartUpload>${part}</CompleteMultipartUpload>`);
      const client = new BenchClient(hostile, 2 * CLIENTS);
      await repeat(2 * CLIENTS, onSent, async (round) => {
        const call = round % 2 === 0 ? { method: 'GET' } : { method: 'POST', body };
        const response = await client.call({ ...call, path: PARTS_PATH, query });
        requireStatus(call.method, response, 200, 400, 503);
      });
    },
  },
];

/** The integers from 1 to `count`. */
function numbers(count: number): readonly number[] {
  return Array.from({ length: count }, (_, index) => index + 1);
}

/** Sends the requests concurrently. @throws Error when one is rejected */
async function sendTogether(target: S3Target, calls: readonly S3Call[]): Promise<void> {
  const client = new BenchClient(target, CLIENTS);
  await mapLimited(calls, CLIENTS, (call) => client.succeed(call)).finally(() => client.close());
}

/** The query string that identifies the multipart upload with many parts. */
async function uploadQuery(target: S3Target): Promise<string> {
  const client = new BenchClient(target, 1);
  const list = { method: 'GET', path: '/hostile', query: 'uploads=', keepText: true };
  const { text } = await client.succeed(list).finally(() => client.close());
  return `uploadId=${/<UploadId>(.*?)<\/UploadId>/.exec(text)![1]!}`;
}
