/** Helpers for the simulated operator: canary objects, and looking up the blobs of objects. */
import type { BlobExplanation } from '@azimuth/admin';
import { StoreError } from '@azimuth/common';
import { listBucket, parseBucketNames } from '@azimuth/s3-protocol';
import type { S3Call } from '@azimuth/s3-protocol';

import type { RegionAdmin } from './region-admin';

/** The bucket for the operator's canary objects. The workload does not use it. */
export const OWN_BUCKET = 'operator-canaries';
/** One body that is replicated, and one that is erasure-coded. */
const CANARY_SIZES_BYTES = [9_000, 140_000];

/** Repeats an idempotent S3 request until it succeeds. Returns the body of the response. */
export async function retryS3(admin: RegionAdmin, call: S3Call): Promise<Buffer> {
  let body: Buffer = Buffer.alloc(0);
  await admin.eventually(`${call.method} succeeds`, async () => {
    const response = await admin.s3(call);
    body = response?.body ?? body;
    return (response?.status ?? 500) < 300 || body.includes('BucketAlreadyOwnedByYou');
  });
  return body;
}

export async function writeCanaries(admin: RegionAdmin, prefix: string): Promise<void> {
  for (const sizeBytes of CANARY_SIZES_BYTES) {
    const path = `/${OWN_BUCKET}/${prefix}-${sizeBytes}`;
    await retryS3(admin, { method: 'PUT', path, body: Buffer.alloc(sizeBytes, path) });
  }
}

/** Deletes the canary objects, and returns the ids of their blobs, which are now garbage. */
export async function deleteCanaries(admin: RegionAdmin, prefix: string): Promise<string[]> {
  const blobIds: string[] = [];
  for (const key of CANARY_SIZES_BYTES.map((sizeBytes) => `${prefix}-${sizeBytes}`)) {
    blobIds.push(...(await blobsOf(admin, OWN_BUCKET, key)).map(({ blobId }) => blobId));
    await retryS3(admin, { method: 'DELETE', path: `/${OWN_BUCKET}/${key}` });
  }
  return blobIds;
}

/** The blobs of all versions that S3 lists. */
export async function referencedBlobs(admin: RegionAdmin) {
  const found: (BlobExplanation & { readonly object: string })[] = [];
  for (const bucket of parseBucketNames(await retryS3(admin, { method: 'GET', path: '/' }))) {
    const get = (query: string) => retryS3(admin, { method: 'GET', path: `/${bucket}`, query });
    for await (const { entries } of listBucket({ operation: 'ListObjectVersions' }, get)) {
      for (const { key, versionId } of entries.filter(({ sizeBytes }) => sizeBytes > 0)) {
        const object = `${admin.region.name} ${bucket}/${key} ${versionId}`;
        const blobs = await blobsOf(admin, bucket, key, versionId);
        found.push(...blobs.map((blob) => ({ ...blob, object })));
      }
    }
  }
  return found;
}

async function blobsOf(admin: RegionAdmin, bucket: string, key: string, versionId?: string) {
  let blobs: readonly BlobExplanation[] = [];
  await admin.eventually('ExplainObject succeeds', async () => {
    const result = await admin.attempt('ExplainObject', { bucket, key, versionId });
    if (result instanceof StoreError) return result.code === 'KEY_NOT_FOUND';
    ({ blobs } = result);
    return true;
  });
  return blobs;
}
