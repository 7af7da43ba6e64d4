/**
 * A client in a pod. It writes, reads and compares objects until its input ends, and prints a
 * `LoadResult`. Node.js in the image runs this source directly.
 */
import { createHash, randomBytes, randomInt } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';

import { systemHost } from '@azimuth/runtime';
import { S3Session } from '@azimuth/s3-protocol';
import type { S3Call, S3Endpoint } from '@azimuth/s3-protocol';

/** Attempts per request, the default of the AWS SDKs. */
const ATTEMPTS = 3;
const SIZES = [1_000, 1_000, 50_000, 300_000];
const THINK_MS = 150;

const result = {
  requests: 0,
  retries: 0,
  failed: 0,
  wrong: 0,
  lastError: '',
  gapSeconds: { GET: 0, PUT: 0 },
};
export type LoadResult = typeof result;

const { ca, ...endpoint } = JSON.parse(process.argv[1]!) as S3Endpoint & { ca: string };
const session = new S3Session(endpoint, systemHost, { idleTimeoutMs: 10_000, ca });
const paths: string[] = [];
const pathOf = (body: Buffer): string => `/load/${createHash('sha256').update(body).digest('hex')}`;

async function send(call: S3Call): Promise<Buffer | null> {
  result.requests += 1;
  for (let attempt = 1; attempt <= ATTEMPTS; attempt += 1) {
    const { status, body } = await session
      .send(call)
      .catch((error: unknown) => ({ status: 0, body: Buffer.from(String(error)) }));
    if (status === 200) return body;
    if (status === 404) result.wrong += 1;
    result.lastError = `${call.method} ${status} ${body.toString('utf8', 0, 200)}`;
    result[attempt < ATTEMPTS ? 'retries' : 'failed'] += 1;
    await pause(100 * 2 ** attempt);
  }
  return null;
}

async function put(): Promise<boolean> {
  const body = randomBytes(SIZES[randomInt(SIZES.length)]!);
  const isStored = (await send({ method: 'PUT', path: pathOf(body), body })) !== null;
  if (isStored) paths.push(pathOf(body));
  return isStored;
}

async function get(path = paths[randomInt(paths.length)]!): Promise<boolean> {
  const body = await send({ method: 'GET', path });
  if (body !== null && pathOf(body) !== path) result.wrong += 1;
  return body !== null;
}

async function repeat(method: 'GET' | 'PUT', request: () => Promise<boolean>): Promise<void> {
  for (let lastMs = performance.now(); !process.stdin.readableEnded;) {
    const hasSucceeded = await request();
    result.gapSeconds[method] = Math.max(
      result.gapSeconds[method],
      (performance.now() - lastMs) / 1000,
    );
    if (hasSucceeded) lastMs = performance.now();
    await pause(THINK_MS);
  }
}

async function main(): Promise<void> {
  process.stdin.resume();
  await session.send({ method: 'PUT', path: '/load' });
  await put();
  console.log('started');
  await Promise.all([repeat('PUT', put), repeat('GET', get)]);
  for (const path of paths) await get(path);
  console.log(JSON.stringify(result));
  session.close();
}

void main();
