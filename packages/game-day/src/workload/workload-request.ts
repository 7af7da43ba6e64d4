import { createHash } from 'node:crypto';

import type { Clock, Random } from '@azimuth/common';
import { textOf } from '@azimuth/s3-protocol';
import type { S3ClientResponse, S3Call, S3Session } from '@azimuth/s3-protocol';

import type { History, Registers } from '../checkers/history';
import type { LogPosition } from '../checkers/witness';
import type { KeyInUse } from './keys-in-use';

export interface RequestContext {
  readonly bucket: string;
  readonly versionedBucket: string;
  readonly history: History;
  readonly clock: Clock;
  readonly random: Random;
}

export interface TimedResponse {
  readonly response: S3ClientResponse;
  readonly calledAt: number;
  readonly returnedAt: number;
}

/** Object sizes: most fit in the metadata, some are replicated, and a few are erasure-coded. */
const SIZES_BYTES: readonly number[] = [
  ...[1, 1, 700, 700, 700, 700, 4_096, 4_096, 4_096, 8_192, 8_192, 8_192],
  ...[20_000, 20_000, 131_073, 400_000],
];
const LARGE_EVERY = 100;
const LARGE_BYTES = 1_500_000;
const TOKEN_BYTES = 32;

let bodyCount = 0;

/** Creates a body that is unique in this run, so that its MD5 identifies the write. */
export function newBody(random: Random): Buffer {
  bodyCount += 1;
  const isLarge = bodyCount % LARGE_EVERY === 0;
  const sizeBytes = isLarge ? LARGE_BYTES : (SIZES_BYTES[random.below(SIZES_BYTES.length)] ?? 1);
  const token = createHash('sha256').update(`${bodyCount}/`).update(random.bytes(8));
  return Buffer.alloc(Math.max(sizeBytes, TOKEN_BYTES), token.digest());
}

export function md5(bytes: Buffer): Buffer {
  return createHash('md5').update(bytes).digest();
}

/** Checks that the ETag belongs to the body, uploaded as a whole or as a single part. */
function hasEtag(body: Buffer, etag: string): boolean {
  const digest = md5(body);
  return etag.endsWith('-1')
    ? etag === `${md5(digest).toString('hex')}-1`
    : etag === digest.toString('hex');
}

function etagOf({ headers }: S3ClientResponse): string {
  return String(headers['etag']).replaceAll('"', '');
}

export async function sendTimed(
  session: S3Session,
  call: S3Call,
  { clock }: RequestContext,
): Promise<TimedResponse> {
  const calledAt = clock.monotonicMs();
  const response = await session.send(call);
  return { response, calledAt, returnedAt: clock.monotonicMs() };
}

/**
 * Reads the object `name`, and records a violation when the body does not match its ETag. A null
 * ETag means 404.
 *
 * @throws Error with status and code unless the status is 200 or 404.
 */
export async function sendRead(
  session: S3Session,
  name: string,
  call: S3Call,
  context: RequestContext,
): Promise<TimedResponse & { readonly etag: string | null }> {
  const timed = await sendTimed(session, call, context);
  if (timed.response.status === 404) return { ...timed, etag: null };
  const { body } = requireOk(timed.response);
  const etag = etagOf(timed.response);
  if (call.method === 'GET' && !hasEtag(body, etag)) {
    const problem = `the body (${body.length} bytes) does not match its ETag ${etag}`;
    context.history.violations.push(`${name}: ${problem}`);
  }
  return { ...timed, etag };
}

interface Write<State, Input, Output> {
  readonly key: KeyInUse;
  readonly input: Input;
  readonly registers: Registers<State, Input, Output>;
  /** Returns the result to record, or null if the write had no effect. Throws if it cannot tell. */
  readonly outputOf: (timed: TimedResponse) => Output | null;
}

/** Sends a write and records its outcome. Throws after it has recorded an unknown outcome. */
export async function sendWrite<State, Input, Output>(
  session: S3Session,
  call: S3Call,
  { key, input, registers, outputOf }: Write<State, Input, Output>,
  { clock }: RequestContext,
): Promise<Output | null> {
  const calledAt = clock.monotonicMs();
  try {
    const response = await session.send(call);
    const times = { calledAt, returnedAt: clock.monotonicMs() };
    // C-7: after a 409, the write lost a race against another write and changed nothing.
    const output = response.status === 409 ? null : outputOf({ response, ...times });
    if (output === null) return null;
    registers.record(key.name, { input, output, ...times, position: positionOf(response) });
    return output;
  } catch (error) {
    // Even after a 503 the write may be committed: the gateway may have lost the response.
    key.indeterminateWrites += 1;
    registers.record(key.name, { input, output: null, calledAt, returnedAt: calledAt });
    throw error;
  }
}

/** Returns a response with status 200. @throws Error with status and code for any other */
export function requireOk(response: S3ClientResponse): S3ClientResponse {
  if (response.status !== 200) throw new Error(describe(response));
  return response;
}

export function isDone({ status, body }: S3ClientResponse): boolean {
  // CompleteMultipartUpload can return 200 first and an error in the body.
  return status >= 200 && status < 300 && !body.includes('<Error>');
}

export function describe({ status, body }: S3ClientResponse): string {
  return `${status} ${textOf(body.toString('utf8', 0, 1_000), 'Code')}`.trim();
}

/** The metadata commands that are a write's linearization point. */
const COMMANDS: ReadonlySet<string> = new Set([
  'CommitVersion',
  'DeleteVersion',
  'CompleteUpload',
  'AbortUpload',
]);

/**
 * Reads a response's Raft log position from `x-azimuth-log-positions`: that of the last command or,
 * without one, of the last query for the key. Null when the gateway does not report it.
 */
export function positionOf(
  { headers }: S3ClientResponse,
  wanted: 'command' | 'query' | 'any' = 'any',
): LogPosition | null {
  const text = headers['x-azimuth-log-positions'];
  if (typeof text !== 'string') return null;
  const steps = text.split(', ').map((step) => /^(\w+)@([\w-]+)=(\d+|\?)$/.exec(step) ?? []);
  const command = steps.findLast(([, name = '']) => wanted !== 'query' && COMMANDS.has(name));
  const query = steps.findLast(([, name]) => wanted !== 'command' && name === 'GetVersion');
  const [, , group = '', digits] = command ?? query ?? [];
  const [index, kind] = [Number(digits), command === undefined ? 'query' : 'command'] as const;
  return Number.isSafeInteger(index) && index > 0 ? { group, index, kind } : null;
}
