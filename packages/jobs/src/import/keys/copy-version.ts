/** Copies one version. Nothing becomes visible unless its length and its digests are right. */
import { hash } from 'node:crypto';

import { listingGroupOf, overIndexGroups } from '@azimuth/cluster-client';
import { mapLimited, sumOf } from '@azimuth/common';
import {
  abortUpload,
  actorOf,
  commitVersion,
  contentOf,
  multipartChecksum,
  multipartEtag,
  PART_SIZE_BYTES_MIN,
  prepareVersion,
  storePart,
  storeVersion,
  trackingFor,
} from '@azimuth/objects';
import type { CompletedPart, NewVersion, ObjectLocation } from '@azimuth/objects';
import { CHECKSUM_ALGORITHMS, isNumericVersionId, storesNumericIds } from '@azimuth/records';
import type { StoredChecksum, UploadRecord } from '@azimuth/records';
import { INTELLIGENT_TIERING, spreadOf, STORAGE_CLASSES } from '@azimuth/s3-protocol';
import type { ByteRange } from '@azimuth/s3-protocol';

import type { BucketWork } from '../import-context';
import type { SourceEntry } from '../source/source-listing';
import { headerOf, SourceError } from '../source/source-store';
import type { SourceHeaders } from '../source/source-store';
import {
  attributesIn,
  callFor,
  headVersion,
  idOf,
  readVersion,
  requireSameEtag,
} from '../source/source-version';
import type { Addition } from './plan-key';

/** Prefix of the import's multipart upload ids. The S3 API rejects them, as they are not hex. */
export const UPLOAD_PREFIX = 'import-';
const PART_BYTES_MAX = 5 * 1024 ** 3;
const OWN_PART_BYTES_MIN = 64 * 1024 ** 2;
const PARTS_MAX = 10_000;
const PARTS_IN_PARALLEL = 4;
const PAGE_LENGTH = 1_000;

/**
 * Copies one version from the import source.
 * @throws SourceError; StoreError PRECONDITION_FAILED if the key has changed in this cluster
 */
export async function copyVersion(
  work: BucketWork,
  location: ObjectLocation,
  addition: Addition,
): Promise<void> {
  const { entry } = addition;
  if (isNumericVersionId(entry.versionId) && !storesNumericIds(work.context.view.map().settings))
    throw new SourceError('its id can be stored once all metadata nodes are upgraded');
  const partsCount = Number(/^[0-9a-f]{32}-(\d+)$/.exec(entry.etag)?.[1] ?? 0);
  if (entry.isDeleteMarker) await putMarker(work, location, addition);
  else if (partsCount > 0 || entry.sizeBytes > PART_BYTES_MAX)
    await copyInParts(work, location, addition, partsCount);
  else
    await work.link.transfer(work.there, entry.sizeBytes, () =>
      copyWhole(work, location, addition),
    );
}

async function putMarker(
  { context, bucket, caller: { principal, signal } }: BucketWork,
  { group, address }: ObjectLocation,
  { origin }: Addition,
): Promise<void> {
  const { versioning, owner } = bucket;
  const args = {
    ...{ ...address, versioning, owner, versionId: null, precondition: null },
    marker: { imported: origin },
    ...actorOf(bucket, principal, context, true),
    ...trackingFor(bucket, principal, context),
  };
  await context.metadata.index(group, 'DeleteVersion', args, { signal });
}

function copyWhole(work: BucketWork, location: ObjectLocation, addition: Addition) {
  const { there, link, caller, context } = work;
  const { entry } = addition;
  return readVersion(there, entry, null, async (body, headers) => {
    const checksum = checksumIn(headers);
    const algorithm = checksum?.type === 'FULL_OBJECT' ? checksum.algorithm : null;
    const source = {
      ...contentOf(link.rateLimited(body, caller.signal), entry.sizeBytes),
      check(digests: ReadonlyMap<string, Buffer>) {
        if (/^[0-9a-f]{32}$/.test(entry.etag))
          requireEtag(work, entry, headers, digests.get('MD5')?.toString('hex'));
        if (algorithm !== null)
          requireChecksum(checksum, digests.get(algorithm)?.toString('base64'));
      },
    };
    const version = await newVersionOf(work, addition, headers);
    const intent = { ...version, source, algorithm, precondition: null };
    await storeVersion(location, intent, caller, context);
  });
}

