import { hash } from 'node:crypto';

import { isBug } from '@azimuth/common';
import type { ByteSink, Random, StreamedBody } from '@azimuth/common';
import { encodeKey, encodeQuery, textOf } from '@azimuth/s3-protocol';
import type { QueryParameters, S3ClientResponse, S3Call } from '@azimuth/s3-protocol';

import type { Run } from '../action';
import { chance, pick } from '../choice';
import type { Server } from '../deployment';
import { isLate, OUTAGE_MS_MAX, promisedByMs } from '../model/availability';
import type { BucketModel } from '../model/bucket-model';
import type { Period } from '../model/key-history';
import type { KeyModel } from '../model/key-model';
import { Model } from '../model/model';
import { Gateways } from './gateways';
import type { Principal } from './gateways';
import { WriteTrigger } from './write-trigger';

export type Headers = Readonly<Record<string, string>>;

export interface Request {
  readonly method: S3Call['method'];
  readonly bucket: BucketModel;
  readonly key?: string;
  readonly query?: QueryParameters;
  readonly headers?: Headers;
  readonly body?: Buffer;
  /** Who signs the request. Default: `writer`. */
  readonly principal?: Principal;
  /** S3 error codes to return as a normal response. For HEAD, give the HTTP status, as in `404`. */
  readonly expected?: readonly string[];
  /** The key whose body the request reads. */
  readonly reads?: KeyModel;
  /** Called before each attempt. Returns the function that gets its result. */
  readonly onAttempt?: () => (result: Response | Failure) => void;
}

/** A response that is successful (`code` is empty) or has an error that the caller expected. */
export interface Response extends S3ClientResponse, Period {
  readonly code: string;
}

/** How an attempt failed: `rejected` certainly had no effect, and `unknown` may have had one. */
export type Failure = 'rejected' | 'unknown';

/**
 * How a client behaves. `slow` pauses within bodies, and `vanishing` disconnects in mid-request.
 * `probing` tries each gateway once and then gives up, instead of retrying.
 */
export type Behavior = 'normal' | 'slow' | 'vanishing' | 'probing';

/** The S3 client error codes that injected faults may legitimately cause. */
const TRANSIENT_CODES = ['RequestTimeTooSkewed', 'RequestTimeout', 'IncompleteBody'];
const SLOW_CHUNKS = 6;
const PAUSE_MS_MAX = 4_000;

/** A simulated S3 client. It reports failures and delays that break the availability guarantee. */
export class Client {
  readonly run: Run;
  readonly random: Random;
  readonly model: Model;
  lastFailure = '';
  readonly #behavior: Behavior;
  readonly #gateways: Gateways;

  constructor(run: Run, random: Random, behavior: Behavior = 'normal') {
    this.run = run;
    this.random = random;
    this.model = run.shared(Model);
    this.#behavior = behavior;
    this.#gateways = run.shared(Gateways);
  }

  pick<Item>(items: readonly Item[]): Item {
    return pick(this.random, items);
  }

  pickIfAny<Item>(items: readonly Item[]): Item | undefined {
    return items.length === 0 ? undefined : this.pick(items);
  }

  chance(probability: number): boolean {
    return chance(this.random, probability);
  }

