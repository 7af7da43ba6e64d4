import { Buffer } from 'node:buffer';

import type { Query } from '../query';
import { invalidArgument } from '../s3-error';
import type { Headers } from './headers';

/**
 * The `x-amz-*` query parameters that do not stand in for a header: a presigned URL's signature
 * fields, and the checksum algorithm, which SDKs add even when they have no body to sign.
 */
const NO_HEADERS: ReadonlySet<string> = new Set([
  'x-amz-algorithm',
  'x-amz-credential',
  'x-amz-date',
  'x-amz-expires',
  'x-amz-sdk-checksum-algorithm',
  'x-amz-security-token',
  'x-amz-signature',
  'x-amz-signedheaders',
]);

/**
 * Checksums of an empty body, by header. An SDK that presigns an upload URL has no body yet, so it
 * signs one of these. That says nothing about the later upload, and AWS ignores it.
 */
export const EMPTY_CHECKSUMS: ReadonlyMap<string, string> = new Map([
  ['x-amz-checksum-crc32', 'AAAAAA=='],
  ['x-amz-checksum-crc32c', 'AAAAAA=='],
  ['x-amz-checksum-crc64nvme', 'AAAAAAAAAAA='],
  ['x-amz-checksum-sha1', '2jmj7l5rSw0yVb/vlWAYkK/YBwk='],
  ['x-amz-checksum-sha256', '47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU='],
  [
    'x-amz-checksum-sha512',
    'z4PhNX7vuL3xVChQ1m2AB9Yg5AULVxXcg/SpIdNs6c5H0NE8XYXysP+DGNKHfuwvY7kxvUdBeoGlODJ6+SfaPg==',
  ],
  ['x-amz-checksum-md5', '1B2M2Y8AsgTpgAmY7PhCfg=='],
  ['x-amz-checksum-xxhash64', '70bbN1HY6Zk='],
  ['x-amz-checksum-xxhash3', 'LQaABTjTlMI='],
  ['x-amz-checksum-xxhash128', 'maoG0wFHmNhgAcMkRo1Jfw=='],
]);

/**
 * Signed headers that SigV2 presigned URLs repeat in the query. If the request also has the HTTP
 * header, the signature is checked against the header's value.
 */
const OF_SIGNATURE_V2: ReadonlySet<string> = new Set(['content-md5', 'content-type']);

const STANDS_FOR_HEADER = /^(?:x-amz-|if-|content-md5$)/;

/**
 * Returns the headers of a request together with the query parameters that stand for headers. The
 * signer of a URL cannot make its user send headers, so SDKs put `x-amz-…` headers, conditions and
 * Content-MD5 into the query. Such a parameter counts as the header of that name, in any letter
 * case and in every request, signed or not.
 *
 * @param received the headers as they came.
 * @param query with at most one parameter for each of those names.
 * @throws S3Error InvalidArgument when header and parameter differ, or when the value cannot be in
 *   a header.
 */
export function withHeaderParameters(received: Headers, query: Query): Headers {
  let headers: Map<string, string> | null = null;
  for (const [parameter, value] of query) {
    const name = parameter.toLowerCase();
    const sent = (headers ?? received).get(name);
    if (OF_SIGNATURE_V2.has(name) && query.has('Signature')) {
      if (sent !== undefined) continue;
    } else if (!STANDS_FOR_HEADER.test(name)) {
      continue;
    }
    if (NO_HEADERS.has(name) || EMPTY_CHECKSUMS.get(name) === value) continue;
    const text = headerText(name, value);
    if (sent !== undefined && sent !== text) {
      throw invalidArgument('The header and the query parameter of this name differ', name, value);
    }
    headers ??= new Map(received);
    headers.set(name, text);
  }
  return headers ?? received;
}

/**
 * Converts a query or form value to header form: trimmed, with one byte per character.
 *
 * @throws S3Error InvalidArgument for an invalid name or value, which could allow header injection.
 */
export function headerText(name: string, value: string): string {
  if (!isHeader(name, value)) throw invalidArgument('This cannot be a header', name, value);
  return Buffer.from(value.trim(), 'utf8').toString('latin1');
}

/** True for a lower-case token and a value without control characters (RFC 9110, section 5). */
export function isHeader(name: string, value: string): boolean {
  return (
    /^[!#$%&'*+.^_`|~0-9a-z-]+$/.test(name) && !/[\u0000-\u0008\u000a-\u001f\u007f]/.test(value)
  );
}
