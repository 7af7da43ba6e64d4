/** Requests that change a key. Each attempt is one operation in the model. */
import { hash } from 'node:crypto';

import { elementsOf, textOf, unquoted } from '@azimuth/s3-protocol';

import type { BucketModel } from '../model/bucket-model';
import { bytesOf } from '../model/content';
import type { Content } from '../model/content';
import type { KeyModel, KnownVersion, Outcome } from '../model/key-model';
import { NULL_ID } from '../model/key-specification';
import type { KeyInput, Put, VersionChange } from '../model/key-specification';
import { headerOf } from './client';
import type { Client, Failure, Request, Response } from './client';
import { conditionHeaders, copySourceHeaders, creationHeaders } from './object-headers';

export interface CopySource {
  readonly key: KeyModel;
  readonly version: KnownVersion & { readonly content: Content };
}

/** What each expected error code of a request means for its key. */
type Errors = Readonly<Record<string, Outcome>>;

/** The errors of a copy whose source was replaced or deleted. */
export const SOURCE_ERRORS: Errors = {
  PreconditionFailed: 'rejected',
  NoSuchKey: 'rejected',
  NoSuchVersion: 'rejected',
  NoSuchBucket: 'rejected',
};
const REFUSED = { result: 'refused' } as const;
const MISSING = { result: 'missing' } as const;
const BYPASS = { 'x-amz-bypass-governance-retention': 'true' };

/** The errors that a write may get because of its condition, its retention or a quota. */
export function errorsOf({ bucket }: KeyModel, { ifEtag, lock }: Partial<Put>): Errors {
  return {
    // Always allow quota errors, because concurrent writes may have reserved the remaining quota.
    ...(bucket.name === 'limited' && { QuotaExceeded: 'rejected', SlowDown: 'unknown' }),
    // The retention date may already have passed on the server's clock (O-9).
    ...(lock?.retention && { InvalidArgument: 'rejected' }),
    ...(ifEtag !== undefined && {
      PreconditionFailed: REFUSED,
      NoSuchKey: REFUSED,
      ConditionalRequestConflict: 'rejected',
    }),
  };
}

/** Translates the result of a request for the model. */
export function outcomeOf(input: KeyInput, result: Response | Failure, errors: Errors): Outcome {
  if (typeof result === 'string') return result;
  if (result.code !== '') return errors[result.code] ?? 'unknown';
  const id = headerOf(result, 'x-amz-version-id');
  if (input.kind !== 'put') return deletionOf(input, id);
  const etag = unquoted(headerOf(result, 'etag') || textOf(result.body.toString(), 'ETag'));
  return { result: 'ok', versions: [{ id: id || NULL_ID, etag, content: input.content }] };
}

function deletionOf({ kind }: KeyInput, markerId: string): Outcome {
  if (kind !== 'delete') return { result: 'ok' };
  return { result: 'ok', versions: markerId === '' ? [] : [{ id: markerId, isMarker: true }] };
}

/** Sends a write or delete, adding each attempt to the key's history. True if acknowledged. */
async function mutate(
  client: Client,
  key: KeyModel,
  input: KeyInput,
  { errors, ...request }: Omit<Request, 'bucket'> & { readonly errors: Errors },
): Promise<boolean> {
  const response = await client.send({
    ...request,
    bucket: key.bucket,
    key: key.name,
    expected: Object.keys(errors),
    onAttempt: () => {
      const settle = key.begin(input);
      return (result) => settle(outcomeOf(input, result, errors));
    },
  });
  return response?.code === '';
}

export function putObject(client: Client, key: KeyModel, put: Put): Promise<boolean> {
  const body = bytesOf(put.content);
  const input = { ...put, etag: key.encryption === 'SSE-S3' ? hash('md5', body) : null };
  const headers = { ...creationHeaders(key, put), ...conditionHeaders(put) };
  return mutate(client, key, input, { method: 'PUT', headers, body, errors: errorsOf(key, put) });
}

/** Sends CopyObject. `put` must be unconditional, or a 412 could mean source or target. */
export function copyObject(
  client: Client,
  key: KeyModel,
  put: Put,
  source: CopySource,
): Promise<boolean> {
  const headers = {
    ...creationHeaders(key, put),
    ...copySourceHeaders(source.key, source.version),
    'x-amz-metadata-directive': 'REPLACE',
  };
  const errors = { ...errorsOf(key, put), ...SOURCE_ERRORS };
  return mutate(client, key, put, { method: 'PUT', headers, errors, reads: source.key });
}