  /** Sends a request, retrying on gateways that should be available. Returns null on failure. */
  async send(request: Request): Promise<Response | null> {
    const [fromMs, starvedMs] = [this.model.now(), this.#starvationFromNow()];
    const started = request.bucket.home.region.servers.filter(({ isStarted }) => isStarted);
    const gateway = this.pickIfAny(started);
    if (gateway === undefined) {
      this.lastFailure = 'no server is running';
      return null;
    }
    let response = await this.#attempt(request, gateway);
    if (this.#behavior !== 'probing') return response ?? this.#retry(request, fromMs, starvedMs);
    for (const other of readsLostData(request) ? [] : started)
      response ??= await this.#attempt(request, other);
    return response;
  }

  /**
   * Waits out the outage allowed after a fault, then retries at one gateway per healthy zone.
   * Earlier failures would prove nothing, and their unknown outcomes slow the consistency check.
   */
  async #retry(
    request: Request,
    fromMs: number,
    starvedMs: () => number,
  ): Promise<Response | null> {
    const { run, model } = this;
    const failedAtMs = new Map<string, number>();
    for (;;) {
      const period = { fromMs, toMs: model.now() };
      const deadlineOf = (server: Server): number =>
        promisedByMs(run.disruptions, server, kindOf(request), period);
      const healthy = request.bucket.home.region.servers.filter(
        (server) => this.#isOwed(request, server, fromMs) && deadlineOf(server) < Infinity,
      );
      if (healthy.length === 0) return null;
      const gateway = this.pickIfAny(
        healthy.filter((each) => (failedAtMs.get(each.zone) ?? -Infinity) < deadlineOf(each)),
      );
      if (gateway === undefined) {
        run.violate('availability', `${kindOf(request)}s succeed as promised`, this.lastFailure);
        return null;
      }
      const nowMs = period.toMs - starvedMs();
      if (nowMs < deadlineOf(gateway)) {
        await run.clock.sleep(Math.ceil(deadlineOf(gateway) - nowMs));
        continue;
      }
      run.cover('client: retry within the promise');
      const response = await this.#attempt(request, gateway);
      if (response !== null) return response;
      failedAtMs.set(gateway.zone, nowMs);
    }
  }

  /** Returns a function that gives the ms lost to CPU starvation since this call. */
  #starvationFromNow(): () => number {
    const totalMs = (): number => this.run.deployment.starvedMs?.() ?? 0;
    const beforeMs = totalMs();
    return () => totalMs() - beforeMs;
  }

  /** True if the gateway must serve this request, sent at `fromMs`, unless a fault is injected. */
  #isOwed(request: Request, gateway: Server, fromMs: number): boolean {
    const { bucket } = request;
    if (readsLostData(request)) return false;
    if (this.#behavior === 'vanishing' || bucket.suspendedUntilMs > fromMs) return false;
    if (kindOf(request) === 'write' && bucket.home.modeSince(fromMs) !== 'active') return false;
    return gateway.isStarted && this.#gateways.joined.has(gateway);
  }

  async #attempt(request: Request, gateway: Server): Promise<Response | null> {
    const { run, model } = this;
    if (kindOf(request) === 'write') run.shared(WriteTrigger).fire();
    const settle = request.onAttempt?.();
    const [fromMs, starvedMs] = [model.now(), this.#starvationFromNow()];
    const response = await this.#exchange(request, gateway).catch((error: unknown) => {
      if (isBug(error) || !(error instanceof Error)) throw error;
      return error;
    });
    const period = { fromMs, toMs: model.now() };
    const describe = (): string =>
      `${describeRequest(request)} via ${gateway.name}: ${describeResponse(response)} ` +
      `after ${Math.round(period.toMs - fromMs)} ms`;
    const result =
      response instanceof Error
        ? failureOf(response)
        : this.#classify(
            request,
            { ...response, ...period, code: codeOf(request, response) },
            describe,
          );
    settle?.(result);
    const isTimed = this.#behavior === 'normal' && this.#isOwed(request, gateway, fromMs);
    const kind = kindOf(request);
    if (isTimed && isLate(run.disruptions, gateway, kind, period)) {
      const serversMs = period.toMs - fromMs - starvedMs();
      if (serversMs <= OUTAGE_MS_MAX[kind]) run.cover('late for lack of CPU');
      else run.violate('availability', `${kind}s end in the promised time`, describe());
    }
    if (typeof result !== 'string') {
      this.#gateways.joined.add(gateway);
      run.cover(`client: ${request.method} ${result.code || 'ok'}`);
      return result;
    }
    // Log only a client's first failure, and none if it disconnects on purpose (`vanishing`).
    if (this.lastFailure === '' && this.#behavior !== 'vanishing') run.note('client', describe());
    this.lastFailure = describe();
    run.cover(`client: ${kind} ${result}`);
    return null;
  }

  #classify(request: Request, response: Response, describe: () => string): Response | Failure {
    const { bucket, method, expected = [] } = request;
    const { code, status, fromMs } = response;
    if (code === '' && isFenced(request, fromMs))
      this.run.violate('safety', 'a passive region refuses writes', describe());
    // The simulated operator may remove a bucket while it is suspended. HEAD then gets a bare 404.
    if (['NoSuchBucket', '404'].includes(code) && bucket.suspendedUntilMs > fromMs)
      return 'rejected';
    if (code === '' || expected.includes(code)) return response;
    if (code === 'InvalidObjectState' && readsLostData(request)) return 'rejected';
    if (status >= 500 || status === 200) return 'unknown';
    if (!TRANSIENT_CODES.includes(code) && method !== 'HEAD')
      this.run.violate('safety', `a valid request does not get ${code}`, describe());
    return 'rejected';
  }

  async #exchange(request: Request, gateway: Server): Promise<S3ClientResponse> {
    const { body, principal = 'writer' } = request;
    const session = this.#gateways.sessionOf(gateway, principal);
    const call = callOf(request);
    if (this.#behavior === 'normal' || this.#behavior === 'probing') return session.send(call);
    const { clock } = this.run;
    const isSlow = this.#behavior === 'slow';
    const pause = (): Promise<void> => clock.sleep(this.random.below(isSlow ? PAUSE_MS_MAX : 4));
    const chunks: Buffer[] = [];
    const responseSink: ByteSink = (chunk) =>
      chunks.push(Buffer.from(chunk)) <= SLOW_CHUNKS ? pause() : undefined;
    const leaving = new AbortController();
    if (!isSlow) clock.schedule(this.random.next() * 20, () => leaving.abort());
    const throttled = { ...call, responseSink, ...(body && { body: trickle(body, pause) }) };
    const response = await session.send(throttled, leaving.signal);
    return { ...response, body: Buffer.concat([response.body, ...chunks]) };
  }
}

