/** Loses one of three machines under load, and measures what the clients of the other two see. */
import { randomBytes } from 'node:crypto';

import { pause } from '../chaos/eventually';
import { BenchClient } from './s3-client';
import { BUCKET, signalAll } from './stores';
import type { RunningStore } from './stores';

/** An object body that is large enough for every store to spread it over its machines. */
const BODY = randomBytes(256 * 1024);
const CLIENTS = 4;
const TIMEOUT_MS = 10_000;
const CALM_MS = 5_000;
const THINK_MS = 20;

export const FAULTS = [
  { name: 'killed', signal: 'SIGKILL' },
  { name: 'frozen', signal: 'SIGSTOP' },
] as const;

export interface Gap {
  /** The longest time in which no request succeeded. */
  readonly seconds: number;
  /** The duration of the slowest request that ended after the fault. */
  readonly slowestSeconds: number;
  readonly failed: number;
}

export async function measureOutage(
  store: RunningStore,
  signal: NodeJS.Signals,
  seconds: number,
): Promise<{ readonly read: Gap; readonly write: Gap }> {
  const lost = await store.worstMachine();
  const endpoints = store.endpoints.filter((_, machine) => machine !== lost);
  const client = new BenchClient({ ...store.target, endpoints }, 2 * CLIENTS, TIMEOUT_MS);
  const paths: string[] = [];
  const put = async (): Promise<void> => {
    const path = `/${BUCKET}/${randomBytes(8).toString('hex')}`;
    await client.succeed({ method: 'PUT', path, body: BODY });
    paths.push(path);
  };
  const get = (): Promise<unknown> =>
    client.succeed({ method: 'GET', path: paths[Math.floor(Math.random() * paths.length)]! });
  await put();
  const faultMs = performance.now() + CALM_MS;
  const endMs = faultMs + 1000 * seconds;
  setTimeout(() => signalAll(store.machines[lost]!, signal), CALM_MS);
  const [read, write] = await Promise.all([gapOf(get, faultMs, endMs), gapOf(put, faultMs, endMs)]);
  await client.close();
  return { read, write };
}

/** Repeats the request until `endMs`, without retries. */
async function gapOf(
  request: () => Promise<unknown>,
  faultMs: number,
  endMs: number,
): Promise<Gap> {
  let [lastMs, longestMs, slowestMs, failed] = [faultMs, 0, 0, 0];
  const succeeded = (): void => {
    const nowMs = Math.max(faultMs, Math.min(performance.now(), endMs));
    longestMs = Math.max(longestMs, nowMs - lastMs);
    lastMs = nowMs;
  };
  const work = async (): Promise<void> => {
    while (performance.now() < endMs) {
      const startedMs = Math.max(faultMs, performance.now());
      await request().then(succeeded, (error: unknown) => {
        failed += 1;
        if (failed === 1) process.stderr.write(`  first failure: ${String(error)}\n`);
      });
      slowestMs = Math.max(slowestMs, performance.now() - startedMs);
      await pause(THINK_MS);
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, work));
  return {
    seconds: Math.max(longestMs, endMs - lastMs) / 1000,
    slowestSeconds: slowestMs / 1000,
    failed,
  };
}
