/** What honest but heavy or slow clients send. Each load rejects at its first failed request. */
import { randomBytes } from 'node:crypto';

import { systemClock } from '@azimuth/common';

import { BUCKET } from './load-client';
import type { LoadClient, LoadRequest } from './load-client';

const MIB = 1024 * 1024;
export const PART = randomBytes(8 * MIB);

type Load = (client: LoadClient) => Promise<unknown>;

export const LOADS: Readonly<Record<string, Load>> = {
  '3 uploads of 10 parallel parts': (client) => parallelUploads(client, 3, 10),
  '8 uploads of 16 parallel parts': (client) => parallelUploads(client, 8, 16),
  '256 parallel parts': (client) => parallelUploads(client, 16, 16),
  // docker-registry commits a layer in this way.
  '32 parallel part copies of 32 MiB': async (client) => {
    await multipart(client, 'layer', 4, { body: PART });
    await multipart(client, 'copy', 32, { headers: { 'x-amz-copy-source': `/${BUCKET}/layer` } });
    await client.send({ method: 'GET', key: 'copy', expected: { bytes: PART, times: 128 } });
  },
  '60 uploads at 100 kB/s': (client) => slowUploads(client, 60, 8 * MIB, slowFor(25, 100_000)),
  '150 uploads at 50 kB/s': (client) => slowUploads(client, 150, 2 * MIB, () => 50_000),
  '500 slow uploads and 500 slow downloads': async (client) => {
    // Larger than the socket buffers, so that the server has to wait for the client.
    await multipart(client, 'download', 1, { body: PART });
    const [rate, expected] = [slowFor(70, 50_000), { bytes: PART, times: 1 }];
    await Promise.all([
      times(500, () => client.send({ method: 'GET', key: 'download', expected, rate })),
      slowUploads(client, 500, 4 * MIB, rate),
    ]);
  },
};

/** Runs a load beside a fast client of the same account. Returns that client's latencies in ms. */
export async function besideFastClient(client: LoadClient, load: Load): Promise<number[]> {
  const ended = new AbortController();
  const timesMs: number[] = [];
  const timed = async (call: LoadRequest): Promise<void> => {
    const startedMs = performance.now();
    await client.send(call);
    timesMs.push(performance.now() - startedMs);
  };
  const keepSending = async (): Promise<void> => {
    for (let turn = 0; !ended.signal.aborted; turn += 1) {
      const bytes = PART.subarray(0, turn % 2 === 0 ? 64 * 1024 : 3 * MIB);
      await timed({ method: 'PUT', key: 'fast', body: bytes });
      await timed({ method: 'GET', key: 'fast', expected: { bytes, times: 1 } });
      await systemClock.sleep(500);
    }
  };
  await Promise.all([load(client).finally(() => ended.abort()), keepSending()]);
  return timesMs;
}

/** Makes an object of `count` equal parts, which are all sent at once. */
export async function multipart(
  client: LoadClient,
  key: string,
  count: number,
  part: Pick<LoadRequest, 'body' | 'headers'>,
): Promise<void> {
  const { text } = await client.send({ method: 'POST', key, query: 'uploads=' });
  const upload = `uploadId=${encodeURIComponent(/<UploadId>([^<]*)/.exec(text)![1]!)}`;
  const parts = await times(count, async (n) => {
    const query = `partNumber=${n + 1}&${upload}`;
    const { etag } = await client.send({ method: 'PUT', key, query, ...part });
    return `<Part><PartNumber>${n + 1}</PartNumber><ETag>${etag}</ETag></Part>`;
  });
  const body = Buffer.from(`<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`);
  await client.send({ method: 'POST', key, query: upload, body });
}

export function times<T>(count: number, run: (n: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: count }, (_, n) => run(n)));
}

async function parallelUploads(client: LoadClient, uploads: number, parts: number): Promise<void> {
  await times(uploads, (n) => multipart(client, `parallel-${n}`, parts, { body: PART }));
  await client.send({ method: 'GET', key: 'parallel-0', expected: { bytes: PART, times: parts } });
}

function slowUploads(client: LoadClient, count: number, sizeBytes: number, rate: () => number) {
  return times(count, async (n) => {
    // Each upload has distinct bytes, which exposes two uploads that share a buffer.
    const [key, bytes] = [`slow-${n}`, PART.subarray(n, n + sizeBytes)];
    await client.send({ method: 'PUT', key, body: bytes, rate });
    await client.send({ method: 'GET', key, expected: { bytes, times: 1 } });
  });
}

/** A link that is slow for some time, and then lets the transfer end at full speed. */
function slowFor(seconds: number, bytesPerSecond: number): () => number {
  const endMs = performance.now() + 1_000 * seconds;
  return () => (performance.now() < endMs ? bytesPerSecond : Infinity);
}