/** The value of a response header; empty when it is absent. */
export function headerOf({ headers }: S3ClientResponse, name: string): string {
  return String(headers[name] ?? '');
}

function readsLostData({ reads }: Request): boolean {
  return reads?.mayBeUnreadable === true;
}

/** True for an object write in a region that has been passive (read-only) ever since `fromMs`. */
function isFenced(request: Request, fromMs: number): boolean {
  const { bucket, key, query } = request;
  const isObjectWrite = kindOf(request) === 'write' && key !== undefined && query === undefined;
  return isObjectWrite && bucket.home.modeSince(fromMs) === 'passive';
}

function kindOf({ method }: Request): 'read' | 'write' {
  return method === 'GET' || method === 'HEAD' ? 'read' : 'write';
}

function callOf({ method, bucket, key, query = {}, headers, body }: Request): S3Call {
  const encodedQuery = encodeQuery(query);
  // Send Content-MD5 only where S3 requires it: for bucket-level requests and in Object Lock
  // buckets (O-14). Other uploads then test that the server detects truncation without a checksum.
  const needsChecksum = body !== undefined && (bucket.hasObjectLock || key === undefined);
  return {
    method,
    path: key === undefined ? `/${bucket.name}` : `/${bucket.name}/${encodeKey(key)}`,
    ...(encodedQuery !== '' && { query: encodedQuery }),
    headers: { ...headers, ...(needsChecksum && { 'content-md5': hash('md5', body, 'base64') }) },
    ...(body && { body }),
  };
}

function trickle(body: Buffer, pause: () => Promise<void>): StreamedBody {
  const chunkBytes = Math.ceil(body.length / SLOW_CHUNKS);
  const readInto = async (sink: ByteSink): Promise<void> => {
    for (let at = 0; at < body.length; at += chunkBytes) {
      if (at > 0) await pause();
      await sink(body.subarray(at, at + chunkBytes));
    }
  };
  return { sizeBytes: body.length, source: { readInto } };
}

/** A copy, a completion and a batch delete can report an error in the body of a 200 (M-5, V-18). */
function codeOf(request: Request, { status, body }: S3ClientResponse): string {
  if (status >= 300) return textOf(body.toString(), 'Code') || String(status);
  return kindOf(request) === 'write' ? textOf(body.toString(), 'Code') : '';
}

function failureOf({ cause }: Error): Failure {
  const isRefused = (cause as NodeJS.ErrnoException | undefined)?.code === 'ECONNREFUSED';
  return isRefused ? 'rejected' : 'unknown';
}

function describeRequest({ method, bucket, key = '', query = {}, body }: Request): string {
  const target = [`${bucket.label}/${key}`, encodeQuery(query)].filter(Boolean).join('?');
  return `${method} ${target}${body === undefined ? '' : ` (${body.length} bytes)`}`;
}

function describeResponse(response: S3ClientResponse | Error): string {
  if (response instanceof Error) return response.message;
  const text = response.body.toString('utf8', 0, 2_000);
  return `${response.status} ${textOf(text, 'Code')} ${textOf(text, 'Message')}`.trim();
}
