import { findVersion, storeVersion } from '@azimuth/objects';
import type { ObjectLocation, VersionIntent } from '@azimuth/objects';
import {
  COPY_SIZE_BYTES_MAX,
  copySourceTooLarge,
  invalidRequest,
  isoDate,
  parseCopySource,
  refuseVersionId,
  textElement,
  xmlDocument,
} from '@azimuth/s3-protocol';

import { requireWritableObject, versionIdHeader } from '../../bucket-access';
import { checksumElements, parseObjectAlgorithm } from '../../checksums/checksum-headers';
import { choosesEncryption, encryptionHeaders } from '../../headers/encryption-headers';
import { expirationHeaders } from '../../headers/lifecycle-headers';
import {
  checkAnnotationDirective,
  parseCopyDirective,
  quoteEtag,
} from '../../headers/object-headers';
import { parseWritePrecondition } from '../../headers/precondition';
import { parseAttributes, REDIRECT_HEADER, withMetadataOf } from '../../headers/version-attributes';
import type { GivenAttributes } from '../../headers/version-attributes';
import type { Operation, OperationContext } from '../../operation';
import type { S3Request } from '../../request';
import { copiedContent, copiedTags, COPY_KEEP_ALIVE_MS, requireCopySource } from './copied-version';
import type { CopiedVersion } from './copied-version';
import { newVersionOf } from './new-object';

/**
 * Delay until a slow copy into a versioned bucket sends its 200 status to keep the client waiting.
 * Those early headers lack the version id, so they are sent as late as a 30 s idle timeout allows.
 */
const VERSIONED_KEEP_ALIVE_MS = 25_000;

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_CopyObject.html */
export const copyObject: Operation = {
  name: 'CopyObject',

  async handle(request, context) {
    const { headers } = request;
    refuseVersionId(request.query);
    const source = parseCopySource(headers);
    const directive = parseCopyDirective(headers, 'metadata');
    const tagging = parseCopyDirective(headers, 'tagging');
    checkAnnotationDirective(headers);
    const given = parseAttributes(headers);
    const precondition = parseWritePrecondition(headers);
    const wantedChecksum = parseObjectAlgorithm(headers);
    const target = await requireWritableObject(request, context);

    const copied = await requireCopySource(source, request, context);
    const { version, location } = copied;
    const { head } = version;
    if (head.sizeBytes > COPY_SIZE_BYTES_MAX) throw copySourceTooLarge();
    const algorithm = wantedChecksum ?? head.checksum?.algorithm ?? null;
    const changes = directive === 'REPLACE' || algorithm !== (head.checksum?.algorithm ?? null);
    if (!changes) await refuseCopyToItself(copied, target, given, request, context);
    const attributes = {
      ...(directive === 'REPLACE' ? given : withMetadataOf(head, given)),
      // As in AWS, `x-amz-tagging` is used only with the directive REPLACE.
      tags: tagging === 'REPLACE' ? given.tags : await copiedTags(copied, target, request),
    };
    const ofSource = versionIdHeader(
      location.bucket,
      head.versionId,
      'x-amz-copy-source-version-id',
    );
    const delayMs =
      target.bucket.versioning === 'enabled' ? VERSIONED_KEEP_ALIVE_MS : COPY_KEEP_ALIVE_MS;
    const written: VersionIntent = {
      source: copiedContent(copied, { from: 0, to: head.sizeBytes }),
      ...newVersionOf(attributes, target, request, context),
      algorithm,
      precondition,
      onPrepared: (prepared) =>
        request.keepAlive?.({ ...ofSource, ...encryptionHeaders(prepared, headers) }, delayMs),
    };
    const stored = await storeVersion(target, written, request, context);
    const document = xmlDocument('CopyObjectResult', [
      textElement('LastModified', isoDate(stored.lastModifiedMs)),
      textElement('ETag', quoteEtag(stored.etag)),
      ...checksumElements(stored.checksum),
    ]);
    return {
      status: 200,
      headers: {
        ...versionIdHeader(target.bucket, stored.versionId),
        ...ofSource,
        ...expirationHeaders(target.bucket, stored, context),
        ...encryptionHeaders(stored, headers),
      },
      body: { kind: 'xml', document },
    };
  },
};

/** Rejects a no-op copy onto itself (V-20). Copying an older version is allowed, as a restore. */
async function refuseCopyToItself(
  { source, location, version }: CopiedVersion,
  target: ObjectLocation,
  given: GivenAttributes,
  request: S3Request,
  context: OperationContext,
): Promise<void> {
  const isSame = location.bucket.bucketId === target.bucket.bucketId && location.key === target.key;
  if (!isSame) return;
  const mode = version.head.encryption?.mode ?? 'SSE-S3';
  if (choosesEncryption(request.headers, target.bucket) || mode !== 'SSE-S3') return;
  if (given.headers[REDIRECT_HEADER] !== undefined) return;
  // A copy onto itself is allowed if it names a storage class, even the object's current one.
  if (given.storageClass !== null) return;
  if (source.versionId !== null || location.asOf !== undefined) {
    const current = await findVersion(target, { versionId: null }, request, context);
    if (current?.head.sequence !== version.head.sequence) return;
  }
  throw invalidRequest(
    'This copy request is illegal because it is trying to copy an object to itself without ' +
      "changing the object's metadata, storage class, website redirect location or encryption " +
      'attributes.',
  );
}
