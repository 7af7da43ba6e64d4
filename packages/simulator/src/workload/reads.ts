/** Requests that read. Each verifies its response, and records it in the model. */
import { listQuery, parseListPage, unquoted } from '@azimuth/s3-protocol';
import type { ListCursor, ListedVersion, ListRequest } from '@azimuth/s3-protocol';

import type { BucketModel } from '../model/bucket-model';
import { bytesOf, isContent, sizeOf } from '../model/content';
import type { KeyModel } from '../model/key-model';
import { NULL_ID } from '../model/key-specification';
import type { Observation } from '../model/key-specification';
import { headerOf } from './client';
import type { Client, Response } from './client';
import { CONTENT_HEADER, customerKeyHeaders, parseLock } from './object-headers';

export interface ReadOptions {
  readonly method?: 'GET' | 'HEAD';
  /** The version id to read. Default: the current version. */
  readonly id?: string | undefined;
  /** The half-open byte range to read. */
  readonly range?: readonly [start: number, end: number] | undefined;
  /** A replication destination to read from. It may lag, so only the bytes are verified. */
  readonly from?: BucketModel | undefined;
}

const MISSING_CODES = ['NoSuchKey', 'NoSuchVersion', '404'];
/** The error codes for reading a delete marker by its version id (V-11). */
const MARKER_CODES = ['MethodNotAllowed', '405'];

/** Sends GetObject or HeadObject. Returns false when it has failed. */
export async function readObject(
  client: Client,
  key: KeyModel,
  options: ReadOptions = {},
): Promise<boolean> {
  const { method = 'GET', id, range, from: bucket = key.bucket } = options;
  const response = await client.send({
    method,
    bucket,
    key: key.name,
    query: { versionId: id },
    headers: {
      ...customerKeyHeaders(key),
      ...(range && { range: `bytes=${range[0]}-${range[1] - 1}` }),
    },
    principal: client.pick(['reader', 'writer']),
    expected: [...MISSING_CODES, ...MARKER_CODES, ...(range ? ['InvalidRange'] : [])],
    reads: key,
  });
  if (response === null) return false;
  if (response.code === '' && !isIntact(response, options)) {
    const detail = `${bucket.label}/${key.name}: ${JSON.stringify([range, response.headers])}`;
    client.run.violate('safety', 'reads return the bytes that were written', detail);
  }
  if (bucket === key.bucket && response.code !== 'InvalidRange')
    key.observe({ kind: 'read', id }, observationsOf(key, response), response);
  return true;
}

/** True if a response has the requested bytes of the test data that its `CONTENT_HEADER` names. */
export function isIntact(response: Response, { method, range }: ReadOptions = {}): boolean {
  const content = headerOf(response, CONTENT_HEADER);
  if (!isContent(content)) return false;
  if (method === 'HEAD') return Number(headerOf(response, 'content-length')) === sizeOf(content);
  return response.body.equals(bytesOf(content).subarray(...(range ?? [])));
}

function observationsOf(key: KeyModel, response: Response): Observation[] {
  if (MISSING_CODES.includes(response.code)) return [];
  if (MARKER_CODES.includes(response.code)) return [{ isMarker: true }];
  const observation = {
    id: headerOf(response, 'x-amz-version-id') || NULL_ID,
    etag: unquoted(headerOf(response, 'etag')),
    content: headerOf(response, CONTENT_HEADER),
    ...(key.bucket.hasObjectLock && { lock: parseLock(response) }),
  };
  return [observation];
}

/** Reads all pages of a listing, by default of versions. Returns null when one has failed. */
export async function list(
  client: Client,
  bucket: BucketModel,
  options: Partial<Omit<ListRequest, 'delimiter'>> = {},
): Promise<readonly ListedVersion[] | null> {
  const request = { operation: 'ListObjectVersions' as const, prefix: '', ...options };
  const fromMs = client.model.now();
  const entries: ListedVersion[] = [];
  const splitKeys: string[] = [];
  let cursor: ListCursor | null = null;
  do {
    const query = listQuery(request, cursor);
    const response = await client.send({ method: 'GET', bucket, query, principal: 'reader' });
    if (response === null) return null;
    const page = parseListPage(response.body);
    entries.push(...page.entries);
    cursor = page.next;
    if (cursor?.key !== undefined) splitKeys.push(cursor.key);
  } while (cursor !== null);
  const hasVersions = request.operation === 'ListObjectVersions';
  const period = { fromMs, toMs: client.model.now() };
  bucket.observe({ prefix: request.prefix, hasVersions, splitKeys, entries, ...period });
  // The consistency check may skip a key whose versions span pages, so list it again on its own.
  for (const prefix of hasVersions && options.limit === undefined ? splitKeys : [])
    if ((await list(client, bucket, { prefix })) === null) return null;
  return entries;
}
