/** Signed requests that are crafted to crash a server, or to change other accounts' state. */
import { deflateRawSync } from 'node:zlib';

import { BenchClient } from '../bench/s3-client';
import type { S3Call } from '../bench/s3-client';
import { repeat } from './attack';
import type { Attack } from './attack';
import { requireStatus, sendAll, signForm, versionedBucket } from './tenant';

const MIB = 1024 * 1024;
const BODY = Buffer.from('body');
const PROPERTY_NAMES = ['constructor', 'toJSON', '__proto__', 'hasOwnProperty', 'length', 'then'];
const EXPECTED = [200, 204, 400, 403, 404];

export const CRAFTED_REQUESTS: readonly Attack[] = [
  {
    name: 'property-names',
    prepare({ hostile }) {
      const headers = { 'x-amz-bucket-object-lock-enabled': 'true' };
      return sendAll(hostile, [{ method: 'PUT', path: '/hostile-locked', headers }]);
    },
    start({ hostile }, onSent) {
      const client = new BenchClient({ ...hostile, ...hostile.replicator }, 1);
      return repeat(1, onSent, async (round) => {
        const path = `/hostile-locked/${String(round)}`;
        const replica = { versionId: 'null', sequence: 1, lastModifiedMs: Date.now() };
        for (const name of PROPERTY_NAMES) {
          const put = replicaPut(path, replica, { legalHold: { [name]: 1 } });
          requireStatus(`a hold named ${name}`, await client.call(put), ...EXPECTED);
        }
        const headers = { 'x-amz-tagging': 'constructor=a&toJSON=b' };
        await client.succeed({ method: 'PUT', path, headers, body: BODY });
      });
    },
  },
  {
    name: 'far-future-replicas',
    prepare: ({ hostile }) => sendAll(hostile, versionedBucket('hostile-future')),
    start({ hostile }, onSent) {
      const client = new BenchClient({ ...hostile, ...hostile.replicator }, 1);
      const replica = { versionId: 'null', sequence: 2048e12, lastModifiedMs: 8.64e15 };
      return repeat(1, onSent, async (round) => {
        const path = `/hostile-future/${String(round)}`;
        const calls = [
          replicaPut(path, replica),
          replicaPut(path, { ...replica, sequence: replica.sequence + 1 }),
          { method: 'DELETE', path, query: 'versionId=null' },
        ];
        for (const call of calls) requireStatus(call.method, await client.call(call), ...EXPECTED);
      });
    },
  },
  {
    name: 'overlong-forms',
    async start({ hostile }, onSent) {
      const { url, fields } = await signForm(hostile);
      fields.append('file', new Blob([Buffer.alloc(30_000)]));
      const encoded = new Response(fields);
      const headers = { 'content-type': encoded.headers.get('content-type')! };
      const form = Buffer.from(await encoded.arrayBuffer());
      await repeat(2, onSent, async (round) => {
        const body = Buffer.concat([form, Buffer.alloc(MIB + ((4_000 + 997 * round) % 40_000))]);
        const response = await fetch(url, { method: 'POST', headers, body });
        const text = await response.text();
        requireStatus('a form', { status: response.status, bytes: 0, text, chunks: [] }, 400);
      });
    },
  },
  {
    name: 'broken-chunks',
    start({ hostile }, onSent) {
      const client = new BenchClient(hostile, 2);
      // One size for each write path: inline, replicated, buffered and streamed.
      const calls = [0, 100, 30_000, MIB, 3 * MIB].flatMap((size) =>
        brokenChunks(hostile.name, size),
      );
      return repeat(2, onSent, async (round) => {
        // The gateway may close the connection while the rest is still on its way.
        const response = await client.call(calls[round % calls.length]!).catch(() => null);
        if (response !== null) requireStatus(`body ${String(round % calls.length)}`, response, 400);
      });
    },
  },
];

/** Builds the PUT of a replicated version. @param more additional version attributes */
export function replicaPut(path: string, replica: object, more: object = {}): S3Call {
  const attributes = {
    ...{ storageClass: 'STANDARD', owner: '', headers: {}, userMetadata: {}, tags: {}, acl: null },
    replica: { region: 'elsewhere', ...replica },
    ...more,
  };
  const value = deflateRawSync(JSON.stringify(attributes)).toString('base64url');
  return { method: 'PUT', path, headers: { 'x-amz-azimuth-replica': value }, body: BODY };
}

/** Bodies in `aws-chunked` that fail only after `sizeBytes` were stored. */
function brokenChunks(bucket: string, sizeBytes: number): readonly S3Call[] {
  const data = sizeBytes === 0 ? '' : `${sizeBytes.toString(16)}\r\n${'x'.repeat(sizeBytes)}\r\n`;
  const end = '0\r\nx-amz-checksum-crc32:AAAAAQ==\r\n\r\n';
  const endings: readonly (readonly [announcedBytes: number, rest: string])[] = [
    [sizeBytes, end],
    [sizeBytes + 1, end],
    [sizeBytes, `1\r\nx\r\n${end}`],
    [sizeBytes, ''],
    [sizeBytes, '0\r\n\r\n'],
    [sizeBytes, '0\r\nx-amz-checksum-crc32:?\r\n\r\n'],
    [sizeBytes, `${end}more\r\n`],
  ];
  return endings.map(([announcedBytes, rest]) => ({
    method: 'PUT',
    path: `/${bucket}/broken`,
    headers: {
      'content-encoding': 'aws-chunked',
      'x-amz-content-sha256': 'STREAMING-UNSIGNED-PAYLOAD-TRAILER',
      'x-amz-decoded-content-length': String(announcedBytes),
      'x-amz-trailer': 'x-amz-checksum-crc32',
    },
    body: Buffer.from(data + rest),
  }));
}
