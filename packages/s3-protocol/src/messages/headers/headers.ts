import { REPLICA_HEADER } from '@azimuth/records';

import { invalidArgument, S3Error } from '../s3-error';

/** Names are lower-case. Several values of one name are joined by `,` (RFC 9110). */
export type Headers = ReadonlyMap<string, string>;

/** G-13: the limit of AWS. Node's own limit, which includes the request line, is higher. */
export const HEADER_SECTION_BYTES_MAX = 8 * 1024;

/**
 * Headers that decide who asks, for what and how much. Each may be sent only once: Node keeps the
 * first value or joins them, so two readers of one request could see two different requests.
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

/** Only other parts of the system may set headers with this prefix. Clients may not send them. */
const INTERNAL_HEADER_PREFIX = 'x-azimuth-';

export function parseHeaders(rawHeaders: readonly string[]): Headers {
  const headers = new Map<string, string>();
  let sectionBytes = 0;
  for (let index = 0; index + 1 < rawHeaders.length; index += 2) {
    const rawName = rawHeaders[index] ?? '';
    const value = rawHeaders[index + 1] ?? '';
    const name = rawName.toLowerCase();
    // The attributes of a version fill several headers when a client sends them, and an ACL has a
    // document of its own. A replica has them all in one header.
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

/** @throws S3Error RequestHeaderSectionTooLarge */
export function checkHeaderSection(sizeBytes: number): void {
  if (sizeBytes <= HEADER_SECTION_BYTES_MAX) return;
  throw new S3Error('RequestHeaderSectionTooLarge', { MaxSizeAllowed: HEADER_SECTION_BYTES_MAX });
}
