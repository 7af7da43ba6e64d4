import { StoreError } from '@azimuth/common';
import type { Clock, Random } from '@azimuth/common';
import type { S3Session } from '@azimuth/s3-protocol';

import { BenchBucket } from './bench-bucket';
import { Measurement } from './measurement';

export const WORKLOADS = ['put', 'get', 'list', 'mixed'] as const;
type Workload = (typeof WORKLOADS)[number];

const PROGRESS_MS = 200;
/** Pause after a failed request, so that a store that fails fast causes no busy loop. */
const FAILURE_PAUSE_MS = 20;

export interface BenchOptions {
  readonly workloads: readonly Workload[];
  /** An existing bucket to use. Default: create a new one. */
  readonly bucket?: string | undefined;
  readonly region: string;
  readonly sizeBytes: number;
  /** Number of concurrent clients, each with one request in flight. */
  readonly clients: number;
  readonly seconds: number;
  /** Number of objects written beforehand for the read and list workloads. */
  readonly objects: number;
  readonly clock: Clock;
  readonly random: Random;
  /** Stops the measurement early. The benchmark's objects are still removed. */
  readonly signal: AbortSignal;
  readonly onProgress: (share: number, label: string) => void;
  readonly onResult: (result: WorkloadResult) => void;
}

export type WorkloadResult = ReturnType<Measurement['result']> &
  Pick<BenchOptions, 'sizeBytes' | 'clients'> & { readonly workload: Workload };

type Request = readonly [name: string, send: () => Promise<number>];

/**
 * Measures an S3 endpoint. No request is repeated, so each failure shows.
 *
 * @throws StoreError when it cannot prepare its objects, or cannot remove them
 */
export async function runBench(session: S3Session, options: BenchOptions): Promise<void> {
  const { workloads, sizeBytes, clients, signal, random } = options;
  const bucket = new BenchBucket(session, options.bucket, sizeBytes, random);
  await bucket.open(options.region);
  try {
    await prepare(bucket, workloads.every((each) => each === 'put') ? 1 : options.objects, options);
    for (const workload of workloads) {
      if (signal.aborted) break;
      const result = await measure(bucket, workload, options);
      options.onResult({ workload, sizeBytes, clients, ...result });
    }
  } catch (error) {
    await bucket.remove().catch(() => null);
    throw error;
  }
  options.onProgress(1, 'removing the objects');
  await bucket.remove().catch((error: unknown) => {
    if (!(error instanceof StoreError)) throw error;
    throw new StoreError(error.code, { ...error.detail, hint: `remove ${bucket.url} yourself` });
  });
}

async function prepare(bucket: BenchBucket, count: number, options: BenchOptions): Promise<void> {
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < count && !options.signal.aborted) {
      options.onProgress(next / count, 'writing objects to read');
      await bucket.put(`read/${next++}`);
    }
  };
  // Await every writer, even after a failure: no PUT may be in flight during cleanup.
  const outcomes = await Promise.allSettled(Array.from({ length: options.clients }, write));
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason as Error;
}

async function measure(bucket: BenchBucket, workload: Workload, options: BenchOptions) {
  const { clock, seconds, signal } = options;
  const measurement = new Measurement(clock);
  let shownMs = 0;
  const runClient = async (_: unknown, client: number): Promise<void> => {
    const nextRequest = requestsOf(bucket, workload, client, options);
    while (measurement.seconds < seconds && !signal.aborted) {
      if (!(await measurement.time(...nextRequest()))) await clock.sleep(FAILURE_PAUSE_MS);
      if (clock.monotonicMs() < shownMs + PROGRESS_MS) continue;
      shownMs = clock.monotonicMs();
      options.onProgress(measurement.seconds / seconds, workload);
    }
  };
  await Promise.all(Array.from({ length: options.clients }, runClient));
  return measurement.result();
}

/** Returns a function that chooses the next request of one client. */
function requestsOf(
  bucket: BenchBucket,
  workload: Workload,
  client: number,
  options: BenchOptions,
) {
  const { random, objects } = options;
  let [written, deleted] = [0, 0];
  const anyKey = (): string => `read/${random.below(objects)}`;
  const put: Request = ['PUT', () => bucket.put(`${workload}/${client}-${written++}`)];
  const get: Request = ['GET', () => bucket.get(anyKey())];
  const remove: Request = [
    'DELETE',
    () => bucket.request('DELETE', `${workload}/${client}-${deleted++}`),
  ];
  return (): Request => {
    if (workload === 'list') return ['LIST', () => bucket.list('read/')];
    if (workload !== 'mixed') return workload === 'put' ? put : get;
    // The request mix is the default of MinIO's benchmark, warp.
    const percent = random.below(100);
    if (percent < 45) return get;
    if (percent < 75) return ['HEAD', () => bucket.request('HEAD', anyKey())];
    return percent < 90 || deleted === written ? put : remove;
  };
}
