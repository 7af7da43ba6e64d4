/** Parses the operator's settings for the S3 store to import from, and connects to that store. */
import { invalidArgument, StoreError } from '@azimuth/common';
import type { ImportNote } from '@azimuth/iam';
import { headerOf, SourceError, SourceStore } from '@azimuth/jobs';
import type { SourceRecord } from '@azimuth/jobs';
import * as z from 'zod';

import { text } from '../operation';
import type { Call, Fields } from '../operation';
import { parseEndpoint } from '../regions/target-operations';

/** Input field that selects buckets by name. Empty means all buckets. */
export const bucketNames = z.array(z.string().max(255)).max(1_000).default([]);

export const STATED_SOURCE = {
  endpoint: text,
  region: z
    .string()
    .regex(/^[\w-]{1,64}$/)
    .default('us-east-1'),
  accessKey: z.string().regex(/^[!-~]{1,256}$/),
  secretKey: text.min(1),
  buckets: bucketNames,
  /** Whether to import users (MinIO only). Default: true unless `buckets` are named. */
  identities: z.boolean().optional(),
};

/** Connects to the import source, and detects whether it is MinIO. */
export async function connectSource(call: Call, stated: Fields<typeof STATED_SOURCE>) {
  const { region, accessKey, secretKey } = stated;
  const endpoint = parseEndpoint(stated.endpoint);
  const { clusterId } = call.view.map().settings;
  const open = (isMinio: boolean): SourceStore =>
    new SourceStore({ url: endpoint, region, accessKey, secretKey, isMinio, clusterId }, call);
  // Detect MinIO by its error header too, because a proxy may replace the `server` header.
  const headers = await using(open(false), (source) => source.probe(call.signal));
  const isMinio =
    'x-minio-error-code' in headers || headerOf(headers, 'server')?.startsWith('MinIO') === true;
  if (stated.identities === true && !isMinio)
    throw invalidArgument('only the users of MinIO can be imported, and this source is no MinIO');
  const takesIdentities = isMinio && (stated.identities ?? stated.buckets.length === 0);
  return {
    source: open(isMinio),
    found: { endpoint, region, accessKey, isMinio, takesIdentities },
  };
}

/** Runs `work`, then closes the source. @throws StoreError PRECONDITION_FAILED on source errors */
export async function using<Result>(
  source: SourceStore,
  work: (source: SourceStore) => Promise<Result>,
): Promise<Result> {
  try {
    return await work(source);
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
    throw refusal(error.message, 'check the endpoint, the region and the keys of the source');
  } finally {
    source.close();
  }
}

/** Warnings about data that an import cannot find, such as keys that the source never lists. */
export function blindSpotsOf(record: Pick<SourceRecord, 'isMinio' | 'hasKeyList'>): ImportNote[] {
  const advice = record.hasKeyList
    ? 'only those of `--keys-from` were found, so make that list after the last write there'
    : 'pass the keys on its drives to `azimuth import verify --keys-from`';
  const problem = record.isMinio
    ? `MinIO lists no key below another object, such as a/b below a; ${advice}`
    : 'users, their policies and the ACLs of objects are left out, and so are keys that it serves but never lists; pass those to `azimuth import verify --keys-from`';
  return [{ subject: 'the source', problem }];
}

export function refusal(reason: string, hint?: string): StoreError {
  return new StoreError('PRECONDITION_FAILED', { reason, ...(hint !== undefined && { hint }) });
}
