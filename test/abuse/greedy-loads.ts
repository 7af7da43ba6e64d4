/** Valid requests of one account, as many as it can send. */
import { setTimeout as sleep } from 'node:timers/promises';

import { S3RequestSigner } from '@azimuth/s3-protocol';

import { BenchClient } from '../bench/s3-client';
import type { S3Call } from '../bench/s3-client';
import { repeat } from './attack';
import type { Attack, Scene } from './attack';
import { ADDRESSES, keepOpen } from './floods';
import { documentCall, requireStatus, sendAll, serviceCall } from './tenant';

const MIB = 1024 * 1024;
const CLIENTS = 400;
const SLOW_CLIENTS = 16;
const LARGE = '/hostile/large';
const PUT_ATTEMPTS_MAX = 20;
const LIMITED = 'hostile-limited';
const REQUESTS_PER_SECOND = 50;

const keys = Array.from({ length: 1_000 }, (_, index) => `listed/${String(index)}`);
const entries = keys.map((key) => `<Object><Key>no-${key}</Key></Object>`).join('');
const deletion = documentCall('POST', '/hostile', 'delete', `<Delete>${entries}</Delete>`);
const small = Buffer.alloc(16 * 1024);
const large = Buffer.alloc(16 * MIB);
const listing: S3Call = { method: 'GET', path: '/hostile', query: 'prefix=listed' };
const upload: S3Call = { method: 'PUT', path: `${LARGE}-again`, body: large };
const download: S3Call = { method: 'GET', path: LARGE };

function smallPut(round: number): S3Call {
  return { method: 'PUT', path: `/hostile/small/${String(round % 1_000)}`, body: small };
}

export const GREEDY_LOADS: readonly Attack[] = [
  greedy('greedy-puts', smallPut),
  {
    ...greedy('greedy-listings', () => listing),
    prepare: ({ hostile }) =>
      sendAll(
        hostile,
        keys.map((key) => ({ method: 'PUT', path: `/hostile/${key}`, body: Buffer.from(key) })),
      ),
  },
  greedy('greedy-deletes', () => deletion),
  slow(
    'slow-documents',
    documentCall('POST', '/hostile', 'delete', `<Delete>${'<a/>'.repeat(250_000)}</Delete>`),
  ),
  slow('slow-chunks', tinyChunks(200_000)),
  greedy(
    'greedy-iam',
    (round) => {
      const action = round % 2 === 0 ? 'CreateGroup' : 'DeleteGroup';
      return serviceCall(
        `Action=${action}&Version=2010-05-08&GroupName=g${String((round >> 1) % 50)}`,
      );
    },
    'iam',
  ),
  greedy('greedy-uploads', () => upload),
  { ...greedy('greedy-downloads', () => download), prepare: putLarge },
  {
    ...greedy(
      'greedy-mix',
      (round) => [deletion, download, upload, listing][round % 5] ?? smallPut(round),
    ),
    prepare: putLarge,
  },
  {
    name: 'stalled-uploads',
    start(scene, onSent) {
      let opened = 0;
      keepOpen(scene, { count: 1_200, addresses: ADDRESSES, onSent }, (socket) => {
        // The gateway buffers small bodies, and streams large ones to the storage nodes.
        const [sizeBytes, sentBytes] = (opened += 1) % 8 === 0 ? [large.length, MIB] : [500_000, 1];
        const head = headOf(scene, 'PUT', `${LARGE}-stalled`);
        socket.write(`${head}content-length: ${String(sizeBytes)}\r\n\r\n`);
        socket.write(large.subarray(0, sentBytes));
      });
    },
  },
  {
    name: 'unread-downloads',
    prepare: putLarge,
    start(scene, onSent) {
      keepOpen(scene, { count: 300, addresses: ADDRESSES, onSent }, (socket) => {
        socket.pause().write(`${headOf(scene, 'GET', LARGE)}\r\n`);
      });
    },
  },
  {
    name: 'above-rate-limit',
    async prepare({ hostile }, cluster) {
      await sendAll(hostile, [{ method: 'PUT', path: `/${LIMITED}` }]);
      await cluster.azimuth(
        'rate-limit',
        'set',
        LIMITED,
        '--requests',
        String(REQUESTS_PER_SECOND),
      );
    },
    start({ hostile }, onSent) {
      const client = new BenchClient(hostile, 64);
      const startedMs = performance.now();
      let served = 0;
      return repeat(64, onSent, async () => {
        const response = await client.call({ method: 'PUT', path: `/${LIMITED}/k`, body: small });
        requireStatus('a limited PUT', response, 200, 503);
        if (response.status === 200) served += 1;
        const allowed = REQUESTS_PER_SECOND * (1 + (performance.now() - startedMs) / 1_000) + 1;
        if (served > allowed) throw new Error(`${String(served)} requests passed the limit`);
      });
    },
  },
];

/** Uploads the large object. Retries, since the last attack may still hold the account's share. */
async function putLarge({ hostile }: Scene): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      await sendAll(hostile, [{ method: 'PUT', path: LARGE, body: large }]);
      return;
    } catch (error) {
      if (attempt === PUT_ATTEMPTS_MAX) throw error;
      await sleep(1_000);
    }
  }
}

/** An attack that keeps 400 requests in flight. */
export function greedy(name: string, callOf: (round: number) => S3Call, service = 's3'): Attack {
  return load(name, callOf, { service, clients: CLIENTS, statuses: [200, 404, 409, 503] });
}

/** A request that takes long to parse, and is refused in the end. */
function slow(name: string, call: S3Call): Attack {
  return load(name, () => call, { service: 's3', clients: SLOW_CLIENTS, statuses: [400, 503] });
}

function load(
  name: string,
  callOf: (round: number) => S3Call,
  { service, clients, statuses }: { service: string; clients: number; statuses: number[] },
): Attack {
  return {
    name,
    start({ hostile }, onSent) {
      const client = new BenchClient({ ...hostile, service }, clients, 600_000);
      // Count the request when it is sent, because the first response may take long.
      onSent();
      return repeat(clients, onSent, async (round) => {
        const response = await client.call(callOf(round)).catch(() => sleep(100, null));
        if (response !== null) requireStatus(name, response, ...statuses);
      });
    },
  };
}

function tinyChunks(count: number): S3Call {
  const headers = {
    'content-encoding': 'aws-chunked',
    'x-amz-content-sha256': 'STREAMING-UNSIGNED-PAYLOAD-TRAILER',
    'x-amz-decoded-content-length': String(count),
    'x-amz-trailer': 'x-amz-checksum-crc32',
  };
  const body = `${'1\r\na\r\n'.repeat(count)}0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n`;
  return { method: 'PUT', path: '/hostile/tiny-chunks', headers, body: Buffer.from(body) };
}

/** The signed head of a request, without its last line. */
function headOf({ hostile, port }: Scene, method: string, path: string): string {
  const host = `127.0.0.1:${String(port)}`;
  const headers = new S3RequestSigner(hostile).headers({ method, path }, host, Date.now());
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  return `${method} ${path} HTTP/1.1\r\n${lines.join('')}`;
}
