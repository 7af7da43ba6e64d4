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
import { atTime, requirePast } from './past-time';
import type { S3Request } from './request';

export const GROUPS_IN_FLIGHT_MAX = 8;
/** An account id or a canonical id. */
const OWNER_ID = /^(?:[0-9]{12}|[0-9a-f]{64})$/;

/**
 * The bucket of the request.
 *
 * @throws S3Error NoSuchBucket; AccessDenied when `x-amz-expected-bucket-owner` names an account
 *   that is not the owner, or when the requester pays and the request does not accept that;
 *   InvalidBucketOwnerAWSAccountID when the name cannot be an account.
 */
export async function requireBucket(
  request: S3Request,
  context: OperationContext,
): Promise<BucketRecord> {
  const name = required(request.bucket, 'bucket name');
  const expectedOwner = request.headers.get('x-amz-expected-bucket-owner');
  return requireBucketNamed(name, expectedOwner, request, context);
}

/** As `requireBucket`, for a bucket that is not named by the path, such as the source of a copy. */
export async function requireBucketNamed(
  name: string,
  expectedOwner: string | undefined,
  request: S3Request,
  context: OperationContext,
): Promise<BucketRecord> {
  if (expectedOwner !== undefined && !OWNER_ID.test(expectedOwner)) {
    throw new S3Error('InvalidBucketOwnerAWSAccountID');
  }
  // Use the record that access was decided on. A second look-up could return another bucket.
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

/** After the name of the old store has moved to this cluster, each read would ask itself. */
function refuseOwnImport({ headers }: S3Request, { view }: OperationContext): void {
  if (headers.get('user-agent') !== importUserAgent(view.map().settings.clusterId)) return;
  const message = 'The endpoint of the import leads to the cluster that imports.';
  throw new S3Error('ServiceUnavailable', {}, { message });
}

/**
 * Checks requests to a bucket whose requester pays. Anybody but the owner must say in the request
 * that they accept this. Azimuth bills nothing, but it asks for the same header and answers as AWS
 * does.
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

/** The location of the object that a request reads. */
export async function requireObject(
  request: S3Request,
  context: OperationContext,
): Promise<ObjectLocation> {
  const key = required(request.key, 'object key');
  checkKeyLength(key);
  const bucket = await requireBucket(request, context);
  const named = { header: AT_HEADER, versionId: request.query.get('versionId') ?? null } as const;
  return atTime(locateObject(bucket, key, context), requirePast(bucket, request, named, context));
}

/** The location of the object that a request writes. */
export async function requireWritableObject(
  request: S3Request,
  context: OperationContext,
): Promise<ObjectLocation> {
  await requireWrites(request, context);
  return requireObject(request, context);
}

/** Asks every index group of the cluster, a few at a time. */
export function inEachGroup<Answer>(
  { view }: OperationContext,
  ask: (group: string) => Promise<Answer>,
): Promise<Answer[]> {
  return overIndexGroups(view, (groups) => mapLimited(groups, GROUPS_IN_FLIGHT_MAX, ask));
}

/**
 * The header with the id of the version that an upload created. Suspended buckets do not send it
 * (V-24).
 */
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

/** Returns the answer with the headers that tell its requester of a charge. */
export function charged(answer: S3Response, request: S3Request): S3Response {
  const more = chargedHeaders(request.bucketRecord, request);
  return more === null ? answer : { ...answer, headers: { ...answer.headers, ...more } };
}
