import { DEFAULT_CONTENT_TYPE } from '@azimuth/objects';
import type { Restore, VersionAttributes, VersionHead } from '@azimuth/records';
import {
  DEFAULT_STORAGE_CLASS,
  httpDate,
  isArchived,
  NO_TAGS,
  parseTaggingHeader,
  replicationStatus,
  S3Error,
  STORAGE_CLASSES,
} from '@azimuth/s3-protocol';
import type { Headers } from '@azimuth/s3-protocol';

import { nonEmpty, quoteEtag, STORED_HEADERS } from './object-headers';
import { parseUserMetadata, userMetadataHeaders } from './user-metadata';

export const REDIRECT_HEADER = 'x-amz-website-redirect-location';
const REDIRECT_BYTES_MAX = 2048;

/** The attributes that the headers of a request give to a new version or upload. */
export type GivenAttributes = Omit<VersionAttributes, 'owner' | 'acl' | 'storageClass'> & {
  /** The requested storage class, or null for the bucket default. */
  readonly storageClass: string | null;
};

/**
 * Reads the attributes of a new version or upload.
 *
 * @throws S3Error MetadataTooLarge, InvalidStorageClass, InvalidRedirectLocation, and the errors of
 *   `parseTaggingHeader`.
 */
export function parseAttributes(headers: Headers): GivenAttributes {
  return {
    headers: parseStoredHeaders(headers),
    userMetadata: parseUserMetadata(headers),
    storageClass: parseStorageClass(headers),
    tags: parseTaggingHeader(headers) ?? NO_TAGS,
  };
}

/**
 * The attributes of a copy that takes the metadata of its source. All other attributes, and the
 * redirect location, come from the headers of the request.
 */
export function withMetadataOf(source: VersionHead, given: GivenAttributes): GivenAttributes {
  const kept = Object.entries(source.headers).filter(([name]) => name !== REDIRECT_HEADER);
  const headers = Object.fromEntries(kept);
  const redirect = given.headers[REDIRECT_HEADER];
  if (redirect !== undefined) headers[REDIRECT_HEADER] = redirect;
  return { ...given, headers, userMetadata: source.userMetadata };
}

/** The headers of a version for GET and HEAD, without length, range and checksum. */
export function versionHeaders(head: VersionHead, isVersioned: boolean): Record<string, string> {
  const headers: Record<string, string> = {
    ...head.headers,
    ...userMetadataHeaders(head.userMetadata),
    'accept-ranges': 'bytes',
    etag: quoteEtag(head.etag),
    'last-modified': httpDate(head.lastModifiedMs),
  };
  if (head.storageClass !== DEFAULT_STORAGE_CLASS) {
    headers['x-amz-storage-class'] = head.storageClass;
  }
  if (isVersioned) headers['x-amz-version-id'] = head.versionId;
  if (head.restore !== undefined) headers['x-amz-restore'] = restoreHeader(head.restore);
  if (head.accessTier !== undefined && isArchived(head))
    headers['x-amz-archive-status'] = head.accessTier;
  const status = replicationStatus(head);
  if (status !== null) headers['x-amz-replication-status'] = status;
  return headers;
}

/** Formats the `x-amz-restore` header (S-8). */
function restoreHeader({ readyMs, expiresMs }: Restore): string {
  if (readyMs !== null) return 'ongoing-request="true"';
  return `ongoing-request="false", expiry-date="${httpDate(expiresMs)}"`;
}

function parseStoredHeaders(headers: Headers): Record<string, string> {
  const stored: Record<string, string> = {
    'content-type': nonEmpty(headers.get('content-type')) ?? DEFAULT_CONTENT_TYPE,
  };
  for (const name of STORED_HEADERS) {
    const value = nonEmpty(headers.get(name));
    if (value === null) continue;
    const kept = name === 'content-encoding' ? withoutAwsChunked(value) : value;
    if (kept !== '') stored[name] = kept;
  }
  const redirect = parseRedirectLocation(headers);
  if (redirect !== null) stored[REDIRECT_HEADER] = redirect;
  return stored;
}

/**
 * Parses the URL to which the website endpoint redirects an object's readers, if any.
 *
 * @throws S3Error InvalidRedirectLocation.
 */
function parseRedirectLocation(headers: Headers): string | null {
  const location = nonEmpty(headers.get(REDIRECT_HEADER));
  if (location === null) return null;
  if (!/^(?:\/|https?:\/\/)/.test(location)) throw new S3Error('InvalidRedirectLocation');
  if (location.length > REDIRECT_BYTES_MAX) {
    const message = 'The length of website redirect location cannot exceed 2,048 characters.';
    throw new S3Error('InvalidRedirectLocation', {}, { message });
  }
  return location;
}

/** Removes aws-chunked, which describes the transfer of the body and not its content (G-5). */
function withoutAwsChunked(value: string): string {
  const codings = value.split(',').map((coding) => coding.trim());
  const kept = codings.filter((coding) => coding.toLowerCase() !== 'aws-chunked');
  return kept.length === codings.length ? value : kept.join(',');
}

function parseStorageClass(headers: Headers): string | null {
  const storageClass = headers.get('x-amz-storage-class');
  if (storageClass === undefined) return null;
  if (!STORAGE_CLASSES.has(storageClass)) {
    throw new S3Error('InvalidStorageClass', { StorageClassRequested: storageClass });
  }
  return storageClass;
}