export function deleteObject(client: Client, key: KeyModel, ifEtag?: string): Promise<boolean> {
  const [headers, errors] = [conditionHeaders({ ifEtag }), errorsOf(key, { ifEtag })];
  return mutate(client, key, { kind: 'delete', ifEtag }, { method: 'DELETE', headers, errors });
}

/** Deletes a version, or changes its lock. */
export function changeVersion(
  client: Client,
  key: KeyModel,
  change: VersionChange,
): Promise<boolean> {
  const caller = change.kind === 'hold' ? {} : chooseCaller(client, key, change.bypass);
  // AccessDenied normally means that the version is locked (`REFUSED`). The user `clerk` lacks the
  // bypass permission and may be denied without a lock, so it only means no effect (`rejected`).
  const denial = caller.principal === 'clerk' ? 'rejected' : REFUSED;
  const errors: Errors = { AccessDenied: denial, NoSuchVersion: MISSING, NoSuchKey: MISSING };
  const versionId = change.id;
  if (change.kind === 'hold') {
    const status = change.isOn ? 'ON' : 'OFF';
    const body = Buffer.from(`<LegalHold><Status>${status}</Status></LegalHold>`);
    const query = { versionId, 'legal-hold': '' };
    return mutate(client, key, change, { method: 'PUT', query, body, errors });
  }
  if (change.kind === 'delete-version')
    return mutate(client, key, change, {
      method: 'DELETE',
      query: { versionId },
      errors,
      ...caller,
    });
  const { mode, untilWallMs } = change.retention;
  const date = `<RetainUntilDate>${new Date(untilWallMs).toISOString()}</RetainUntilDate>`;
  return mutate(client, key, change, {
    method: 'PUT',
    query: { versionId, retention: '' },
    body: Buffer.from(`<Retention><Mode>${mode}</Mode>${date}</Retention>`),
    errors: { ...errors, InvalidArgument: 'rejected' },
    ...caller,
  });
}

/**
 * Picks a request's user and headers. Overriding GOVERNANCE retention takes both a permission and
 * `x-amz-bypass-governance-retention` (O-12). The result has both only if `bypass` is true.
 */
function chooseCaller(
  client: Client,
  { bucket }: KeyModel,
  bypass: boolean,
): Pick<Request, 'principal' | 'headers'> {
  if (!bucket.hasObjectLock) return {};
  if (!bypass && client.chance(0.3)) return { principal: 'clerk', headers: BYPASS };
  return { principal: client.pick(['writer', 'root']), headers: bypass ? BYPASS : {} };
}

/** Sends DeleteObjects, overriding GOVERNANCE retention. True if all targets were deleted. */
export async function deleteObjects(
  client: Client,
  bucket: BucketModel,
  targets: readonly { readonly key: string; readonly versionId?: string | undefined }[],
): Promise<boolean> {
  const objects = targets.map(({ key, versionId }) => {
    const version = versionId === undefined ? '' : `<VersionId>${versionId}</VersionId>`;
    return `<Object><Key>${escaped(key)}</Key>${version}</Object>`;
  });
  const onAttempt: Request['onAttempt'] = () => {
    const settlers = targets.map(({ key, versionId: id }) => {
      const input: KeyInput =
        id === undefined ? { kind: 'delete' } : { kind: 'delete-version', id, bypass: true };
      const settle = bucket.keys.get(key)?.begin(input);
      return (result: Response | Failure) => settle?.(batchOutcomeOf(key, input, result));
    });
    return (result) => settlers.forEach((settle) => settle(result));
  };
  const response = await client.send({
    method: 'POST',
    bucket,
    query: { delete: '' },
    body: Buffer.from(`<Delete>${objects.join('')}</Delete>`),
    ...(bucket.hasObjectLock && { headers: BYPASS, expected: ['AccessDenied'] }),
    onAttempt,
  });
  return response?.code === '';
}

function batchOutcomeOf(key: string, input: KeyInput, result: Response | Failure): Outcome {
  if (typeof result === 'string') return result;
  const entry = elementsOf(result.body.toString(), 'Deleted', 'Error').find(
    ({ content }) =>
      textOf(content, 'Key') === escaped(key) &&
      (input.kind !== 'delete-version' || textOf(content, 'VersionId') === input.id),
  );
  if (entry?.name === 'Deleted')
    return deletionOf(input, textOf(entry.content, 'DeleteMarkerVersionId'));
  return textOf(entry?.content ?? '', 'Code') === 'AccessDenied' ? REFUSED : 'unknown';
}

function escaped(key: string): string {
  return key.replaceAll('&', '&amp;');
}