/** Copies a version with the source's part boundaries. A retry resumes the earlier upload. */
async function copyInParts(
  work: BucketWork,
  location: ObjectLocation,
  addition: Addition,
  partsCount: number,
): Promise<void> {
  const { there, caller, context } = work;
  const { entry } = addition;
  const headers = (await headVersion(there, entry.key, idOf(entry)))?.headers ?? {};
  requireSameEtag(headers, entry);
  const sizes = await partSizesOf(work, entry, partsCount);
  if (sizes === null) work.remarks.add('versions with unknown part sizes have other parts here');
  const checksum = sizes === null ? null : checksumIn(headers);
  const version = await newVersionOf(work, addition, headers);
  const ranges = rangesOf(sizes ?? ownPartSizes(entry.sizeBytes));
  const upload = await openUpload(work, location, { version, checksum, entry, ranges });
  const parts = await storeParts(work, location, upload, { entry, ranges });
  const bytes = { etag: multipartEtag(parts), checksum: await multipartChecksum(upload, parts) };
  try {
    if (sizes !== null) requireEtag(work, entry, headers, bytes.etag);
    if (checksum !== null) requireChecksum(checksum, bytes.checksum?.value);
  } catch (error) {
    await abortUpload(location, upload.uploadId, context);
    throw error;
  }
  const { key, uploadId, storageClass, encryption } = upload;
  const attributes = { ...version.attributes, storageClass, ...(encryption && { encryption }) };
  const draft = { key, sizeBytes: entry.sizeBytes, ...bytes, ...attributes };
  const named = { uploadId, parts: parts.map(({ partNumber, etag }) => ({ partNumber, etag })) };
  await commitVersion({ location, draft, precondition: null }, caller, context, (args) =>
    context.metadata.index(location.group, 'CompleteUpload', { ...args, ...named }, caller),
  );
}

interface Layout {
  readonly entry: SourceEntry;
  readonly ranges: readonly ByteRange[];
}

async function openUpload(
  { context, caller }: BucketWork,
  location: ObjectLocation,
  wanted: Layout & { readonly version: NewVersion; readonly checksum: StoredChecksum | null },
): Promise<UploadRecord> {
  const { version, checksum, entry, ranges } = wanted;
  const { group, address } = location;
  const name = JSON.stringify([entry.versionId, entry.etag, checksum, ranges]);
  const prefix = UPLOAD_PREFIX + hash('sha256', name).slice(0, 24);
  const { metadata, view } = context;
  const query = { bucketId: address.bucketId, prefix: address.key, after: null, limit: 100 };
  const { uploads } = await overIndexGroups(view, () =>
    metadata.queryIndex(listingGroupOf(address, view.map()), 'ListUploads', query, caller),
  );
  const begun = uploads.find(
    ({ key, uploadId }) => key === address.key && uploadId.startsWith(prefix),
  );
  if (begun !== undefined) return begun;
  const upload = {
    ...address,
    ...(await prepareVersion(location, version, caller, context)).attributes,
    uploadId: prefix + context.random.bytes(6).toString('hex'),
    checksumAlgorithm: checksum?.algorithm ?? null,
    checksumType: checksum?.type ?? null,
  };
  return metadata.index(group, 'CreateUpload', { upload }, caller);
}

async function storeParts(
  { context, caller, there, link }: BucketWork,
  location: ObjectLocation,
  upload: UploadRecord,
  { entry, ranges }: Layout,
): Promise<CompletedPart[]> {
  const stored = new Map<number, CompletedPart>();
  for (let afterPartNumber = 0; afterPartNumber < ranges.length; afterPartNumber += PAGE_LENGTH) {
    const { uploadId } = upload;
    const query = { ...location.address, uploadId, afterPartNumber, limit: PAGE_LENGTH };
    const page = await context.metadata.queryIndex(location.group, 'ListParts', query, caller);
    for (const part of page?.parts ?? []) stored.set(part.partNumber, part);
  }
  const copyPart = (range: ByteRange, partNumber: number) =>
    readVersion(there, entry, range, async (body) => {
      const sizeBytes = range.to - range.from;
      const source = contentOf(link.rateLimited(body, caller.signal), sizeBytes);
      const part = { upload, partNumber, source, algorithm: upload.checksumAlgorithm };
      const digests = await storePart(location, { ...part, customerKey: null }, caller, context);
      return { ...digests, partNumber, sizeBytes };
    });
  return mapLimited(ranges, PARTS_IN_PARALLEL, async (range, at) => {
    const copy = () => copyPart(range, at + 1);
    return stored.get(at + 1) ?? link.transfer(there, range.to - range.from, copy);
  });
}

/**
 * The source's part sizes; null if unknown, as in MinIO when part numbers have gaps. MinIO's
 * GetObjectAttributes is no help: it reports sizes after encryption and compression.
 */
