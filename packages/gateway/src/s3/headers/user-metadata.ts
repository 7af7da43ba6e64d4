import { Buffer, isUtf8 } from 'node:buffer';

import type { VersionAttributes } from '@azimuth/records';
import { invalidArgument, S3Error } from '@azimuth/s3-protocol';
import type { Headers } from '@azimuth/s3-protocol';

const METADATA_PREFIX = 'x-amz-meta-';
/** Limit for the sum of the bytes of names (without `x-amz-meta-`) and values (G-13). */
export const USER_METADATA_BYTES_MAX = 2048;

/**
 * Reads the `x-amz-meta-` headers. The values are kept as sent, with one byte in each character.
 *
 * @throws S3Error MetadataTooLarge, InvalidArgument.
 */
export function parseUserMetadata(headers: Headers): VersionAttributes['userMetadata'] {
  const metadata: [string, string][] = [];
  let sizeBytes = 0;
  for (const [name, value] of headers) {
    if (!name.startsWith(METADATA_PREFIX)) continue;
    const key = name.slice(METADATA_PREFIX.length);
    if (key === '') {
      throw invalidArgument('The name of this metadata header is not supported', name, value);
    }
    sizeBytes += key.length + value.length;
    metadata.push([key, value]);
  }
  if (sizeBytes > USER_METADATA_BYTES_MAX) {
    throw new S3Error('MetadataTooLarge', {
      Size: sizeBytes,
      MaxSizeAllowed: USER_METADATA_BYTES_MAX,
    });
  }
  return Object.fromEntries(metadata);
}

export function userMetadataHeaders(
  metadata: VersionAttributes['userMetadata'],
): Record<string, string> {
  const headers: Record<string, string> = {};
  for (const [name, value] of Object.entries(metadata)) {
    headers[METADATA_PREFIX + name] = mailSafe(value);
  }
  return headers;
}

/**
 * Encodes user metadata that is not ASCII as an encoded word, as AWS does: `Q` when most of it is
 * ASCII, else `B`. Bytes that are not valid UTF-8 are returned unchanged.
 *
 * @see https://www.rfc-editor.org/rfc/rfc2047
 */
function mailSafe(value: string): string {
  if (!/[\u0080-\u00ff]/.test(value)) return value;
  const bytes = Buffer.from(value, 'latin1');
  if (!isUtf8(bytes)) return value;
  const asciiCount = bytes.filter((byte) => byte < 0x80).length;
  const charactersCount = Array.from(bytes.toString('utf8')).length;
  if (asciiCount * 2 <= charactersCount) return `=?UTF-8?B?${bytes.toString('base64')}?=`;
  let quoted = '';
  for (const byte of bytes) {
    const character = String.fromCharCode(byte);
    if (character === ' ') quoted += '_';
    else if (/[!-~]/.test(character) && !/[=?_]/.test(character)) quoted += character;
    else quoted += `=${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return `=?UTF-8?Q?${quoted}?=`;
}
