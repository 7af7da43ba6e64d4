/** Real servers whose objects come from `seedObjects`. */
import { randomBytes, randomInt } from 'node:crypto';

import { sendHttp, systemClock, systemNetwork } from '@azimuth/common';
import { runProgram } from '@azimuth/testkit';
import type { ServerProcess } from '@azimuth/testkit';

import { BenchClient } from './s3-client';
import type { S3Call } from './s3-client';
import { seededKey } from './seed-objects';

export const BUCKET = 'bench';
const KEYS = {
  region: 'us-east-1',
  accessKey: 'benchmark',
  secretKey: 'the secret of a benchmark',
};
export const ROOT = { AZIMUTH_ACCESS_KEY: KEYS.accessKey, AZIMUTH_SECRET_KEY: KEYS.secretKey };
const CLIENTS = 64;
const BODY = randomBytes(4096);
const REQUESTS = {
  PUT: (key: string): S3Call => ({ method: 'PUT', path: `/${BUCKET}/${key}`, body: BODY }),
  GET: (key: string): S3Call => ({ method: 'GET', path: `/${BUCKET}/${key}` }),
  LIST: (marker: string): S3Call => ({
    method: 'GET',
    path: `/${BUCKET}`,
    query: `marker=${marker}`,
  }),
};

export type Work = keyof typeof REQUESTS;

/** Starts a cluster of one server, with the bucket and without scheduled backups. */
export async function bootstrap(first: ServerProcess): Promise<void> {
  await first.start(['--zone', 'a'], ROOT);
  await runProgram(['backup', 'configure', '--every', '0', '--data', first.data], ROOT);
  const client = clientOf([first]);
  await client.succeed({ method: 'PUT', path: `/${BUCKET}` });
  await client.succeed({ method: 'PUT', path: `/${BUCKET}/first`, body: randomBytes(1) });
  await client.close();
}

/** Sends requests for random objects until it is stopped. By default, it overwrites them. */
export class Load {
  count = 0;
  longestMs = 0;
  readonly #client: BenchClient;
  readonly #failures = new Map<string, number>();
  readonly #workers: Promise<unknown>;
  #isStopped = false;

  constructor(servers: readonly ServerProcess[], objects: number, work: Work = 'PUT') {
    this.#client = clientOf(servers);
    this.#workers = Promise.all(Array.from({ length: CLIENTS }, () => this.#work(objects, work)));
  }

  /** Stops the load, and returns its failures as text. */
  async stop(): Promise<string> {
    this.#isStopped = true;
    await this.#workers;
    await this.#client.close();
    if (this.#failures.size === 0) return 'no request failed';
    process.exitCode = 1;
    return `FAILED: ${JSON.stringify([...this.#failures])}`;
  }

  async #work(objects: number, work: Work): Promise<void> {
    while (!this.#isStopped) {
      const startedMs = performance.now();
      try {
        await this.#client.succeed(REQUESTS[work](seededKey(randomInt(objects))));
        this.longestMs = Math.max(this.longestMs, performance.now() - startedMs);
        this.count += 1;
      } catch (error) {
        this.#failures.set(String(error), (this.#failures.get(String(error)) ?? 0) + 1);
      }
    }
  }
}

function clientOf(servers: readonly ServerProcess[]): BenchClient {
  const endpoints = servers.map(({ address }) => `http://${address}`);
  return new BenchClient({ ...KEYS, endpoints }, CLIENTS);
}

export async function ask({ port }: ServerProcess, path: string): Promise<string> {
  const response = await sendHttp(`http://127.0.0.1:${port + 4}${path}`, {
    network: systemNetwork,
    clock: systemClock,
    timeoutMs: 60_000,
  });
  return response.body.toString();
}

/** Returns a reader of the metrics of `index-0`. */
export async function metricsOf(server: ServerProcess): Promise<(name: string) => number> {
  const text = await ask(server, '/metrics');
  return (name) => {
    const line = new RegExp(`^azimuth_raft_${name}\\{.*group="index-0".*\\} (.*)$`, 'm');
    return Number(line.exec(text)?.[1] ?? 0);
  };
}
