import { randomBytes } from 'node:crypto';

import type { S3 } from '@aws-sdk/client-s3';

import { pause } from '../chaos/eventually';
import { Bucket } from './uploads';

const PAUSE_MS = 50;
/** A body that is large enough to be erasure-coded. */
const Body = randomBytes(300_000);

export interface ProbeResult {
  readonly requests: number;
  readonly errors: readonly string[];
  readonly longestMs: { readonly read: number; readonly write: number };
}

/** Reads and writes small objects without retries, while `work` runs. */
export async function probe(client: S3, work: () => Promise<void>): Promise<ProbeResult> {
  await client.putObject({ Bucket, Key: 'read', Body });
  const result = { requests: 0, errors: [] as string[], longestMs: { read: 0, write: 0 } };
  const stop = new AbortController();
  const repeat = async (kind: 'read' | 'write', request: () => Promise<unknown>): Promise<void> => {
    while (!stop.signal.aborted) {
      const startedMs = performance.now();
      await request().catch((error: unknown) => result.errors.push(`${kind}: ${String(error)}`));
      result.requests += 1;
      result.longestMs[kind] = Math.max(result.longestMs[kind], performance.now() - startedMs);
      await pause(PAUSE_MS);
    }
  };
  const loops = Promise.all([
    repeat('write', () => client.putObject({ Bucket, Key: 'written', Body })),
    repeat('read', async () => {
      const response = await client.getObject({ Bucket, Key: 'read' });
      if (!Body.equals(await response.Body!.transformToByteArray())) throw new Error('other bytes');
    }),
  ]);
  try {
    await work();
  } finally {
    stop.abort();
    await loops;
  }
  return result;
}
