import { build } from 'hdr-histogram-js';
import type { Histogram } from 'hdr-histogram-js';

import type { BenchClient, S3ClientResponse } from './s3-client';
import { readUsage } from './server-usage';
import type { MeasuredProcess, Usage } from './server-usage';
import { makeUpload } from './upload';
import type { SentChecksum, Upload } from './upload';

export type Operation = 'PUT' | 'GET' | 'HEAD' | 'LIST';

export interface Cell {
  readonly operation: Operation;
  readonly sizeBytes: number;
  readonly concurrency: number;
  readonly checksum?: SentChecksum | undefined;
}

type Work = Cell & { readonly uploads: readonly Upload[] };

export interface CellResult {
  readonly cell: Cell;
  readonly seconds: number;
  readonly operations: number;
  /** Object bytes for PUT and GET. */
  readonly bytes: number;
  readonly errors: number;
  /** The number of errors by reason. */
  readonly failures: ReadonlyMap<string, number>;
  /** Request latencies in microseconds. */
  readonly latency: Histogram;
  readonly cpuSecondsByRole: ReadonlyMap<string, number>;
  readonly shardBytes: number;
  readonly residentBytesByRole: ReadonlyMap<string, number>;
}

export interface BenchRun {
  readonly client: BenchClient;
  readonly bucket: string;
  readonly processes: () => readonly MeasuredProcess[];
  readonly secondsPerCell: number;
  /** Before each cell, the same load runs for this time without being measured. */
  readonly warmUpSeconds: number;
  /** Highest object number written, by size. */
  readonly written: Map<number, number>;
}

/** Several random bodies, so that caches and compression cannot profit from repeated content. */
const BODY_VARIANTS = 4;
export const LIST_PAGE_KEYS = 1000;
const NO_BYTES = Buffer.alloc(0);
const FILL_CONCURRENCY = 128;
const FILL_PROGRESS_KEYS = 1_000;
const FILL_FAILURES_MAX = 100;

/**
 * Runs one operation with one size and concurrency, and measures the resource usage of the servers.
 */
export async function runCell(
  run: BenchRun,
  cell: Cell,
  onProgress: (text: string) => void,
): Promise<CellResult> {
  const counter = new CellCounter(cell, onProgress);
  const uploads = await Promise.all(
    Array.from({ length: BODY_VARIANTS }, () => makeUpload(cell.sizeBytes, cell.checksum)),
  );
  const work = { ...cell, uploads };
  // Wait for the end of the warm-up, so that its requests do not affect the measurement.
  if (run.warmUpSeconds > 0) await load(run, work, run.warmUpSeconds, null);
  const before = await readUsage(run.processes());
  counter.start();
  await load(run, work, run.secondsPerCell, counter);
  const seconds = counter.stop();
  const after = await readUsage(run.processes());
  const { operations, bytes, errors, failures, latency } = counter;
  return {
    cell,
    seconds,
    operations,
    bytes,
    errors,
    failures,
    latency,
    ...usedBetween(before, after),
  };
}

/** Writes empty objects next to those of one size, until a listing has `keys` keys. */
export async function fill(
  run: BenchRun,
  { sizeBytes, keys }: { readonly sizeBytes: number; readonly keys: number },
  onProgress: (text: string) => void,
): Promise<void> {
  const { client, bucket, written } = run;
  let failures = 0;
  const worker = async (): Promise<void> => {
    for (;;) {
      const number = (written.get(sizeBytes) ?? 0) + 1;
      if (number > keys) return;
      written.set(sizeBytes, number);
      const path = keyPath(bucket, sizeBytes, number);
      const { status } = await client.call({ method: 'PUT', path, body: NO_BYTES });
      if (status >= 300) failures += 1;
      if (failures > FILL_FAILURES_MAX) throw new Error(`writing keys fails with ${status}`);
      if (number % FILL_PROGRESS_KEYS === 0) onProgress(`${number} of ${keys} keys`);
    }
  };
  await Promise.all(Array.from({ length: FILL_CONCURRENCY }, worker));
}

/** CPU time of the idle servers, in CPU seconds per second by role. */
export async function measureIdle(
  processes: readonly MeasuredProcess[],
  seconds: number,
): Promise<ReadonlyMap<string, number>> {
  const before = await readUsage(processes);
  await new Promise((resolve) => setTimeout(resolve, seconds * 1000));
  const { cpuSecondsByRole } = usedBetween(before, await readUsage(processes));
  return new Map(Array.from(cpuSecondsByRole, ([role, used]) => [role, used / seconds]));
}

