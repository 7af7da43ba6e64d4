import type { RangeReader } from '@azimuth/cluster-client';
import { required } from '@azimuth/common';
import { IMPLIED, requestTagConditions } from '@azimuth/iam';
import {
  bucketTarget,
  contentOf,
  decisionOn,
  findVersion,
  locateObject,
  newObjectTarget,
  noteRead,
  notRestored,
  objectTarget,
  openContent,
  requireReading,
} from '@azimuth/objects';
import type { ContentSource, FoundVersion, ObjectLocation } from '@azimuth/objects';
import {
  COPY_SOURCE_AT_HEADER,
  copySourceNames,
  invalidRequest,
  needsRestore,
  preconditionFailed,
  S3Error,
} from '@azimuth/s3-protocol';
import type { ByteRange, CopySource, ObjectTags } from '@azimuth/s3-protocol';

import { requireBucketNamed } from '../../bucket-access';
import { parseCustomerKey, SOURCE_CUSTOMER } from '../../headers/encryption-headers';
import { evaluateReadConditions, parseReadConditions } from '../../headers/precondition';
import type { OperationContext } from '../../operation';
import { atTime, parsePointInTime, requirePointInTime } from '../../point-in-time';
import type { S3Request } from '../../request';
import { readTagsAction } from '../read/version-response';

export interface CopiedVersion {
  readonly source: CopySource;
  /** Reads a range of the version's plaintext. */
  readonly read: RangeReader;
  readonly version: FoundVersion;
  readonly location: ObjectLocation;
}

/**
 * Finds the version that CopyObject or UploadPartCopy copies, and checks its permissions (P-2) and
 * conditions.
 *
 * @throws S3Error NoSuchBucket, NoSuchKey, NoSuchVersion, InvalidRequest for a delete marker named
 *   by its version (V-19), PreconditionFailed, never 304 (C-4); AccessDenied, also for a missing
 *   source when the caller may not list its bucket (P-3).
 */
export async function requireCopySource(
  source: CopySource,
  request: S3Request,
  context: OperationContext,
): Promise<CopiedVersion> {
  const { headers, access } = request;
  const expectedOwner = headers.get('x-amz-source-expected-bucket-owner');
  const bucket = await requireBucketNamed(source.bucket, expectedOwner, request, context);
  const { versionId } = source;
  // Note the source for its bucket's access log, even if the copy is rejected.
  request.notes.others = [{ bucket: bucket.name, key: source.key, versionId }];
  const asOf = parsePointInTime(bucket, request, COPY_SOURCE_AT_HEADER);
  const location = atTime(locateObject(bucket, source.key, context), asOf);
  const version = await findReadable(location, versionId, request, context);
  const found =
    copyable(location, version) ?? (await findSpaced(location, source, request, context));
  if (found === null) {
    const isCurrent = versionId === null && asOf === undefined;
    const listing = isCurrent ? 's3:ListBucket' : 's3:ListBucketVersions';
    await access.require(listing, bucketTarget(location));
    throw notCopyable(source, version !== null);
  }

  const customerKey = parseCustomerKey(request, SOURCE_CUSTOMER);
  const read = await openContent(found.location, found.version, customerKey, request, context);
  const outcome = evaluateReadConditions(
    parseReadConditions(headers, 'x-amz-copy-source-'),
    found.version.head,
    context.clock.wallMs(),
  );
  if (outcome.kind !== 'proceed')
    throw preconditionFailed(`x-amz-copy-source-${outcome.condition}`);
  const { head } = found.version;
  if (needsRestore(head)) {
    throw request.query.has('uploadId')
      ? notRestored(head)
      : new S3Error('ObjectNotInActiveTierError');
  }
  context.onCopySource?.(bucket);
  await noteRead(found.location, head, context);
  return { source, read, ...found };
}

type LocatedVersion = Omit<CopiedVersion, 'source' | 'read'>;

function copyable(location: ObjectLocation, version: FoundVersion | null): LocatedVersion | null {
  return version === null || version.head.isDeleteMarker ? null : { version, location };
}

/** Authorizes and looks up a copy's source version. @throws S3Error AccessDenied */
async function findReadable(
  location: ObjectLocation,
  versionId: string | null,
  request: S3Request,
  context: OperationContext,
): Promise<FoundVersion | null> {
  const { access, signal } = request;
  const decision = decisionOn(() => location, { versionId, signal }, context);
  await requireReading(location, versionId, { access, decision });
  const find = () =>
    findVersion(location, { versionId, withBody: true }, { access, decision, signal }, context);
  if (location.asOf === undefined) return find();
  requirePointInTime(
    location.bucket,
    request,
    { header: COPY_SOURCE_AT_HEADER, versionId },
    context,
  );
  return find().catch(async (error: unknown) => {
    // Only a caller who may list versions may learn that this one is gone (P-3).
    if (error instanceof S3Error && error.code === 'NoSuchVersion')
      await access.require('s3:ListBucketVersions', bucketTarget(location));
    throw error;
  });
}

/** Retries a missing copy source with each `+` read as a space, as some clients encode it. */
async function findSpaced(
  { bucket, asOf }: ObjectLocation,
  { spacedKey, versionId }: CopySource,
  request: S3Request,
  context: OperationContext,
): Promise<LocatedVersion | null> {
  if (spacedKey === null) return null;
  const { access, bucketRecord, decision, key } = request;
  const target = locateObject(required(bucketRecord, 'bucket'), required(key, 'key'), context);
  // A policy may restrict the copy source, so authorize the write again for the new source key.
  const conditions = { 's3:x-amz-copy-source': copySourceNames(bucket.name, spacedKey) };
  await decision.require((object) =>
    access.require('s3:PutObject', objectTarget(target, null, object), conditions),
  );
  const location = atTime(locateObject(bucket, spacedKey, context), asOf);
  return copyable(location, await findReadable(location, versionId, request, context));
}

function notCopyable({ key, versionId }: CopySource, isDeleteMarker: boolean): S3Error {
  if (versionId === null) return new S3Error('NoSuchKey', { Key: key });
  if (!isDeleteMarker) return new S3Error('NoSuchVersion', { Key: key, VersionId: versionId });
  return invalidRequest(
    'The source of a copy request may not specifically refer to a delete marker by version id.',
  );
}

/** Wraps a byte range of the copy source as the content of a new version or part. */
export function copiedContent({ read }: CopiedVersion, range: ByteRange): ContentSource {
  return contentOf({ readInto: (sink) => read(range, sink) }, range.to - range.from);
}

/**
 * Returns the source's tags for a copy, which needs permission to both read and write them.
 *
 * @throws S3Error AccessDenied.
 */
export async function copiedTags(
  { source, version, location }: CopiedVersion,
  destination: ObjectLocation,
  { access }: S3Request,
): Promise<ObjectTags> {
  const { head } = version;
  const { tags } = head;
  if (Object.keys(tags).length === 0) return tags;
  const versionId = location.asOf === undefined ? source.versionId : head.versionId;
  const from = objectTarget(location, versionId, () => Promise.resolve(head));
  await access.require(readTagsAction(versionId), from, IMPLIED);
  const to = newObjectTarget(destination);
  await access.require('s3:PutObjectTagging', to, requestTagConditions(tags));
  return tags;
}

/** Delay after which a running copy sends its 200 status and keep-alive whitespace (G-22). */
export const COPY_KEEP_ALIVE_MS = 10_000;
