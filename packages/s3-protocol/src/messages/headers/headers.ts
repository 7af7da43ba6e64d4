import { REPLICA_HEADER } from '@azimuth/records';

import { invalidArgument, S3Error } from '../s3-error';

/** HTTP headers by lower-case name. Repeated values are joined with `,` (RFC 9110). */
export type Headers = ReadonlyMap<string, string>;

/** AWS's limit on total header size (G-13). Node's, which includes the request line, is higher. */
export const HEADER_SECTION_BYTES_MAX = 8 * 1024;

/**
 * Headers that determine a request's sender, target or length, and so must not be repeated. Node
 * keeps the first value or joins them, so two components could interpret one request differently.
 */
const SINGLE_HEADERS: ReadonlySet<string> = new Set([
  'host',
  'authorization',
  'date',
  'x-amz-date',
  'x-amz-content-sha256',
  'x-amz-decoded-content-length',
  'x-amz-security-token',
  'x-amz-copy-source',
  'content-length',
  'content-md5',
  'content-type',
  'transfer-encoding',
  'range',
]);

/** The header prefix reserved for internal use. Requests with such headers are rejected. */
const INTERNAL_HEADER_PREFIX = 'x-azimuth-';

export function parseHeaders(rawHeaders: readonly string[]): Headers {
  const headers = new Map<string, string>();
  let sectionBytes = 0;
  for (let index = 0; index + 1 < rawHeaders.length; index += 2) {
    const rawName = rawHeaders[index] ?? '';
    const value = rawHeaders[index + 1] ?? '';
    const name = rawName.toLowerCase();
    // Exempt cross-region replication's header from the size limit: it holds all object metadata.
    if (name !== REPLICA_HEADER) sectionBytes += rawName.length + value.length + 4;
    const previous = headers.get(name);
    if (previous === undefined) {
      if (name.startsWith(INTERNAL_HEADER_PREFIX)) {
        throw invalidArgument('This header is reserved', name, '');
      }
      headers.set(name, value);
    } else if (SINGLE_HEADERS.has(name)) {
      throw invalidArgument('This header may be given only once', name, '');
    } else {
      headers.set(name, `${previous},${value}`);
    }
  }
  checkHeaderSection(sectionBytes);
  return headers;
}

/** The items of a header that is a list (RFC 9110, section 5.6.1), without the empty ones. */
export function listItems(header = ''): readonly string[] {
  return header
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

/** Throws RequestHeaderSectionTooLarge if the headers exceed S3's size limit. */
export function checkHeaderSection(sizeBytes: number): void {
  if (sizeBytes <= HEADER_SECTION_BYTES_MAX) return;
  throw new S3Error('RequestHeaderSectionTooLarge', { MaxSizeAllowed: HEADER_SECTION_BYTES_MAX });
}
