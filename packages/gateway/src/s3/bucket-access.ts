import { overIndexGroups } from '@azimuth/cluster-client';
import { mapLimited, required } from '@azimuth/common';
import { importUserAgent } from '@azimuth/jobs';
import { isOwnedBy, isVersioned, locateObject, requireWrites } from '@azimuth/objects';
import type { ObjectLocation } from '@azimuth/objects';
import type { BucketRecord } from '@azimuth/records';
import {
  AT_HEADER,
  checkKeyLength,
  isImporting,
  paysForRequests,
  S3Error,
} from '@azimuth/s3-protocol';
import type { S3Response } from '@azimuth/s3-protocol';

import type { OperationContext } from './operation';
import { atTime, requirePointInTime } from './point-in-time';
import type { S3Request } from './request';

export const GROUPS_IN_FLIGHT_MAX = 8;
/** An account id or a canonical id. */
const OWNER_ID = /^(?:[0-9]{12}|[0-9a-f]{64})$/;

/**
 * Returns the request's bucket, after the expected owner and Requester Pays checks.
 *
 * @throws S3Error NoSuchBucket; AccessDenied when `x-amz-expected-bucket-owner` does not match or
 *   Requester Pays is not acknowledged; InvalidBucketOwnerAWSAccountID for a malformed account id.
 */
export async function requireBucket(
  request: S3Request,
  context: OperationContext,
): Promise<BucketRecord> {
  const name = required(request.bucket, 'bucket name');
  const expectedOwner = request.headers.get('x-amz-expected-bucket-owner');
  return requireBucketNamed(name, expectedOwner, request, context);
}

/** Looks up a bucket by name, and checks its expected owner and Requester Pays. */
export async function requireBucketNamed(
  name: string,
  expectedOwner: string | undefined,
  request: S3Request,
  context: OperationContext,
): Promise<BucketRecord> {
  if (expectedOwner !== undefined && !OWNER_ID.test(expectedOwner)) {
    throw new S3Error('InvalidBucketOwnerAWSAccountID');
  }
  // Reuse the record that was authorized. A second lookup could return a recreated bucket.
  const bucket =
    name === request.bucket
      ? request.bucketRecord
      : await context.view.bucket(name, request.signal);
  if (bucket === null) throw new S3Error('NoSuchBucket', { BucketName: name });
  if (expectedOwner !== undefined && !isOwnedBy(bucket, expectedOwner, context.accounts)) {
    throw new S3Error('AccessDenied');
  }
  requirePayer(bucket, request);
  if (isImporting(bucket)) refuseOwnImport(request, context);
  return bucket;
}

/**
 * Rejects requests from this cluster's own bucket import. If the DNS name of the store being
 * imported is repointed to this cluster, they would loop forever.
 */
function refuseOwnImport({ headers }: S3Request, { view }: OperationContext): void {
  if (headers.get('user-agent') !== importUserAgent(view.map().settings.clusterId)) return;
  const message = 'The import source endpoint points to the importing cluster itself.';
  throw new S3Error('ServiceUnavailable', {}, { message });
}

/**
 * Enforces Requester Pays: anybody but the owner must send `x-amz-request-payer`. Azimuth bills
 * nothing, but requires the same header as AWS.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/RequesterPaysBuckets.html
 */
function requirePayer(bucket: BucketRecord, { principal, headers }: S3Request): void {
  if (!paysForRequests(bucket, principal.canonicalId)) return;
  const isAware = headers.get('x-amz-request-payer') === 'requester';
  if (principal.kind === 'anonymous' || !isAware) throw new S3Error('AccessDenied');
}

/** The `x-amz-request-charged` header, when the requester pays and does not own the bucket. */
export function chargedHeaders(
  bucket: BucketRecord | null,
  { principal }: Pick<S3Request, 'principal'>,
): Readonly<Record<string, string>> | null {
  const isCharged = bucket !== null && paysForRequests(bucket, principal.canonicalId);
  return isCharged ? { 'x-amz-request-charged': 'requester' } : null;
}

/** Resolves a request's bucket, key and index group, and the time of a point-in-time read. */
export async function requireObject(
  request: S3Request,
  context: OperationContext,
): Promise<ObjectLocation> {
  const key = required(request.key, 'object key');
  checkKeyLength(key);
  const bucket = await requireBucket(request, context);
  const named = { header: AT_HEADER, versionId: request.query.get('versionId') ?? null } as const;
  return atTime(
    locateObject(bucket, key, context),
    requirePointInTime(bucket, request, named, context),
  );
}

/** Like `requireObject`, but first rejects writes on a stale gateway or in a passive region. */
export async function requireWritableObject(
  request: S3Request,
  context: OperationContext,
): Promise<ObjectLocation> {
  await requireWrites(request, context);
  return requireObject(request, context);
}

/** Runs a call against every index group, with bounded concurrency. */
export function inEachGroup<Result>(
  { view }: OperationContext,
  call: (group: string) => Promise<Result>,
): Promise<Result[]> {
  return overIndexGroups(view, (groups) => mapLimited(groups, GROUPS_IN_FLIGHT_MAX, call));
}

/** Returns an upload's `x-amz-version-id` header, only if versioning is enabled (V-24). */
export function uploadedVersion(
  { versioning }: BucketRecord,
  versionId: string,
): Readonly<Record<string, string>> {
  return versioning === 'enabled' ? { 'x-amz-version-id': versionId } : {};
}

/** A header with the id of a version. Buckets that never had versioning do not send it (V-2). */
export function versionIdHeader(
  bucket: BucketRecord,
  versionId: string,
  name = 'x-amz-version-id',
): Readonly<Record<string, string>> {
  return isVersioned(bucket) ? { [name]: versionId } : {};
}

/** Adds `x-amz-request-charged` to the response if the requester pays. */
export function charged(response: S3Response, request: S3Request): S3Response {
  const more = chargedHeaders(request.bucketRecord, request);
  return more === null ? response : { ...response, headers: { ...response.headers, ...more } };
}