async function partSizesOf({ there }: BucketWork, entry: SourceEntry, partsCount: number) {
  if (partsCount === 0 || partsCount > PARTS_MAX) return null;
  const numbers = Array.from({ length: partsCount }, (_, at) => String(at + 1));
  try {
    const sizes = await mapLimited(numbers, PARTS_IN_PARALLEL, async (partNumber) => {
      const call = { ...callFor(there, entry, { partNumber }), method: 'HEAD' } as const;
      const { headers } = await there.source.send(call, there.signal);
      return Number(headerOf(headers, 'content-length'));
    });
    const isPart = (size: number, at: number): boolean =>
      size <= PART_BYTES_MAX && (size >= PART_SIZE_BYTES_MIN || at === partsCount - 1);
    return sizes.every(isPart) && sumOf(sizes) === entry.sizeBytes ? sizes : null;
  } catch (error) {
    if (error instanceof SourceError && [400, 416, 501].includes(error.status)) return null;
    throw error;
  }
}

function ownPartSizes(sizeBytes: number): number[] {
  const partBytes = Math.max(OWN_PART_BYTES_MIN, Math.ceil(sizeBytes / PARTS_MAX));
  const length = Math.max(1, Math.ceil(sizeBytes / partBytes));
  return Array.from({ length }, (_, at) => Math.min(partBytes, sizeBytes - at * partBytes));
}

function rangesOf(sizes: readonly number[]): ByteRange[] {
  let to = 0;
  return sizes.map((size) => ({ from: to, to: (to += size) }));
}

async function newVersionOf(
  { there, bucket, remarks }: BucketWork,
  { entry, origin }: Addition,
  headers: SourceHeaders,
): Promise<NewVersion> {
  const named = headerOf(headers, 'x-amz-storage-class');
  const storageClass = named !== undefined && isPlainClass(named) ? named : null;
  if (named !== undefined && storageClass === null)
    remarks.add(`versions of the storage class ${named.slice(0, 64)} have the default class here`);
  if (usesKms(headers)) remarks.add('versions with SSE-KMS have the encryption of the bucket here');
  if (Object.keys(headers).some((name) => name.startsWith('x-minio-meta-')))
    remarks.add('headers that begin with x-minio-meta- are left out');
  const isEncrypted = headerOf(headers, 'x-amz-server-side-encryption') !== undefined;
  const hasDefault = 'encryption' in bucket.configurations;
  return {
    attributes: {
      ...(await attributesIn(there, { entry, headers })),
      ...{ storageClass, owner: bucket.owner, acl: null },
      ...{ imported: origin, foreignEtag: entry.etag },
    },
    encryption: isEncrypted && !hasDefault ? { mode: 'SSE-S3' } : undefined,
    etagKey: null,
  };
}

/** True for a storage class that an import preserves: neither an archive nor single-zone. */
function isPlainClass(name: string): boolean {
  const isArchive = ['GLACIER', 'DEEP_ARCHIVE', INTELLIGENT_TIERING].includes(name);
  return STORAGE_CLASSES.has(name) && !isArchive && spreadOf(name) !== 'one-zone';
}

function usesKms(headers: SourceHeaders): boolean {
  return headerOf(headers, 'x-amz-server-side-encryption')?.startsWith('aws:kms') === true;
}

/** Verifies the computed ETag, except under SSE-KMS, where it is not the content's MD5. */
function requireEtag(
  { link }: BucketWork,
  entry: SourceEntry,
  headers: SourceHeaders,
  computed: string | undefined,
): void {
  if (computed === entry.etag || usesKms(headers) || !link.record.checksEtags) return;
  throw new SourceError('the bytes that the source sent do not match its ETag');
}

function requireChecksum(told: StoredChecksum | null, computed: string | undefined): void {
  if (told?.value !== computed)
    throw new SourceError('the bytes that the source sent do not match its checksum');
}

function checksumIn(headers: SourceHeaders): StoredChecksum | null {
  for (const algorithm of CHECKSUM_ALGORITHMS) {
    const value = headerOf(headers, `x-amz-checksum-${algorithm.toLowerCase()}`);
    if (value === undefined) continue;
    const isComposite = /-\d+$/.test(value);
    // Some stores omit a composite checksum's `-N` suffix, so it looks like a full-object one. So
    // ignore a multipart object's checksum unless the suffix or a header states its type.
    const isClear = isComposite || headerOf(headers, 'x-amz-checksum-type') === 'FULL_OBJECT';
    if (!isClear && headerOf(headers, 'etag')?.includes('-') === true) return null;
    return { algorithm, value, type: isComposite ? 'COMPOSITE' : 'FULL_OBJECT' };
  }
  return null;
}
