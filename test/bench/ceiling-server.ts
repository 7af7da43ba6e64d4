/**
 * The least that a Node process does for the loads of `npm run bench peers`: HTTP, and AES-GCM for
 * a GET. It has no disk, no metadata and no signatures, and keeps only the size of each bucket's
 * objects. So it shows about how far a store in one Node process can get with this client.
 */
import { createCipheriv, randomBytes } from 'node:crypto';
import { createServer } from 'node:http';
import type { ServerResponse } from 'node:http';

import { freeBuffer } from '../../packages/cluster-client/src/adapters/free-buffer';

const [KEY, NONCE, CHUNK] = [randomBytes(32), randomBytes(12), randomBytes(256 * 1024)];
const HEADERS = { etag: `"${'0'.repeat(32)}"`, 'last-modified': new Date().toUTCString() };
const sizes = new Map<string | undefined, number>();

/** Sends `sizeBytes` through AES-GCM. Encrypting costs as much as a real GET's decryption. */
async function send(response: ServerResponse, sizeBytes: number): Promise<void> {
  for (let restBytes = sizeBytes; restBytes > 0; restBytes -= CHUNK.length) {
    const cipher = createCipheriv('aes-256-gcm', KEY, NONCE);
    const bytes = cipher.update(CHUNK.subarray(0, restBytes));
    cipher.final();
    await new Promise((resolve) => response.write(bytes, resolve));
    freeBuffer(bytes);
  }
  response.end();
}

createServer((request, response) => {
  const bucket = request.url?.split('/')[1];
  if (request.method === 'PUT') {
    sizes.set(bucket, Number(request.headers['x-amz-decoded-content-length'] ?? 0));
    request.resume().on('end', () => response.writeHead(200, HEADERS).end());
    return;
  }
  const sizeBytes = sizes.get(bucket) ?? 0;
  response.writeHead(200, { 'content-length': sizeBytes, ...HEADERS });
  void send(response, request.method === 'GET' ? sizeBytes : 0);
}).listen(Number(process.argv[2]), '127.0.0.1');
