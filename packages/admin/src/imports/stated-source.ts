/** The source as an operator names it, and what belongs to it as a whole. */
import { invalidArgument, StoreError } from '@azimuth/common';
import type { ImportNote } from '@azimuth/iam';
import { headerOf, SourceError, SourceStore } from '@azimuth/jobs';
import type { SourceRecord } from '@azimuth/jobs';
import * as z from 'zod';

import { text } from '../operation';
import type { Call, Fields } from '../operation';
import { parseEndpoint } from '../regions/target-operations';

/** Empty for all buckets. */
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
  /** Only MinIO has them. Default: true for all buckets, false for named ones. */
  identities: z.boolean().optional(),
};

/** Connects, and finds out whether it is MinIO. */
export async function connectSource(call: Call, stated: Fields<typeof STATED_SOURCE>) {
  const { region, accessKey, secretKey } = stated;
  const endpoint = parseEndpoint(stated.endpoint);
  const { clusterId } = call.view.map().settings;
  const open = (isMinio: boolean): SourceStore =>
    new SourceStore({ url: endpoint, region, accessKey, secretKey, isMinio, clusterId }, call);
  // A proxy may replace the header `server`, but the refusal of a HEAD also has one of MinIO's own.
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

/** Runs `work`, and closes the source. @throws StoreError PRECONDITION_FAILED when that fails */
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

/** What no pass can see. */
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
