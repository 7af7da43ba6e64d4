import { setTimeout as sleep } from 'node:timers/promises';

import { BenchClient } from '../bench/s3-client';
import { signForm } from './tenant';
import type { Tenant } from './tenant';

interface ClientReport {
  readonly requests: number;
  /** The failed requests, with their reasons. */
  readonly failures: readonly string[];
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly slowestMs: number;
}

const WORKERS = 4;
const PAUSE_MS = 20;
const BODY = Buffer.alloc(16 * 1024, 'x');

/**
 * A client that writes, reads, lists and uploads browser forms. Each worker sends one request at a
 * time.
 */
export class RegularClient {
  readonly #tenant: Tenant;
  readonly #bucket: string;
  readonly #client: BenchClient;

  constructor(tenant: Tenant) {
    this.#tenant = tenant;
    this.#bucket = tenant.name;
    this.#client = new BenchClient(tenant, WORKERS);
  }

  async work(seconds: number): Promise<ClientReport> {
    const sendForm = await this.#signedForm();
    const endMs = performance.now() + seconds * 1_000;
    const latenciesMs: number[] = [];
    const failures: string[] = [];
    const work = async (worker: number): Promise<void> => {
      const path = `/${this.#bucket}/key-${String(worker)}`;
      const calls: readonly (readonly [string, () => Promise<number>])[] = [
        ['PUT', () => this.#status({ method: 'PUT', path, body: BODY })],
        ['GET', () => this.#status({ method: 'GET', path })],
        ['list', () => this.#status({ method: 'GET', path: `/${this.#bucket}`, query: 'prefix=' })],
        ['form', sendForm],
      ];
      for (let turn = 0; performance.now() < endMs; turn += 1) {
        const [name, call] = calls[turn % calls.length]!;
        const startedMs = performance.now();
        const outcome = await call().catch((error: unknown) => String(error));
        latenciesMs.push(performance.now() - startedMs);
        if (outcome !== 200 && outcome !== 204) failures.push(`${name}: ${String(outcome)}`);
        await sleep(PAUSE_MS);
      }
    };
    await Promise.all(Array.from({ length: WORKERS }, (_, worker) => work(worker)));
    latenciesMs.sort((a, b) => a - b);
    const at = (part: number): number => latenciesMs[Math.ceil(latenciesMs.length * part) - 1] ?? 0;
    const quantiles = { p50Ms: at(0.5), p99Ms: at(0.99), slowestMs: at(1) };
    return { requests: latenciesMs.length, failures, ...quantiles };
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  /** Sends a request, and returns its HTTP status. @throws Error when it is rejected */
  async #status(call: Parameters<BenchClient['call']>[0]): Promise<number> {
    const { status } = await this.#client.succeed(call);
    return status;
  }

  /** Signs a form once. Returns a function that uploads it. */
  async #signedForm(): Promise<() => Promise<number>> {
    const { url, fields } = await signForm(this.#tenant);
    return async () => {
      const form = new FormData();
      for (const [name, value] of fields) form.append(name, value);
      form.append('file', new Blob([BODY]));
      const response = await fetch(url, { method: 'POST', body: form });
      await response.arrayBuffer();
      return response.status;
    };
  }
}