class CellCounter {
  readonly latency = build({
    highestTrackableValue: 120_000_000,
    numberOfSignificantValueDigits: 3,
  });
  operations = 0;
  bytes = 0;
  errors = 0;
  readonly failures = new Map<string, number>();
  readonly #cell: Cell;
  readonly #onProgress: (text: string) => void;
  #startedMs = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(cell: Cell, onProgress: (text: string) => void) {
    this.#cell = cell;
    this.#onProgress = onProgress;
  }

  start(): void {
    this.#startedMs = performance.now();
    this.#timer = setInterval(() => {
      const rate = this.operations / this.#seconds();
      this.#onProgress(`${nameOf(this.#cell)}: ${rate.toFixed(0)} op/s, ${this.errors} errors`);
    }, 500);
  }

  /** Returns the elapsed time in seconds. */
  stop(): number {
    clearInterval(this.#timer);
    return this.#seconds();
  }

  count(beganMs: number, response: S3ClientResponse): void {
    this.latency.recordValue(Math.round((performance.now() - beganMs) * 1000));
    this.operations += 1;
    this.bytes += this.#cell.operation === 'PUT' ? this.#cell.sizeBytes : response.bytes;
  }

  fail(error: unknown): void {
    this.errors += 1;
    this.failures.set(String(error), (this.failures.get(String(error)) ?? 0) + 1);
  }

  #seconds(): number {
    return (performance.now() - this.#startedMs) / 1000;
  }
}

/** Runs the load. Each worker finishes its last operation, even after the end of the time. */
async function load(
  run: BenchRun,
  cell: Work,
  seconds: number,
  counter: CellCounter | null,
): Promise<void> {
  const endMs = performance.now() + seconds * 1000;
  const worker = async (): Promise<void> => {
    while (performance.now() < endMs) {
      const beganMs = performance.now();
      try {
        const response = await runOnce(run, cell);
        counter?.count(beganMs, response);
      } catch (error) {
        counter?.fail(error);
      }
    }
  };
  await Promise.all(Array.from({ length: cell.concurrency }, worker));
}

async function runOnce(run: BenchRun, cell: Work): Promise<S3ClientResponse> {
  const { client, bucket, written } = run;
  const { operation, sizeBytes } = cell;
  if (operation === 'PUT') {
    const number = (written.get(sizeBytes) ?? 0) + 1;
    written.set(sizeBytes, number);
    const upload = cell.uploads[number % BODY_VARIANTS];
    return client.succeed({ method: 'PUT', path: keyPath(bucket, sizeBytes, number), ...upload });
  }
  if (operation === 'LIST') {
    const from = String(Math.floor(Math.random() * 1e8)).padStart(8, '0');
    const query = `list-type=2&max-keys=${LIST_PAGE_KEYS}&prefix=${sizeBytes}%2F&start-after=${sizeBytes}%2F${from}`;
    const sorted = query.split('&').sort().join('&');
    return client.succeed({ method: 'GET', path: `/${bucket}`, query: sorted });
  }
  const number = 1 + Math.floor(Math.random() * Math.max(1, written.get(sizeBytes) ?? 1));
  return client.succeed({ method: operation, path: keyPath(bucket, sizeBytes, number) });
}

/** Spreads the keys over the whole range, so that a page can start anywhere. */
function keyPath(bucket: string, sizeBytes: number, number: number): string {
  const spread = (Math.imul(number, 0x9e3779b1) >>> 0) % 1e8;
  return `/${bucket}/${sizeBytes}/${String(spread).padStart(8, '0')}-${number}`;
}

function usedBetween(
  before: Usage,
  after: Usage,
): Pick<CellResult, 'cpuSecondsByRole' | 'shardBytes' | 'residentBytesByRole'> {
  const cpuSecondsByRole = new Map<string, number>();
  for (const [role, seconds] of after.cpuSecondsByRole) {
    cpuSecondsByRole.set(role, seconds - (before.cpuSecondsByRole.get(role) ?? 0));
  }
  return {
    cpuSecondsByRole,
    shardBytes: after.shardBytes - before.shardBytes,
    residentBytesByRole: after.residentBytesByRole,
  };
}

export function nameOf({ operation, sizeBytes, concurrency }: Cell): string {
  return `${operation} ${sizeName(sizeBytes)} ×${concurrency}`;
}

export function sizeName(sizeBytes: number): string {
  if (sizeBytes >= 1 << 20) return `${sizeBytes / (1 << 20)} MiB`;
  if (sizeBytes >= 1 << 10) return `${sizeBytes / (1 << 10)} KiB`;
  return `${sizeBytes} B`;
}

/** Keys per second of one client that reads all pages. */
export async function listRate({ client, bucket }: BenchRun, keys: number): Promise<number> {
  const startMs = performance.now();
  let query = 'list-type=2';
  for (;;) {
    const { text } = await client.succeed({
      method: 'GET',
      path: `/${bucket}`,
      query,
      keepText: true,
    });
    const token = /<NextContinuationToken>([^<]+)/.exec(text)?.[1];
    if (token === undefined) return (1_000 * keys) / (performance.now() - startMs);
    query = `continuation-token=${encodeURIComponent(token)}&list-type=2`;
  }
}
